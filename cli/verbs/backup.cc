#include <signal.h>

#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/history/export.h"
#include "schemas/lib/base/duration.h"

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
  std::printf("no backups are scheduled\n");
  return {};
}

// A schedule begins with a backup, which proves that the destination works.
Status save_at_destination(Session& session, const OptionValues& options) {
  BackupSchedule schedule{.destination = options.text("to"), .keep = options.number("keep")};
  if (options.given("every")) {
    auto every = parse_duration(options.text("every"));
    if (!every || *every < std::chrono::seconds(1))
      return Error(Code::kBadRequest, "--every takes a second or more, as in 6h, or off");
    schedule.every = std::chrono::duration_cast<std::chrono::seconds>(*every);
  }
  int64_t now = session.host().ports().clock.wall_seconds();
  auto path = upload_backup(session, schedule.destination, schedule.keep);
  if (!path) return path.error();
  std::printf("saved %s\n", path->c_str());
  if (!options.given("every")) return {};
  if (Status s = write_last_backup(session.layout(), {now, now}); !s) return s;
  if (Status s = write_backup_schedule(session.layout(), schedule); !s) return s;
  reload(session.layout());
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
    .summary = "Save all objects and their history while the cluster runs, once or regularly",
    .usage = {"backup FILE", "backup --to DESTINATION [--every DURATION] [--keep N]",
              "backup --every off"},
    .examples = {{"kubus backup /backup/monday.kubus"},
                 {"kubus backup --to offsite:bucket/kubus --every 6h --keep 28"},
                 {"kubus down && kubus restore /backup/monday.kubus --replace && kubus up"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_backup
