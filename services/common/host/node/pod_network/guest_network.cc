#include "services/common/host/node/pod_network/guest_network.h"

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/added_ranges.h"

namespace kubus::pod_network {

bool predates_guests(const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  return !has_guest_label(node) && status != nullptr && status->node_info() != nullptr &&
         text_of(status->node_info()->kubelet_version()) == "v1.36.0+kubus";
}

std::string obstacle_to_guest(const Object& node, const ip::Address& guest) {
  constexpr size_t kMaxSettingLength = 40;
  if (has_guest_label(node)) return "";
  const std::string subject = "the node " + std::string(node.name());
  if (predates_guests(node)) return subject + " runs earlier programs; run `kubus upgrade`";
  if (auto setting = node.annotation(kGuestObstacleAnnotation)) {
    std::string shown(setting->substr(0, kMaxSettingLength));
    std::erase_if(shown, [](char c) { return c < ' ' || c > '~'; });
    return subject + " has " + shown + ", which doesn't work with guests";
  }
  // Simulated nodes report no networks.
  auto reported = node.annotation(kNetworksAnnotation);
  if (!reported) return "";
  auto networks = ip::parse_networks(*reported).value_or(std::vector<ip::Range>());
  if (std::ranges::any_of(networks, [&](const ip::Range& n) { return n.contains(guest); }))
    return "";
  return subject + " has no network that contains " + ip::text_of(guest) +
         ", and a guest must be on the Ethernet segment of all nodes";
}

}  // namespace kubus::pod_network
