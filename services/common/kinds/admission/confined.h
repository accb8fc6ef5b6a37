// What the rules of a confined namespace forbid in its objects. Pure.
#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <compare>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/confinement/confinement.h"

namespace kubus::confinement {

struct Violation {
  Rule rule = Rule::kMachine;
  std::string reason;  // as Pod Security names it, or a field: "hostPort", "spec.externalIPs"
  std::string detail;  // "80"
  auto operator<=>(const Violation&) const = default;
};
inline constexpr const char *kHostPort = "hostPort", *kHostPath = "hostPath volumes",
                            *kVolumeType = "volume types";

// The groups and resources whose objects can break a rule.
inline constexpr std::array<std::array<std::string_view, 2>, 10> kJudgedKinds{{
    {"apps", "daemonsets"},
    {"apps", "deployments"},
    {"apps", "replicasets"},
    {"apps", "statefulsets"},
    {"batch", "cronjobs"},
    {"batch", "jobs"},
    {"", "pods"},
    {"", "replicationcontrollers"},
    {"", "services"},
    {"gateway.networking.k8s.io", "gateways"},
}};

// Returns the Pod itself, or the template of a workload; null: the object has none.
const boost::json::object* template_in(const schema::KindInfo& kind,
                                       const boost::json::object& object);

// Returns what the object breaks of the rules that bind `ns`. `settings` is the spec of the
// ClusterSettings, and matters only for Services.
std::vector<Violation> violations_of(const Object& ns, const schema::KindInfo& kind,
                                     const boost::json::object& object,
                                     const boost::json::object& settings = {});

// "hostPort (80)"
std::string describe(const Violation& violation);
// Returns the refusal for the rule of the first violation: what breaks it, what to write instead,
// and the administrator's command. `violations` must not be empty.
std::string refusal_text(std::string_view ns, const std::vector<Violation>& violations);

}  // namespace kubus::confinement
