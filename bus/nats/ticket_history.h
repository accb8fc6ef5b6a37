// A restored copy of a cluster has the original's CA. So that neither accepts the other's tickets,
// their signing key also depends on the store's history. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kubus::bus {

// The field in which the store names its history, among the keys of kKeysAnnotation.
inline constexpr const char* kHistoryField = "history";

inline std::string ticket_secret(std::string_view ca_key, std::string_view history) {
  return std::string(ca_key).append(history);
}

}  // namespace kubus::bus
