// When and where a cluster saves backups by itself, and how the last attempt ended.
#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct BackupSchedule {
  std::string destination;
  std::chrono::seconds every{};
  int64_t keep = 0;      // backups at the destination; 0: all
  bool volumes = false;  // with the files of claims
  // For the files of each claim, for the commands before them, and for those after them.
  std::chrono::seconds claim_timeout = std::chrono::hours(4);
  friend bool operator==(const BackupSchedule&, const BackupSchedule&) = default;
};
// The fields are those of backups.json, and of a schedule in the ClusterSettings.
BackupSchedule schedule_of(const std::string& destination, const boost::json::object& fields);
boost::json::object schedule_as_json(const BackupSchedule& schedule,
                                     const std::string& destination);

// kNotFound: the cluster has none; kBadRequest: the file is malformed.
Result<BackupSchedule> read_backup_schedule(const Layout& layout);
// nullopt removes it.
Status write_backup_schedule(const Layout& layout, const std::optional<BackupSchedule>& schedule);

// Times are Unix seconds.
struct LastBackup {
  int64_t saved_at = 0, tried_at = 0;
  std::string error = {};  // of the last attempt
  int64_t seconds = 0;     // that the last success took

  friend bool operator==(const LastBackup&, const LastBackup&) = default;
};

// Returns one that is long overdue if there is no valid record.
LastBackup read_last_backup(const Layout& layout);
Status write_last_backup(const Layout& layout, const LastBackup& last);

// Returns the time until the next attempt, which follows a failure after five minutes at most. With
// volumes that pause doubles up to the interval, because each attempt can leave an incomplete
// backup.
std::chrono::seconds time_to_backup(const BackupSchedule& schedule, const LastBackup& last,
                                    int64_t now);
// Returns when a further backup should have been saved long since.
int64_t overdue_at(const BackupSchedule& schedule, const LastBackup& last);

}  // namespace kubus::machine
