#include "services/store/state/selections.h"

#include <array>

#include "bus/selections.h"
#include "services/common/host/node/dns_slices.h"

namespace kubus::store {
namespace {

bool concerns_dns(const Object& before, const Object& now) {
  return (now && agents::is_dns_slice(now)) || (before && agents::is_dns_slice(before));
}

constexpr std::array kSelectionRules = {
    SelectionRule{bus::kDnsSelection, "discovery.k8s.io", "endpointslices", concerns_dns},
};

}  // namespace

const SelectionRule* selection_of(std::string_view group, std::string_view resource) {
  for (const SelectionRule& rule : kSelectionRules) {
    if (rule.resource == resource && rule.group == group) return &rule;
  }
  return nullptr;
}

}  // namespace kubus::store
