// The form of Event.source.
#pragma once

#include <string_view>

namespace kubus::wire {

// Stands between the request's source and the user who impersonated the event's user.
inline constexpr std::string_view kImpersonatedBy = ", impersonated by ";

}  // namespace kubus::wire
