// Which rules bind a confined namespace (docs/reference/confinement.md). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::confinement {

// Of a Namespace: "true" confines it. Only an administrator can remove or loosen these two.
inline constexpr std::string_view kLabel = "kubus.io/confined";
// Its annotation with the names of the rules that are lifted, separated by commas.
inline constexpr std::string_view kExcept = "kubus.io/confined-except";

enum class Rule : uint8_t {
  kMachine,     // Pods don't reach into the machine
  kLowPorts,    // no port of a machine below 1024
  kAddresses,   // Services take no addresses of their own choice
  kPriorities,  // no system priorities
  kNetwork,     // no connections to other namespaces or to link-local addresses
  kResources    // it yields memory, disk, pool and room for Pods to other namespaces
};
inline constexpr std::array kRules{Rule::kMachine,    Rule::kLowPorts, Rule::kAddresses,
                                   Rule::kPriorities, Rule::kNetwork,  Rule::kResources};
std::string_view name_of(Rule rule);
std::optional<Rule> rule_named(std::string_view name);

// The Namespace may be empty, and then nothing binds it.
bool is_confined(const Object& ns);
bool binds(const Object& ns, Rule rule);

// Returns the last sentence of a refusal, with the administrator's command.
std::string how_to_lift(std::string_view ns, Rule rule);

}  // namespace kubus::confinement
