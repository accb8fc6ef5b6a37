// Whether NetworkPolicies admit one connection, for explanations and rehearsals. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/policy/policy.h"

namespace kubus::policy {

// One end of a connection. Outside the cluster it has no Pod.
struct End {
  Object pod = {};
  std::string address = {};  // "": unknown, so any block of addresses may have it
  bool ingress_controller = false;
};

struct Connection {
  End from, to;
  int port = 0;  // 0: any
  std::string protocol = "TCP";
};

// Returns the Namespace of that name, or an empty Object.
using FindNamespace = std::function<Object(std::string_view name)>;

// The Ingress controller has no Pods. Policies select it as if it had some in kube-system, or by
// the labels of ingress-nginx, for which most policies were written. `ns`: of the policy.
bool has_ingress_controller(const PodSet& set, std::string_view ns);

// Returns the valid ones among NetworkPolicies.
std::vector<Policy> read_policies(const std::vector<Object>& objects);

// Returns whether the connection may reach `to` (`ingress`), or leave `from`. `policies` are those
// of that end's namespace.
bool admits(const std::vector<Policy>& policies, const Connection& connection, bool ingress,
            const FindNamespace& find_namespace);

// Returns whether the rule `network` of confined namespaces lets a Pod connect to another one.
// `policies` are those of the namespace of `to`.
bool passes_confinement(const std::vector<Policy>& policies, const Connection& connection,
                        const FindNamespace& find_namespace);

}  // namespace kubus::policy
