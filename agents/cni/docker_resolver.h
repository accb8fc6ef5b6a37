// The network's part of containers::kDockerResolver.
#pragma once

#include <string>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::cni {

struct ConnectedPod {
  std::string uid, ns, network_namespace;
  ip::Address address;  // IPv4
};

// If the kubelet has requested it, registers the Pod with the DNS agent, and leads Docker's DNS
// address to the cluster's. Call it for every Pod: it removes the address' former registration.
Status set_up_docker_resolver(const std::string& kubelet_state, const ConnectedPod& pod);

}  // namespace kubus::cni
