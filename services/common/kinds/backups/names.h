// The names by which the parts of a backup with volumes find each other.
#pragma once

#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::backups {

// The subresource of a Node whose byte stream takes one Job. Only administrators on the bus get it.
inline constexpr std::string_view kStream = "backup";

// Starts the annotations of a Pod's Hooks. Changing one takes the permission for pods/exec.
inline constexpr std::string_view kHookPrefix = "backup.kubus.io/";

// ---- reports: ConfigMaps with the result of backups, from which their Problems follow ----
inline constexpr const char* kReportNamespace = "kube-system";
inline constexpr const char* kReportLabel = "kubus.io/backup-report";
// Annotations. The times are in RFC 3339.
inline constexpr const char* kSavedAt = "kubus.io/backup-saved-at";
inline constexpr const char* kOverdueAt = "kubus.io/backup-overdue-at";
inline constexpr const char* kFailedAt = "kubus.io/backup-failed-at";
inline constexpr const char* kError = "kubus.io/backup-error";
inline constexpr const char* kDamage = "kubus.io/backup-damage";  // of earlier backups

inline bool is_report(const Object& config_map) {
  return config_map && config_map.ns() == kReportNamespace && config_map.label(kReportLabel);
}

}  // namespace kubus::backups
