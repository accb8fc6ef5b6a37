// The names by which the parts of users' backups find each other.
#pragma once

#include <string_view>

namespace kubus::backups {

// The subresource of a claim whose byte stream answers one UserOrder.
inline constexpr std::string_view kUserStream = "backups";
// Only a permission: an order to restore needs it for the claim that gets the files.
inline constexpr std::string_view kUserRestore = "restore";
// With a machine's name: the ConfigMap in kube-system that has the annotations of its streams.
inline constexpr const char* kUserServerPrefix = "user-backups.";
// A time follows it in the name of a user's backup. Root's have the cluster's name and an ID there.
inline constexpr const char* kUserSeries = "user";

inline bool is_user_backup(std::string_view name) {
  return name.substr(0, name.rfind('-')) == kUserSeries;
}

}  // namespace kubus::backups
