#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/history/export.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::verb_backup {
namespace {

void declare(Options* options) {
  options->text("to", "DESTINATION",
                "Save it under a name with the time: in a directory, or at REMOTE:PATH of rclone");
  options->text("every", "DURATION",
                "With --to: repeat this from now on, as in 6h. off: stop that");
  options
      ->number("keep", "N", "With --to: delete all but the newest N backups of this cluster there")
      .range(1, INT32_MAX);
  options->flag("volumes", "With --to: also save the files of the local claims on all nodes");
  options->text("claim-timeout", "DURATION",
                "With --volumes: the longest time for the files of one claim, and for the commands "
                "before and after them (default: 4h)");
}

void print_claim(const std::string& line, const std::string& output) {
  std::printf("%s\n", printable(line).c_str());
  // A command's output can have secrets, and anything else than a terminal may be a log.
  if (::isatty(STDOUT_FILENO) != 0) {
    for (const std::string& each : split(output, '\n'))
      std::printf("  | %s\n", printable(each).c_str());
  }
  std::fflush(stdout);
}

void warn_about_report(const Status& s) {
  if (!s)
    std::fprintf(stderr, "Warning: Problems may be out of date: %s\n", s.error().message.c_str());
}

// A backup by hand stands in for a scheduled one that has failed or is overdue.
Status catch_up(const Layout& layout, const BackupSchedule& done, const LastBackup& now) {
  auto schedule = read_backup_schedule(layout);
  if (!schedule || path_at(schedule->destination, "") != path_at(done.destination, "") ||
      (schedule->volumes && !done.volumes))
    return {};
  LastBackup last = read_last_backup(layout);
  if (last.error.empty() && now.saved_at <= overdue_at(*schedule, last)) return {};
  if (Status s = write_last_backup(layout, now); !s) return s;
  return report_schedule(layout, *schedule, now);
}

void reload(const Layout& layout) {
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
}

Status stop_schedule(const Layout& layout) {
  if (auto config = read_config(layout); !config) return config.error();
  std::error_code code;
  std::filesystem::remove(layout.backup_schedule(), code);
  if (code) return Error(Code::kInternal, layout.backup_schedule() + ": " + code.message());
  reload(layout);
  if (lock_owner(layout.lock()) != 0 && exists(layout.credentials("admin")))
    warn_about_report(withdraw_reports(layout));
  std::printf("no backups are scheduled\n");
  return {};
}

Result<BackupSchedule> requested_backup(const OptionValues& options) {
  BackupSchedule out{.destination = options.text("to"),
                     .keep = options.number("keep"),
                     .volumes = options.flag("volumes")};
  for (auto [name, time] :
       {std::pair("every", &out.every), {"claim-timeout", &out.claim_timeout}}) {
    if (!options.given(name)) continue;
    auto given = parse_duration(options.text(name));
    if (!given || *given < std::chrono::seconds(1)) {
      return Error(Code::kBadRequest, fmt::format("--{} takes a second or more, as in 6h{}", name,
                                                  time == &out.every ? ", or off" : ""));
    }
    *time = std::chrono::duration_cast<std::chrono::seconds>(*given);
  }
  return out;
}

// A schedule begins with a backup, which proves that the destination works.
Status save_at_destination(Session& session, const OptionValues& options) {
  auto requested = requested_backup(options);
  if (!requested) return requested.error();
  const BackupSchedule& schedule = *requested;
  if (Status s = check_destination(schedule.destination); !s) return s;
  const Layout& layout = session.layout();
  bus::Clock& clock = session.host().ports().clock;
  int64_t now = clock.wall_seconds();
  auto saved = upload_backup(session, schedule, print_claim);
  if (schedule.volumes && !session.interrupted())
    warn_about_report(
        report_single_backup(layout, saved ? saved->failures : saved.error().message));
  if (!saved) return saved.error();
  if (!saved->failures.empty()) {
    return Error(Code::kInternal, saved->path + " lacks the files of the claims that have FAILED" +
                                      (options.given("every") ? "; the schedule wasn't set" : ""));
  }
  std::printf("saved %s\n", saved->path.c_str());
  LastBackup last{now, now, "", clock.wall_seconds() - now};
  if (!options.given("every")) {
    warn_about_report(catch_up(layout, schedule, last));
    return {};
  }
  if (Status s = write_last_backup(layout, last); !s) return s;
  if (Status s = write_backup_schedule(layout, schedule); !s) return s;
  warn_about_report(report_schedule(layout, schedule, last));
  reload(layout);
  std::printf("another one follows every %s\n", duration_text(schedule.every).c_str());
  return {};
}

Status run(const Invocation& call) {
  const OptionValues& options = call.options;
  bool to = options.given("to");
  if (options.text("every") == "off" && !to && call.words.empty())
    return stop_schedule(layout_of(options.text("state")));
  if (!to && (options.given("every") || options.given("keep")))
    return Error(Code::kBadRequest, "--every and --keep need --to");
  if (!to && options.flag("volumes"))
    return Error(Code::kBadRequest,
                 "--volumes needs --to, as in `kubus backup --volumes --to /backup`");
  if (options.given("claim-timeout") && !options.flag("volumes"))
    return Error(Code::kBadRequest, "--claim-timeout needs --volumes");
  if (call.words.size() != (to ? 0 : 1))
    return Error(Code::kBadRequest,
                 "name one file, as in `kubus backup monday.kubus`, or give --to");
  auto session = open_session(call);
  if (!session) return session.error();
  Status saved = to ? save_at_destination(**session, options)
                    : export_archive(**session, {.path = call.words[0],
                                                 .with_secrets = true,
                                                 .progress = print_progress});
  if (!saved) return saved;
  std::printf("also keep a copy of %s: it has the certificates and the keys that decrypt Secrets\n",
              session->get()->layout().pki("").c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "backup",
    .group = VerbGroup::kCluster,
    .summary = "Save all objects, their history and the files of claims, once or regularly",
    .usage = {"backup FILE", "backup --to DESTINATION [--volumes] [--every DURATION] [--keep N]",
              "backup --every off"},
    .examples = {{"kubus backup /backup/monday.kubus"},
                 {"kubus backup --to offsite:bucket/kubus --volumes --every 6h --keep 28"},
                 {"kubus down && kubus restore /backup/monday.kubus --replace && kubus up"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_backup
