// Resolves the target of pods/proxy and services/proxy to a port of a Pod, and that of nodes/proxy.
#pragma once

#include "services/store/operation/scope.h"

namespace kubus::store {

struct PodPort {
  Object pod;  // for nodes/proxy, the Node
  int port = 0;
  std::string address = {};  // as the API has it; the kubelet checks that it is the Pod's
};

// The operation's name is [SCHEME:]NAME[:PORT]; the port is a number or a name. A Service leads to
// one of its ready endpoints that are Pods of its namespace, chosen at random. Returns kBadRequest
// for a malformed name, kNotFound, or kUnavailable if a Service has no such port or endpoint.
// A Node leads to its kubelet; another port is kBadRequest.
Result<PodPort> proxy_target(const Scope& s);

}  // namespace kubus::store
