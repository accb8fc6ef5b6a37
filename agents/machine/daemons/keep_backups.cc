#include <algorithm>
#include <cstdio>
#include <optional>

#include "agents/machine/backups/omissions.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/daemons/daemons.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

// How soon a changed schedule or clock is noticed.
constexpr std::chrono::seconds kLongestPause{60};

LastBackup attempt(Session& session, const BackupSchedule& schedule, const LastBackup& last,
                   int64_t now) {
  auto log = [now](const std::string& line, const std::string& /*output*/ = "") {
    std::fprintf(stderr, "%s %s\n", codec::format_time(now).c_str(), printable(line).c_str());
  };
  auto saved = upload_backup(session, schedule, log);
  std::string error = saved ? saved->shortcomings() : saved.error().message;
  if (auto lines = saved ? omissions_of_backup(session, schedule.volumes) : saved.error()) {
    for (const std::string& line : *lines) log(line);
  }
  if (saved && !saved->problem.empty()) log("problem: " + saved->problem);
  bool complete = saved && saved->failures.empty();
  if (saved) log((complete ? "saved " : "saved without some claims: ") + saved->path);
  if (!error.empty()) log("failed: " + error);
  if (complete) return {now, now, error, session.host().ports().clock.wall_seconds() - now};
  return {last.saved_at, now, error, last.seconds};
}

// Returns whether the cluster has the report now.
bool report_last(const Layout& layout, const BackupSchedule& schedule, const LastBackup& last) {
  Status s = report_schedule(layout, schedule, last);
  // `kubus backup --every off` may have come in between.
  if (s && !exists(layout.backup_schedule())) s = withdraw_reports(layout);
  if (!s) std::fprintf(stderr, "can't report the last backup: %s\n", s.error().message.c_str());
  return s.ok();
}

Status follow_schedule(const Layout& layout) {
  auto session = Session::open(layout);
  if (!session) return session.error();
  std::optional<LastBackup> reported;
  for (;;) {
    auto schedule = read_backup_schedule(layout);
    if (!schedule) return schedule.error();
    LastBackup last = read_last_backup(layout);
    int64_t now = (*session)->host().ports().clock.wall_seconds();
    std::chrono::seconds pause = time_to_backup(*schedule, last, now);
    if (pause.count() == 0) {
      last = attempt(**session, *schedule, last, now);
      if ((*session)->interrupted()) return {};
      if (Status s = write_last_backup(layout, last); !s) return s;
      if (schedule->volumes && last.error.empty()) (void)report_single_backup(layout, "");
    }
    if (reported != last && report_last(layout, *schedule, last)) reported = last;
    if (!(*session)->run_for(std::min(pause, kLongestPause))) return {};
  }
}

}  // namespace

Status keep_backups(const Layout& layout) {
  Status ended = follow_schedule(layout);
  // A schedule that the ClusterSettings have ended must not become overdue.
  return exists(layout.backup_schedule()) ? ended : withdraw_reports(layout);
}

}  // namespace kubus::machine
