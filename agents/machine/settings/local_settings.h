// This machine's copy of the ClusterSettings, and how it differs from them.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/state/config.h"

namespace kubus::machine {

using SettingKeys = std::vector<std::string>;
// The shared settings that don't have their default, by their keys. kScheduleKey has only the
// schedule for this machine's destination.
using SettingValues = boost::json::object;
inline constexpr const char* kScheduleKey = "backupSchedules";

struct LocalSettings {
  ClusterConfig config;
  std::optional<BackupSchedule> schedule = {};

  SettingValues values() const;
  SettingValues agreed() const;
  // Puts these values in force. They must be valid.
  void take(const SettingKeys& keys, const SettingValues& from);
  // Records that the ClusterSettings have had these values.
  void agree(const SettingKeys& keys, const SettingValues& from);
  friend bool operator==(const LocalSettings&, const LocalSettings&) = default;
};

// Stands for the name of a machine that has no node, and is the control plane's only one.
inline constexpr const char* kNamelessMachine = "control-plane";
// Returns this machine's name in the status, which is also the usual name of its destination.
std::string settings_name_of(const ClusterConfig& config, const Layout& layout);
Result<LocalSettings> read_local_settings(const Layout& layout);
// kConflict: another process has changed the files since `before` was read.
Status replace_local_settings(const Layout& layout, const LocalSettings& before,
                              const LocalSettings& after);

// Each key is in one of the lists.
struct SettingsDifference {
  SettingValues wanted;  // by the spec
  SettingKeys equal;
  SettingKeys chosen;     // root has set them on this machine, so the spec must follow
  SettingKeys outdated;   // the machine must follow
  SettingKeys disputed;   // they differ at the first comparison, and must become undecided
  SettingKeys undecided;  // they may differ
  Status valid;           // names an outdated setting that no machine can take
};
SettingsDifference compare_settings(const LocalSettings& local, const boost::json::object& spec);

// Returns the spec with the machine's values for these keys, which are no longer undecided.
boost::json::object spec_with(boost::json::object spec, const SettingKeys& keys,
                              const LocalSettings& local);

}  // namespace kubus::machine
