// Selections: lanes with only those changes of one kind that an agent on every node needs. They
// have the form of a node's lane, with a name that no node can have. Their events carry the object,
// but not who changed it or why. services/store/state/selections.cc says what each contains.
#pragma once

#include <string_view>

namespace kubus::bus {

inline constexpr const char* kDnsSelection = "~dns";
inline constexpr const char* kNetworkSelection = "~network";
inline constexpr const char* kAuthoritiesSelection = "~authorities";

// `node`: as in LaneId.
inline bool is_selection(std::string_view node) {
  return node.starts_with('~');
}

}  // namespace kubus::bus
