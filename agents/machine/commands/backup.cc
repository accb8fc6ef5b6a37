#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/keys.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/omissions.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/saved_keys.h"
#include "agents/machine/backups/schedule.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/backups/verify.h"
#include "agents/machine/commands/cluster/after_restore.h"
#include "agents/machine/commands/cluster/backup_arguments.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/settings/choices.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/state/user_backups.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine::commands {
namespace verb_backup {
namespace {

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

void await_schedule(const Layout& layout) {
  if (std::string pending = await_shared_settings(layout); !pending.empty())
    std::fprintf(stderr, "Warning: %s\n", pending.c_str());
}

Status stop_schedule(const Layout& layout) {
  if (Status s = choose_backup_schedule(layout, std::nullopt, ""); !s) return s;
  await_schedule(layout);
  if (lock_owner(layout.lock()) != 0 && exists(layout.credentials("admin")))
    warn_about_report(withdraw_reports(layout));
  std::printf("no backups are scheduled on this machine\n");
  return {};
}

bool has_destination(const Layout& layout) {
  auto config = read_config(layout);
  return exists(layout.backup_schedule()) || (config && !config->backup_destination.empty());
}

Status serve_users(const Layout& layout, const std::string& choice) {
  const std::string directory = user_backups_directory(layout);
  if (choice == "on") {
    if (!has_destination(layout))
      return Error(Code::kBadRequest,
                   "first define a destination, with --to and --every or --define");
    if (Status s = make_durable_directory(directory); !s) return s;
  } else if (choice == "off") {
    std::error_code code;
    std::filesystem::remove_all(directory, code);
    if (code) return Error(Code::kInternal, directory + ": " + code.message());
  } else {
    return Error(Code::kBadRequest, "--users takes on or off");
  }
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
  fmt::print("users with the role edit {} save and read the backups of their claims here\n",
             choice == "on" ? "can" : "can't");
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

// Returns the name of the schedule that `--define name` means. A lost machine without a node hasn't
// given its host name to its schedule, so that schedule answers to any name that no other has.
std::string defined_name(const Layout& layout, const Object& cluster, const std::string& name) {
  const boost::json::object spec = settings::spec_of(cluster);
  const bool is_orphaned = !settings::schedule_in(spec, kNamelessMachine).empty() &&
                           std::ranges::count(settings::machines_of(cluster), kNamelessMachine,
                                              &settings::MachineEntry::backup_destination) == 0;
  const bool finds_none =
      settings::schedule_in(spec, name).empty() && !exists(layout.backup_schedule());
  return is_orphaned && finds_none ? kNamelessMachine : name;
}

// A name without a schedule is no error, because the schedule may be added later.
Status follow_schedule(Session& session, const std::string& given, const std::string& destination) {
  if (Status s = add_restored_schedule(session.layout()); !s) return s;
  auto object = session.get(settings::key());
  if (!object) return object.error();
  const std::string name = defined_name(session.layout(), *object, given);
  if (Status s = define_backup_destination(session, name, destination); !s) return s;
  if (!settings::schedule_in(settings::spec_of(*object), name).empty() ||
      read_backup_schedule(session.layout())) {
    fmt::print("this machine follows the schedule {}\n", name);
  } else {
    fmt::print(
        stderr,
        "Warning: no further backup follows, because the cluster has no schedule {}; add "
        "--every, or take a name from backupSchedules in `kubus get clustersettings -o yaml`\n",
        name);
  }
  return {};
}

// Returns the name of the schedule that these options set; "": they set none.
std::string name_of_new_schedule(const Layout& layout, const OptionValues& options) {
  auto config = read_config(layout);
  if (!options.given("every") || !config) return "";
  if (options.given("define")) return options.text("define");
  if (!config->backup_destination_name.empty()) return config->backup_destination_name;
  return settings_name_of(*config, layout);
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
  auto saved = upload_backup(session, schedule, print_claim, name_of_new_schedule(layout, options));
  if (schedule.volumes && !session.interrupted())
    warn_about_report(
        report_single_backup(layout, saved ? saved->shortcomings() : saved.error().message));
  if (!saved) return saved.error();
  if (!saved->problem.empty())
    std::fprintf(stderr, "Warning: %s\n", printable(saved->problem).c_str());
  if (std::string error = saved->shortcomings(); !error.empty()) {
    if (!saved->failures.empty())
      error = saved->path + " lacks the files of the claims that have FAILED";
    if (options.given("every")) error += "; the schedule wasn't set";
    return Error(Code::kInternal, error);
  }
  std::printf("saved %s\n", saved->path.c_str());
  LastBackup last{now, now, "", clock.wall_seconds() - now};
  if (!options.given("every")) {
    warn_about_report(catch_up(layout, schedule, last));
    if (!options.given("define")) return {};
    return follow_schedule(session, options.text("define"), schedule.destination);
  }
  if (Status s = write_last_backup(layout, last); !s) return s;
  if (Status s = choose_backup_schedule(layout, schedule, options.text("define")); !s) return s;
  warn_about_report(report_schedule(layout, schedule, last));
  await_schedule(layout);
  std::printf("another one follows every %s\n", duration_text(schedule.every).c_str());
  return {};
}

Status verify(const Command& call) {
  Layout layout = layout_of(call.options.text("state"));
  auto keys = keys_option(call, layout);
  if (!keys) return keys.error();
  auto backup =
      verify_backup(layout, {backup_path(call.options.text("verify")), *keys, print_claim});
  if (!backup) return backup.error();
  std::printf("%s can be restored with the keys in %s\n", printable(*backup).c_str(),
              keys->c_str());
  if (!call.options.given("keys")) {
    std::printf("these keys would be lost with this machine; check your copy with --keys FOLDER\n");
  } else if (lock_owner(layout.lock()) != 0) {
    (void)accept_saved_keys(layout, *keys);  // they may be another cluster's
  }
  return {};
}

Status change_keys(const Command& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  if (call.options.flag("replace-key")) {
    // First, so that an interruption can't leave a new key that counts as saved.
    if (Status s = forget_saved_keys((*session)->layout()); !s) return s;
    if (auto keys = settle_backup_keys(**session, true); !keys) return keys.error();
    std::printf(
        "later backups have a new key, and the next one saves all files again. The old key still "
        "opens the earlier backups\n");
  }
  if (!call.options.given("save-keys")) {
    std::printf("%s: %s\n", kKeysNotSaved, kHowToSaveKeys);
    return {};
  }
  std::error_code ignored;
  std::string folder = std::filesystem::absolute(call.options.text("save-keys"), ignored);
  if (Status s = save_keys(**session, folder); !s) return s;
  std::printf(
      "saved the keys in %s; keep that folder off this machine and apart from the backups\n",
      folder.c_str());
  return {};
}

Status back_up(const Command& call, SaveArchive save) {
  const OptionValues& options = call.options;
  bool to = options.given("to");
  if (options.text("every") == "off" && !to && call.words.empty())
    return stop_schedule(layout_of(options.text("state")));
  if (!to && (options.given("every") || options.given("keep")))
    return Error(Code::kBadRequest, "--every and --keep need --to");
  if (options.given("define") &&
      (!to || !validation::check_dns1123_subdomain(options.text("define")).empty()))
    return Error(Code::kBadRequest, "--define needs --to, and a name such as offsite");
  if (!to && options.flag("volumes")) {
    std::string destination = own_destination(layout_of(options.text("state")));
    if (destination.empty()) destination = "/backup";
    return Error(Code::kBadRequest,
                 "--volumes needs --to, as in `kubus backup --volumes --to " + destination + "`");
  }
  if (options.given("claim-timeout") && !options.flag("volumes"))
    return Error(Code::kBadRequest, "--claim-timeout needs --volumes");
  if (call.words.size() != (to ? 0 : 1))
    return Error(Code::kBadRequest,
                 "name one file, as in `kubus backup monday.kubus`, or give --to");
  auto session = open_session(call);
  if (!session) return session.error();
  const Layout& layout = (*session)->layout();
  const bool had_destination = has_destination(layout);
  Status saved = to ? save_at_destination(**session, options) : save(**session, call.words[0]);
  if (saved && !had_destination && has_destination(layout)) saved = serve_users(layout, "on");
  if (!saved) return saved;
  auto omissions = omissions_of_backup(**session, options.flag("volumes"));
  for (const std::string& line :
       omissions ? *omissions
                 : std::vector{"what it lacks is unknown: " + omissions.error().message})
    std::printf("%s\n", line.c_str());
  return {};
}

Status run(const Command& call, SaveArchive save) {
  const OptionValues& options = call.options;
  bool verifies = options.given("verify"),
       for_keys = options.given("save-keys") || options.flag("replace-key");
  bool saves = !call.words.empty() || options.flag("volumes");
  for (const char* option : {"to", "every", "keep", "claim-timeout", "define"})
    saves |= options.given(option);
  if (int{verifies} + int{for_keys} + int{saves} + int{options.given("users")} > 1)
    return Error(
        Code::kBadRequest,
        "a backup, --users, --verify and the options for keys each need a command of their own");
  if (options.given("keys") && !verifies) return Error(Code::kBadRequest, "--keys needs --verify");
  for (const char* option : {"verify", "keys", "save-keys"}) {
    if (options.given(option) && options.text(option).empty())
      return Error(Code::kBadRequest, fmt::format("--{} needs a path", option));
  }
  if (is_trial(layout_of(options.text("state"))))
    return Error(Code::kForbidden,
                 "a trial saves and deletes no backups; name the real cluster with --state");
  if (options.given("users"))
    return serve_users(layout_of(options.text("state")), options.text("users"));
  return verifies ? verify(call) : for_keys ? change_keys(call) : back_up(call, save);
}

}  // namespace
}  // namespace verb_backup

Status run_backup(const Command& call, SaveArchive save) {
  return verb_backup::run(call, save);
}

}  // namespace kubus::machine::commands
