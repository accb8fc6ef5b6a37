// How a proxy reports a Service or NetworkPolicy whose rules its kernel refuses: by an Event of the
// type Warning, which it renews while that lasts, and then deletes.
#pragma once

#include <cstdint>

namespace kubus::agents {

inline constexpr const char* kRulesRefused = "RulesRefused";  // the Event's reason
inline constexpr int64_t kRefusalRepeatSeconds = 60;

}  // namespace kubus::agents
