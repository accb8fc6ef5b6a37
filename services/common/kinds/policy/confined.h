// The rule `network` of confined namespaces (docs/reference/network.md#confined-namespaces). Pure.
//
// The node of a confined Pod enforces it, so it holds before the Pod's first packet. There, each
// ingress rule of another namespace that admits the Pod becomes egress rules to the policy's Pods.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/policy/policy.h"

namespace kubus::policy {

// Whether the rule binds the Namespace, which may be empty.
bool confines_network(const Object& ns);

// A DNS server in Pods, such as CoreDNS, is in this namespace. dns_opening() leads to it.
inline constexpr const char* kDnsNamespace = "kube-system";
Rule dns_opening();

// Returns the egress rules that a policy gives to a confined Pod of the Namespace `home`. Their
// PodSets belong to the policy's namespace.
std::vector<Rule> openings_for(const Object& pod, const Object& home, const Policy& policy);
// Returns those that it can give to any Pod.
std::vector<Rule> all_openings(const Policy& policy);

// Whether `from`, such as an Ingress, may use an object of the namespace `ns`: that is its own, or
// one of the ReferenceGrants permits it.
struct Referrer {
  const schema::KindInfo& kind;
  std::string_view ns;
};
struct Referent {
  std::string_view group, kind, ns, name;
};
bool is_granted(const Referrer& from, const Referent& to, const std::vector<Object>& grants);

// Returns the Service that "[HOSTNAME.]NAME.NAMESPACE.svc[.cluster.local]" names.
std::optional<ObjectKey> service_of_host(std::string_view host);

// These return sentences without the last period. `what` continues "so it can't".
std::string confined_refusal(std::string_view ns, std::string_view what);
std::string pod_refusal(std::string_view ns, std::string_view target_ns);
std::string grant_refusal(const Referrer& from, std::string_view service_ns, std::string_view name);

}  // namespace kubus::policy
