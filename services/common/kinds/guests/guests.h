// Guest nodes: machines that run Kubernetes' own kubelet, as clients of the gateway. They have none
// of our agents, and aren't on the bus.
#pragma once

#include <cstdint>
#include <string_view>

#include "schemas/lib/object.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::guests {

// The key of a label with the value "true", and of a taint with the effect NoSchedule. The store
// keeps both on each Node that has a GuestNode, and lets nobody put the label on another.
inline constexpr std::string_view kMark = "kubus.io/guest";
// The label selector for the Nodes that aren't guests.
inline constexpr const char* kOtherNodes = "!kubus.io/guest";
// A token in this group only gets the certificate of the GuestNode that names it.
inline constexpr std::string_view kTokenGroup = "system:bootstrappers:kubus-guests";
// A guest's client certificate has this group beside system:nodes. Only the API accepts it.
inline constexpr std::string_view kGroup = "system:kubus-guests";
// The only port of a guest to which a gateway connects for the kubelet's API.
inline constexpr uint16_t kKubeletPort = 10250;

inline const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "guestnodes");
  return kKind;
}

inline bool is_guest(const Object& node) {
  return node.label(kMark).has_value();
}

}  // namespace kubus::guests
