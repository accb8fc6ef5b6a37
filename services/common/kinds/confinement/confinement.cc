#include "services/common/kinds/confinement/confinement.h"

#include <fmt/format.h>

#include "schemas/lib/base/strings.h"

namespace kubus::confinement {

std::string_view name_of(Rule rule) {
  switch (rule) {
    case Rule::kMachine:
      return "machine";
    case Rule::kLowPorts:
      return "low-ports";
    case Rule::kAddresses:
      return "addresses";
    case Rule::kPriorities:
      return "priorities";
    case Rule::kNetwork:
      return "network";
    case Rule::kResources:
      break;
  }
  return "resources";
}

std::optional<Rule> rule_named(std::string_view name) {
  for (const Rule rule : kRules) {
    if (name_of(rule) == name) return rule;
  }
  return std::nullopt;
}

bool is_confined(const Object& ns) {
  return ns && ns.label(kLabel) == "true";
}

bool binds(const Object& ns, Rule rule) {
  if (!is_confined(ns)) return false;
  for (std::string_view lifted = ns.annotation(kExcept).value_or(""); !lifted.empty();) {
    if (take_until(&lifted, ',') == name_of(rule)) return false;
  }
  return true;
}

std::string how_to_lift(std::string_view ns, Rule rule) {
  return fmt::format("An administrator can allow it with `kubus confine {} --except {}`{}", ns,
                     name_of(rule),
                     rule == Rule::kMachine ? ", which gives root on the nodes" : "");
}

}  // namespace kubus::confinement
