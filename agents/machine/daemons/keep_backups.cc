#include <algorithm>
#include <cstdio>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/daemons/daemons.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::machine {
namespace {

// How soon a changed schedule or clock is noticed.
constexpr std::chrono::seconds kLongestPause{60};

LastBackup attempt(Session& session, const BackupSchedule& schedule, int64_t saved_at,
                   int64_t now) {
  auto path = upload_backup(session, schedule.destination, schedule.keep);
  std::fprintf(stderr, "%s %s %s\n", codec::format_time(now).c_str(),
               path ? "saved" : "failed:", (path ? *path : path.error().message).c_str());
  return path ? LastBackup{now, now} : LastBackup{saved_at, now, path.error().message};
}

}  // namespace

Status keep_backups(const Layout& layout) {
  auto session = Session::open(layout);
  if (!session) return session.error();
  for (;;) {
    auto schedule = read_backup_schedule(layout);
    if (!schedule) return schedule.error();
    LastBackup last = read_last_backup(layout);
    int64_t now = (*session)->host().ports().clock.wall_seconds();
    std::chrono::seconds pause = time_to_backup(*schedule, last, now);
    if (pause.count() == 0) {
      last = attempt(**session, *schedule, last.saved_at, now);
      if ((*session)->interrupted()) return {};
      if (Status s = write_last_backup(layout, last); !s) return s;
    }
    if (!(*session)->run_for(std::min(pause, kLongestPause))) return {};
  }
}

}  // namespace kubus::machine
