// The requests of one command, such as `kubus apply` of several objects, have ids of the form
// "GROUP+UNIQUE". Events record the id, so the command can be undone as a whole.
#pragma once

#include <string>
#include <string_view>

namespace kubus::kit {

inline constexpr char kGroupSeparator = '+';
// Starts the group of a command that waits for Pods between its requests.
inline constexpr const char* kSlowGroupPrefix = "slow-";
// Starts the group of requests that only prepare or tidy up. `kubus undo last` skips them.
inline constexpr const char* kNoUndoGroupPrefix = "kubus-aside-";

// Returns the id for any request of the group. The client appends the unique part.
inline std::string id_in_group(std::string_view group) {
  return std::string(group) + kGroupSeparator;
}

// Returns "" if the request belongs to no group.
inline std::string_view group_of(std::string_view request_id) {
  size_t end = request_id.rfind(kGroupSeparator);
  return request_id.substr(0, end == std::string_view::npos ? 0 : end);
}

}  // namespace kubus::kit
