// How a proxy reports a Service, a NetworkPolicy or a Pod whose rules its kernel refuses: by an
// Event of the type Warning, which it renews while that lasts, and then deletes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kubus::refusals {

inline constexpr const char* kRulesRefused = "RulesRefused";  // the Event's reason
inline constexpr int64_t kRefusalRepeatSeconds = 60;

// The name of a node's Event about the object with this uid. A proxy can write no other Events.
inline std::string refusal_event_name(std::string_view node, std::string_view uid) {
  return "rules-refused." + std::string(node) + "." + std::string(uid);
}

}  // namespace kubus::refusals
