#include "services/store/state/selections.h"

#include <array>

#include "bus/selections.h"
#include "services/common/host/node/dns_slices.h"
#include "services/common/host/node/node_route.h"

namespace kubus::store {
namespace {

bool concerns_dns(const Object& before, const Object& now) {
  return (now && agents::is_dns_slice(now)) || (before && agents::is_dns_slice(before));
}

bool concerns_routes(const Object& before, const Object& now) {
  return !before || !now || !agents::same_route(before, now);
}

constexpr std::array kSelectionRules = {
    SelectionRule{bus::kDnsSelection, "discovery.k8s.io", "endpointslices", concerns_dns},
    SelectionRule{bus::kNetworkSelection, "", "nodes", concerns_routes, agents::route_part_of,
                  "network"},
};

}  // namespace

const SelectionRule* selection_of(std::string_view group, std::string_view resource) {
  for (const SelectionRule& rule : kSelectionRules) {
    if (rule.resource == resource && rule.group == group) return &rule;
  }
  return nullptr;
}

void slim_items(std::string_view actor, const schema::KindInfo& kind, std::vector<Payload>* items) {
  const SelectionRule* rule = selection_of(kind.group, kind.resource);
  if (rule == nullptr || rule->slim == nullptr || rule->reader != actor.substr(0, actor.find(':')))
    return;
  for (Payload& item : *items) item = rule->slim(Object::trusted(kind, item)).payload();
}

}  // namespace kubus::store
