#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/parse.hpp>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/backups/retention_plan.h"
#include "agents/machine/backups/upload.h"
#include "agents/machine/user_backups/rules.h"
#include "agents/machine/user_backups/worker.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/file_system.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/backups/user_names.h"

namespace kubus::machine {
namespace {

// Each backup has repositories of its own. So deleting one needs no lock and no pruning, its size
// is what its nodes have sent, and neither damage nor a killed process reaches another backup.
class UserBackup {
 public:
  UserBackup(const UserTask& task, const UserLimits& limits)
      : task_(task),
        session_(task.session),
        clock_(session_.host().ports().clock),
        limits_(limits),
        room_(limits.bytes),
        stamp_(fmt::format("{}/{}", user_backups_directory(session_.layout()), task.ns.uid())) {}

  Status run() {
    const std::string previous = read_or_empty(stamp_);
    if (Status s = check_rate(previous); !s) return s;
    if (Status s = wait_for_turn(); !s) return s;
    name_ = backup_name(backups::kUserSeries, clock_.wall_seconds());
    name_.erase(name_.rfind('.'));
    auto all = manifests_at(task_.own);
    if (!all) return all.error();
    if (all->contains(name_)) return Error(Code::kAlreadyExists, name_ + " exists; try again");
    if (Status s = delete_remains(*all, previous); !s) return s;
    if (Status s = write_file(stamp_, name_); !s) return s;
    auto manifest = save();
    watch_.reset();
    if (!manifest) {
      discard();
      return stopped_.value_or(manifest.error());
    }
    if (Status s = publish(*manifest); !s) return s;
    end_problems(*manifest);
    say("saved " + name_);
    (*all)[name_] = *manifest;
    return delete_surplus(*all, name_);
  }

 private:
  static constexpr std::chrono::milliseconds kPoll{500};
  // Lets a user's backup outlast one of root's that saves only objects.
  static constexpr std::chrono::seconds kMaxDelayOfRoot{10};

  void say(const std::string& line, const std::string& output = "") const {
    fmt::print(stderr, "{}\n", line);
    wire::BackupAnswerT answer;
    answer.line = replaced(without_destination(line), "--claim-timeout", "the namespace's timeout");
    answer.output = output;
    task_.send(answer);
  }

  Status wait_for_turn() {
    const Layout& layout = session_.layout();
    for (bool first = true;
         is_backing_up(layout) || !turn_.try_take(user_backups_directory(layout), O_RDONLY);
         first = false) {
      if (first) say("waiting for another backup to end");
      if (!session_.run_for(kPoll)) return Error(Code::kTimeout, "interrupted");
    }
    auto ns = same_namespace(session_, task_.ns.name(), task_.ns.uid());
    return ns ? Status() : ns.error();
  }

  Status check_rate(const std::string& previous) const {
    const std::chrono::seconds since(clock_.wall_seconds() - time_of_backup(previous).value_or(0));
    if (since.count() < 0 || since >= limits_.interval) return {};
    return Error(
        Code::kTooManyRequests,
        fmt::format("the namespace can start one backup every {}; try again in {}",
                    duration_text(limits_.interval), duration_text(limits_.interval - since)));
  }

  // A young folder without a manifest may be one that another machine is writing.
  Status delete_remains(const BackupManifests& all, const std::string& previous) const {
    auto folders = task_.own.run({"mkdir", task_.own.root()}, /*private_files=*/true);
    if (folders) folders = task_.own.run({"lsf", "--dir-slash=false", task_.own.root()});
    if (!folders) return folders.error();
    for (const std::string& folder : *folders) {
      const std::string name = folder.substr(0, folder.find('.'));
      const auto time = time_of_backup(name);
      if (!time || std::ranges::count(*folders, manifest_name(name)) > 0) continue;
      if (name != previous && clock_.wall_seconds() < *time + 2 * limits_.timeout.count()) continue;
      if (folder != repositories_folder(name)) continue;
      if (auto done = task_.own.run({"purge", task_.own.path(folder)}); !done) return done.error();
    }
    // Where deleting fails, the backups must not pile up.
    if (std::ssize(all) <= limits_.keep) return {};
    return delete_surplus(all, all.rbegin()->first);
  }

  Status delete_surplus(const BackupManifests& all, const std::string& newest) const {
    auto system = session_.get(backups::system_namespace());
    if (!system) return system.error();
    const auto restored =
        split_text(system->annotation(backups::kFilesRestoredFrom).value_or(""), '/');
    const bool holds =
        clock_.wall_seconds() <
        backups::restored_at(*system, backups::kFilesRestoredAt) + kHoldAfterRestoreSeconds;
    for (const std::string& old : surplus_backups(all, newest, limits_.keep)) {
      if (holds && std::ranges::count(restored, old) > 0) continue;
      auto done = task_.own.run({"deletefile", task_.own.path(manifest_name(old))});
      if (done) done = task_.own.run({"purge", task_.own.path(repositories_folder(old))});
      if (!done) return Error(done.error().code, old + " remains: " + done.error().message);
      say(fmt::format("deleted {}, because the namespace keeps {}", old, limits_.keep));
    }
    return {};
  }

  // Object stores report no free space.
  void limit_to_spare_space() {
    auto lines = task_.own.run({"about", "--json", task_.own.root()});
    if (!lines) return;
    boost::system::error_code ignored;
    const auto about = boost::json::parse(fmt::to_string(fmt::join(*lines, "")), ignored);
    room_ = std::min(room_,
                     spare_bytes(number_in(about, "total"), number_in(about, "free", INT64_MAX)));
  }

  // A node saves one group of claims at a time, so root's backup would wait for this one.
  void watch(bus::Instant began, bus::Instant root_was_idle) {
    if (!is_backing_up(session_.layout())) root_was_idle = clock_.now();
    if (clock_.now() - root_was_idle > kMaxDelayOfRoot)
      stopped_ =
          Error(Code::kConflict, "it has given way to the cluster's backup; try again later");
    if (clock_.now() - began > limits_.timeout)
      stopped_ = Error(Code::kTimeout, "a backup may take " + duration_text(limits_.timeout));
    if (stopped_) return session_.interrupt();
    watch_ = clock_.after(kPoll, [=, this] { watch(began, root_was_idle); });
  }

  Result<BackupManifest> save() {
    watch(clock_.now(), clock_.now());
    limit_to_spare_space();
    Error too_large(Code::kTooLarge, "the destination's free space is for the cluster's backups");
    if (room_ == limits_.bytes)
      too_large.message = fmt::format("a backup of this namespace may store {} MiB", room_ >> 20);
    auto keys = settle_backup_keys(session_);
    if (!keys) return keys.error();
    auto repositories = Repositories::list(session_, task_.own, repositories_folder(name_));
    if (!repositories) return repositories.error();
    auto manifest = save_claims(
        session_, task_.own, keys->front(), *repositories,
        {.folder = repositories_folder(name_),
         .tag = name_,
         .at = {},
         .timeout = limits_.timeout,
         .progress = [this](const auto& line, const auto& output) { say(line, output); },
         .ns = std::string(task_.ns.name()),
         .claim = task_.order.claim,
         .room = &room_});
    if (room_ < 0) return too_large;
    if (!manifest) return manifest;
    if (!manifest->complete()) return Error(Code::kInternal, "a claim has failed, so none is kept");
    std::erase_if(manifest->claims, [](const SavedClaim& saved) { return saved.snapshot.empty(); });
    if (manifest->claims.empty()) {
      std::remove(stamp_.c_str());  // a mistyped name costs no waiting time
      return Error(Code::kNotFound, "the namespace has no such claim with a local volume");
    }
    for (const SavedClaim& saved : manifest->claims) {
      if (!KUBUS_HOLDS(session_.host().ports().log, saved.ns == task_.ns.name()))
        return Error(Code::kInternal, "the backup has a claim of another namespace");
      if (Status s = repositories->check(saved.repository, keys->front(), ""); !s) return s.error();
    }
    return manifest;
  }

  // The backup exists once its manifest does. rclone syncs nothing.
  Status publish(const BackupManifest& manifest) const {
    const BackupDestination& own = task_.own;
    auto sync = [&]() -> Status {
      if (!own.is_local() || sync_file_system(own.root())) return {};
      return Error(Code::kUnavailable, "the destination can't be synced");
    };
    const std::string file = manifest_name(name_);
    Status s = write_file(own.scratch(file), text_of_manifest(manifest), kSecretMode);
    if (s) s = sync();
    if (!s) return s;
    auto copied = own.run({"copyto", own.scratch(file), own.path(file)}, /*private_files=*/true);
    return copied ? sync() : copied.error();
  }

  void end_problems(const BackupManifest& manifest) const {
    const schema::KindInfo& claims = schema::builtin_kind("", "persistentvolumeclaims");
    for (const SavedClaim& saved : manifest.claims) {
      if (!ensures_consistency(saved.consistency.reading)) continue;
      if (auto claim = session_.get({&claims, saved.ns, saved.name}))
        report_consistency(session_.layout(), *claim, saved.consistency);
    }
  }

  // An interrupted session runs no programs. If this fails too, the next backup deletes the rest.
  void discard() const {
    auto fresh = Session::without_cluster(session_.layout());
    if (auto own = BackupDestination::open(*fresh, task_.own.root()))
      (void)own->run({"purge", own->path(repositories_folder(name_))});
  }

  const UserTask& task_;
  Session& session_;
  bus::Clock& clock_;
  UserLimits limits_;
  int64_t room_;
  std::string stamp_, name_;
  FileLock turn_;
  std::unique_ptr<bus::Timer> watch_;
  std::optional<Error> stopped_;  // by the watch
};

}  // namespace

Status save_for_user(const UserTask& task) {
  auto system = task.session.get(backups::system_namespace());
  if (!system) return system.error();
  auto limits = user_limits_of({*system, task.ns});
  if (!limits) return limits.error();
  // The commands in Pods can outlast this backup, while a scheduled one waits for their node.
  if (auto schedule = read_backup_schedule(task.session.layout()))
    limits->timeout = std::min(limits->timeout, schedule->claim_timeout / 3);
  if (limits->keep > 0) return UserBackup(task, *limits).run();
  return Error(Code::kForbidden, "an administrator allows this namespace no backups of its own");
}

}  // namespace kubus::machine
