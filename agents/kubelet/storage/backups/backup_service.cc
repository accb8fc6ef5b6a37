#include "agents/kubelet/storage/backups/backup_service.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "agents/kubelet/storage/backups/sqlite/sqlite_copy.h"
#include "agents/kubelet/storage/backups/staging.h"
#include "agents/kubelet/storage/moves/marks.h"
#include "agents/kubelet/storage/snapshots/freezer.h"
#include "agents/kubelet/volumes/deletion.h"
#include "agents/kubelet/volumes/known_disks.h"
#include "agents/kubelet/volumes/persistent.h"
#include "agents/kubelet/volumes/quota.h"
#include "services/common/host/node/pool/pool_layout.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/os/small_machine.h"
#include "services/common/host/system/distribution.h"
#include "services/common/kinds/backups/in_use.h"
#include "services/common/kinds/backups/user_names.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

// restic starts this in place of rclone, and it connects restic with descriptor 3.
constexpr const char* kRelayArguments = "rclone.args=-c 'cat <&3 2>/dev/null & exec cat >&3'";

// In the state directory: the copies of SQLite databases, while restic reads them.
constexpr const char* kSqliteCopies = "/backup-copies";
// Also there: the containers that may be paused for such a copy.
constexpr const char* kPausedForCopies = "/backup-paused";

// Returns the paths that the Pods exclude; nullopt if they leave nothing to detect.
std::optional<std::vector<std::string>> exclusions_for_detection(const std::vector<Object>& users) {
  if (users.empty()) return std::nullopt;
  std::vector<std::string> out;
  for (const Object& pod : users) {
    auto hooks = backups::hooks_of(pod);
    if (!hooks || !hooks->allows_detection) return std::nullopt;
    out.insert(out.end(), hooks->excluded.begin(), hooks->excluded.end());
  }
  return out;
}

// Returns a pattern of restic that matches only this path.
std::string literal_pattern(std::string_view path) {
  std::string out;
  for (char c : path) {
    if (c == '*' || c == '?' || c == '[' || c == '\\') out += '\\';
    out += c;
  }
  return out;
}

// restic 0.14 lacks the option. Blocks.
bool restores_holes() {
  auto help = output_of_program({find_program("restic"), "restore", "--help"});
  return help && help->find("--sparse") != std::string::npos;
}

// Nothing else limits what a user's restores leave on the node.
Status check_former_files(const backups::Job& job, const Staging& staging) {
  constexpr size_t kMaxFormer = 3;
  if (!job.by_user || !job.replace || staging.count_former() < kMaxFormer) return {};
  return Error(Code::kConflict,
               fmt::format("its node has the former files of {} restores; root must first delete "
                           "one of {}.old-*",
                           kMaxFormer, staging.directory()));
}

}  // namespace

// What a kSave reads. Workers get it, while the loop waits for them.
struct BackupService::Source {
  std::string directory;  // the volume's, or its snapshot
  ClaimHooks hooks;
  FoundDatabases databases = {};
  std::string sqlite_copies = {};  // a folder; "": there is none
  size_t unreadable = 0;           // files that only start like a SQLite database
  std::chrono::nanoseconds start = {};
  backups::Consistency consistency = {};
};

struct BackupService::Task {
  std::unique_ptr<stream::Stream> client, restic, sqlite;
  std::optional<stream::Forwarder> requests, answers;
  std::string input;  // the start of the Job, then answers that came before restic
  std::optional<backups::Job> job;
  std::string directory;
  SurveyedClaims surveyed;
  std::shared_ptr<Source> source;
  BackupSnapshot snapshot;
  std::map<std::string, std::string> substitutes;  // see stream::ProgramOptions
  std::optional<Staging> staging;
  backups::ResticOutput output;
  std::string failure;  // of the first file that a partial restore lacks, or that SQLite can't copy
  std::function<void(const Status&)> on_program_end;
  std::unique_ptr<bus::Timer> timer;
  bool gone = false;                          // the client
  bool holds = false;                         // the commands before the backup have run
  bool is_restored = false;                   // only the standby lacks the files
  bool released = false;                      // the client has closed kIn, or is gone
  backups::Form form = backups::Form::kJson;  // until the greeting

  void send(const backups::Reply& reply) const {
    client->write(stream::Channel::kErr, backups::message_of(reply, form));
  }
};

BackupService::BackupService(bus::Ports ports, Edges edges, std::string state_dir)
    : ports_(ports),
      edges_(std::move(edges)),
      state_dir_(std::move(state_dir)),
      hooks_(ports, edges_.runtime, edges_.pods, edges_.spare_bytes, state_dir_) {
  const Freezer thaws_what_is_left(state_dir_ + kPausedForCopies);
  if (std::string left = state_dir_ + kSqliteCopies; exists(left))
    on_worker([left] { return remove_outside_mounts(left); }, [](const Status&) {});
}

BackupService::~BackupService() {
  for (const TaskPtr& task : tasks_) task->on_program_end = nullptr;  // it owns its task
}

void BackupService::serve(std::unique_ptr<stream::Stream> client) {
  auto task = std::make_shared<Task>();
  task->client = std::move(client);
  tasks_.insert(task);
  std::weak_ptr<Task> weak = task;
  stream::Stream::Handlers h;
  h.data = [this, weak](stream::Channel, std::string_view bytes) {
    if (TaskPtr t = weak.lock()) on_input(t, bytes);
  };
  h.closed = [this, weak](stream::Channel) {
    TaskPtr t = weak.lock();
    if (t && !std::exchange(t->released, true) && t->holds) release(t, std::nullopt);
  };
  h.room = [weak] {
    if (TaskPtr t = weak.lock(); t && t->requests) t->requests->on_room();
  };
  h.ended = [this, weak](const stream::End&) {
    if (TaskPtr t = weak.lock()) on_client_gone(t);
  };
  task->client->listen(std::move(h));
  task->client->open();
}

bool BackupService::uses(std::string_view ns, const std::string& claim) const {
  return std::ranges::any_of(tasks_, [&](const TaskPtr& task) {
    return task->job && task->job->ns == ns && std::ranges::count(task->job->claims, claim) > 0;
  });
}

bool BackupService::restores(std::string_view ns, const std::string& claim) const {
  return std::ranges::any_of(tasks_, [&](const TaskPtr& task) {
    return task->job && task->job->action == backups::Job::Action::kRestore && !task->is_restored &&
           task->job->ns == ns && std::ranges::count(task->job->claims, claim) > 0;
  });
}

void BackupService::on_input(const TaskPtr& task, std::string_view bytes) {
  if (task->answers) return task->answers->pass(bytes, bytes.size());
  task->input.append(bytes);  // up to a window
  if (task->job) return;
  std::string message = backups::take_message(&task->input);
  if (message.empty() && task->input.size() < backups::kMaxMessageBytes) return;
  task->client->consumed(message.size());
  if (message == backups::kGreeting && task->form == backups::Form::kJson) {
    task->form = backups::Form::kTable;
    return task->send({});
  }
  auto job = backups::parse_job(message);
  if (!job) return end(task, job.error());
  task->job = *std::move(job);
  using Action = backups::Job::Action;
  if (task->job->action == Action::kHold)
    return edges_.read_detection(
        lifetime_.bind([this, task](bool detects) { survey(task, detects); }));
  // The steps that follow use the directory on the loop, so they start only if it answers.
  files_.run(
      "backup of " + task->job->volume, {task->job->path}, [] { return Status(); },
      [this, task](const Status& answers) {
        auto directory = answers ? directory_of(*task->job) : answers.error();
        directory ? start_in_turn(task, *directory) : end(task, directory.error());
      });
}

// The job of a machine that has lost power ends only when its stream has been silent for a while.
void BackupService::start_in_turn(const TaskPtr& task, const std::string& directory, int checks) {
  constexpr std::chrono::milliseconds kCheckAgain{200};
  constexpr int kMaxChecks = 150;
  if (task->gone) return end(task, {});
  const bool saves = task->job->action == backups::Job::Action::kSave;
  // The node ends a deleted Pod's containers by itself, as after the objects have been restored.
  const bool awaits_pod = !saves && checks < kMaxChecks && has_deleted_viewer(directory);
  if (!awaits_pod && std::ranges::none_of(tasks_, [&](const TaskPtr& other) {
        return other->directory == directory;
      })) {
    task->directory = directory;
    return saves ? save(task) : restore(task);
  }
  if (checks == kMaxChecks)
    return end(task, Error(Code::kConflict, "another backup or restore of it is in progress"));
  task->timer =
      ports_.clock.after(kCheckAgain, [this, weak = std::weak_ptr(task), directory, checks] {
        if (TaskPtr t = weak.lock()) start_in_turn(t, directory, checks + 1);
      });
}

// A step that is in progress notices `gone` when it ends.
void BackupService::on_client_gone(const TaskPtr& task) {
  task->gone = true;
  Error broken(Code::kUnavailable, "the connection broke");
  if (!task->job) return end(task, broken);
  if (!std::exchange(task->released, true) && task->holds) return release(task, std::nullopt);
  if (auto done = std::exchange(task->on_program_end, nullptr)) {
    (task->restic ? task->restic : task->sqlite)->end({});
    done(broken);
  }
}

void BackupService::end(const TaskPtr& task, Status status, const backups::Reply& reply) {
  if (!task->gone) {
    task->send(reply);
    task->client->end({std::move(status)});
  }
  task->snapshot.reset();
  tasks_.erase(task);
}

// ---- the commands of Pods ----

void BackupService::survey(const TaskPtr& task, bool detects) {
  const backups::Job& job = *task->job;
  std::vector<std::string> paths;
  std::map<std::string, std::vector<std::string>> exclusions;  // of the claims to search
  for (const std::string& claim : job.claims) {
    const Object volume = edges_.volume_of(job.ns, claim);
    if (!volume) continue;
    auto source = source_of(volume, state_dir_, "");
    if (!source) continue;
    SurveyedClaim& found = task->surveyed[claim] = {source->path, storage::is_pooled(volume)};
    if (found.has_snapshot) continue;
    paths.push_back(found.directory);
    auto excluded = exclusions_for_detection(edges_.pods.users_of(job.ns, {claim}));
    found.detects = detects && excluded;
    if (found.detects) exclusions[claim] = *std::move(excluded);
  }
  auto surveyed = std::make_shared<SurveyedClaims>(task->surveyed);
  auto search = [surveyed, exclusions] {
    for (const auto& [claim, excluded] : exclusions) {
      SurveyedClaim& found = surveyed->at(claim);
      found.servers = find_servers(found.directory + "/", excluded);
    }
    return Status();
  };
  files_.run(
      fmt::format("backup of {}/{}", job.ns, job.claims.front()), paths, [] { return Status(); },
      [this, task, surveyed, search](const Status& answers) {
        if (!answers) return end(task, answers);
        on_worker(search, [this, task, surveyed](const Status&) {
          task->surveyed = std::move(*surveyed);
          hold(task);
        });
      });
}

void BackupService::hold(const TaskPtr& task) {
  constexpr std::chrono::milliseconds kCheckAgain{200};
  if (task->gone) return end(task, {});
  if (!hooks_.idle()) {
    task->timer = ports_.clock.after(kCheckAgain, [this, weak = std::weak_ptr(task)] {
      if (TaskPtr t = weak.lock()) hold(t);
    });
    return;
  }
  hooks_.begin(*task->job, task->surveyed,
               [this, task](const std::optional<HookRunner::Failure>& failure) {
                 if (failure || task->released) return release(task, failure);
                 take_snapshot(task);
               });
}

void BackupService::take_snapshot(const TaskPtr& task) {
  // From now on, a client that leaves releases the Pods, even if the pool hangs.
  task->holds = true;
  auto on_taken = [this, task](const Result<BackupSnapshot>& taken) {
    if (task->released) return;
    if (!taken) {
      task->released = true;
      return release(task,
                     HookRunner::Failure{"its snapshot has failed: " + taken.error().message});
    }
    snapshot_ = *taken;
    task->send({.held = true});
  };
  if (!edges_.take_snapshot) return on_taken(BackupSnapshot());
  edges_.take_snapshot(task->job->ns, task->job->claims, lifetime_.bind(on_taken));
}

void BackupService::release(const TaskPtr& task, std::optional<HookRunner::Failure> failure) {
  snapshot_.reset();
  hooks_.finish(std::move(failure), [this, task](const std::optional<HookRunner::Failure>& any) {
    if (!any) return end(task, {});
    end(task, Error(Code::kInternal, any->reason), {.output = any->output});
  });
}

// ---- files ----

Result<std::string> BackupService::directory_of(const backups::Job& job) const {
  if (Status s = edges_.marks ? edges_.marks->check_free(job.volume) : Status(); !s)
    return s.error();
  std::string own = job.own ? own_directory(state_dir_, job.volume, job.path) : "";
  std::error_code code;
  std::filesystem::path path =
      std::filesystem::weakly_canonical(own.empty() ? job.path : own, code);
  if (code) return Error(Code::kInternal, job.path + ": " + code.message());
  if (!path.has_filename()) path = path.parent_path();
  if (!path.has_filename()) return Error(Code::kInvalid, "its volume is the node's root directory");
  return path.string();
}

void BackupService::save(const TaskPtr& task) {
  const std::string& claim = task->job->claims.front();
  auto hooks = hooks_.hooks_of_claim(task->job->ns, claim);
  if (!hooks)
    return end(task, Error(Code::kConflict, "the commands before the backup no longer hold"));
  if (Status s = check_disk_of(state_dir_, task->directory); !s) return end(task, s);
  std::filesystem::path directory = task->directory;
  std::error_code code;
  if (!std::filesystem::is_directory(directory, code) || exists(directory / kRestoringName))
    return end(task, Error(Code::kInvalid, "its directory " + task->directory +
                                               " is missing, or not completely restored"));
  task->source = std::make_shared<Source>(Source{task->directory, *std::move(hooks)});
  // A claim that was created again has another volume.
  if (snapshot_ && snapshot_->contains(claim) &&
      snapshot_->at(claim).ends_with("/" + task->job->volume)) {
    task->snapshot = snapshot_;
    task->source->hooks.from_snapshot = true;
    task->source->directory = std::filesystem::weakly_canonical(snapshot_->at(claim), code);
  } else if (task->job->own && storage::is_pool_path(task->directory)) {
    return end(task, Error(Code::kUnavailable, "its node has taken no snapshot of it"));
  }
  on_worker(
      [source = task->source]() -> Status {
        auto found = find_databases(source->directory, source->hooks);
        if (!found) return found.error();
        source->databases = *std::move(found);
        return {};
      },
      [this, task, claim](Status status) {
        if (status && !task->gone) status = hooks_.note_databases(claim, task->source->databases);
        if (!status || task->gone) return end(task, status);
        // SQLite recovers from a snapshot as from the end of its process.
        if (task->snapshot || task->source->databases.sqlite.empty()) return save_files(task);
        copy_sqlite(task);
      });
}

void BackupService::copy_sqlite(const TaskPtr& task) {
  Source& source = *task->source;
  source.sqlite_copies = state_dir_ + kSqliteCopies + "/" + ports_.random.uuid();
  const auto writers = edges_.pods.containers_with(task->job->ns, task->job->claims.front());
  std::vector<std::string> words{find_program("kubus-kubelet"),
                                 kCopySqliteOption,
                                 source.directory,
                                 source.sqlite_copies,
                                 std::to_string(edges_.spare_bytes(state_dir_)),
                                 state_dir_ + kPausedForCopies,
                                 fmt::to_string(fmt::join(writers, ","))};
  for (const auto& [path, inode] : source.databases.sqlite) words.push_back(path);
  Task* raw = task.get();  // owns the stream, and so outlives its calls
  auto program =
      edges_.start_program({.argv = std::move(words),
                            .without_links = source.directory,
                            .on_line = [raw](std::string_view line) { raw->failure = line; }});
  if (!program) return end(task, program.error());
  task->sqlite = *std::move(program);
  task->on_program_end = [this, task](const Status& copied) {
    if (!copied && (task->gone || !task->source->hooks.detects)) return end_save(task, copied);
    if (!copied) task->source->databases.omission = copied.error().message;
    save_files(task);
  };
  stream::Stream::Handlers h;
  h.ended = [raw](const stream::End& end) {
    Status status = end.status;
    if (end.exit_code != 0)
      status = Error(Code::kInternal, "a SQLite database can't be copied: " + raw->failure);
    if (auto then = std::exchange(raw->on_program_end, nullptr)) then(status);
  };
  task->sqlite->listen(std::move(h));
}

void BackupService::save_files(const TaskPtr& task) {
  Source& source = *task->source;
  const std::string& root = source.directory;
  std::vector<std::string> words{"backup", "--host=kubus", "--tag=" + task->job->tag};
  for (const std::string& pattern : source.hooks.excluded)
    words.push_back(fmt::format("--exclude={}/{}", literal_pattern(root), pattern));
  if (!source.hooks.copy_names.empty()) {
    for (const char* work : {kPostgresWork, kOtherWork})
      words.push_back(fmt::format("--exclude={}/**/{}", literal_pattern(root), work));
  }
  for (const auto& [data, copy] : source.databases.copies)
    task->substitutes[root + data] = root + copy;
  size_t number = 0;
  for (const auto& [path, inode] : std::exchange(source.databases.sqlite, {})) {
    std::string copy = fmt::format("{}/{}", source.sqlite_copies, number++);
    if (source.sqlite_copies.empty() || !exists(copy)) continue;
    // A copy can only be mounted on a file that still exists.
    if (!exists(root + path)) continue;
    source.databases.sqlite[path] = inode;
    task->substitutes[root + path] = copy;
    for (const char* suffix : {"-wal", "-shm", "-journal"})
      words.push_back("--exclude=" + literal_pattern(root + path) + suffix);
    // SQLite's own lock of this name is a directory.
    if (std::error_code absent; !std::filesystem::is_regular_file(root + path + ".lock", absent))
      words.push_back("--exclude=" + literal_pattern(root + path) + ".lock");
  }
  if (!source.sqlite_copies.empty()) {
    source.unreadable = number - source.databases.sqlite.size();
    if (source.databases.sqlite.empty()) source.databases.kinds.erase(backups::Database::kSqlite);
  }
  // From its parent, so that the snapshot has the directory's own mode and owners.
  const std::filesystem::path directory = root;
  words.insert(words.end(), {"--", directory.filename().string()});
  source.start = file_clock_now();
  run_restic(task, directory.parent_path(), std::move(words),
             [this, task](const Status& status) { end_save(task, status); });
}

void BackupService::end_save(const TaskPtr& task, const Status& status) {
  using backups::Reading;
  if (task->snapshot) task->source->consistency = {Reading::kSnapshot};
  auto judge = [source = task->source, status]() -> Status {
    if (!source->sqlite_copies.empty()) (void)remove_outside_mounts(source->sqlite_copies);
    backups::Consistency& out = source->consistency;
    if (!status || out.reading == Reading::kSnapshot) return status;
    out = judge_reading(source->directory, source->hooks, source->databases, source->start);
    if (source->hooks.has_sqlite && out.reading == Reading::kChanged &&
        out.database == backups::Database::kSqlite)
      return Error(Code::kConflict,
                   "a SQLite database is damaged, or was created during the backup");
    return {};
  };
  on_worker(judge, [this, task](const Status& judged) {
    const Source& source = *task->source;
    std::string summary = task->output.summary();
    if (task->snapshot) summary += ", from a snapshot";
    for (backups::Database database : source.databases.kinds)
      summary += fmt::format(", with a consistent copy of {}", backups::name_of(database));
    const std::string& omission = source.databases.omission;
    if (source.consistency.reading == Reading::kChanged &&
        source.consistency.database != backups::Database::kNone) {
      for (const std::string& reason : {source.hooks.detection_failure, omission}) {
        if (!reason.empty()) summary += "; " + reason;
      }
    }
    if (source.unreadable > 0 && omission.empty())
      summary += fmt::format(", damaged SQLite files saved as they are: {}", source.unreadable);
    if (!source.hooks.excluded.empty())
      summary += fmt::format(", without ./{}", fmt::join(source.hooks.excluded, ", ./"));
    end(task, judged,
        {.snapshot = task->output.snapshot(),
         .summary = summary,
         .consistency = source.consistency});
  });
}

std::vector<std::string> BackupService::viewers_of(const std::string& directory) const {
  std::vector<std::string> out;
  std::error_code code;
  std::filesystem::directory_iterator at(state_dir_ + "/pods", code);
  for (; !code && at != std::filesystem::directory_iterator(); at.increment(code)) {
    if (has_view_of(at->path(), directory)) out.push_back(at->path().filename());
  }
  return out;
}

bool BackupService::has_deleted_viewer(const std::string& directory) const {
  const std::vector<Object> all = edges_.pods.all();
  return std::ranges::any_of(viewers_of(directory), [&](const std::string& uid) {
    return std::ranges::count(all, uid, &Object::uid) == 0;
  });
}

// Pods that wait for a missing directory don't use it yet.
Status BackupService::check_unused(const Task& task) const {
  if (!exists(task.directory)) return {};
  auto used_by = [](std::string_view user) {
    return Error(Code::kConflict, fmt::format("it is in use by {}; stop that first", user));
  };
  std::vector<Object> users = edges_.pods.users_of(task.job->ns, task.job->claims);
  if (!users.empty()) return backups::claim_in_use(users);
  // The containers of a Pod can outlive its object, and other volumes can have the same path.
  std::vector<Object> all = edges_.pods.all();
  for (const std::string& uid : viewers_of(task.directory)) {
    auto pod = std::ranges::find(all, uid, &Object::uid);
    if (pod == all.end()) return used_by("a deleted Pod whose containers haven't ended");
    if (!pods::is_finished(*pod)) return used_by(fmt::format("Pod {}/{}", pod->ns(), pod->name()));
  }
  return {};
}

void BackupService::restore(const TaskPtr& task) {
  const backups::Job& job = *task->job;
  // Files that have moved to another node count as files that the restore would replace.
  if (Status s = edges_.marks && !job.replace
                     ? edges_.marks->check_usable(job.volume, storage::is_pool_path(job.path))
                     : Status();
      !s) {
    s.error().message += fmt::format(
        ". To use the backup's files instead, restore with `--claim {} -n {} --replace`",
        job.claims.front(), job.ns);
    return end(task, s);
  }
  const Staging& staging = task->staging.emplace(task->directory, job.own ? job.bytes : 0);
  if (Status s = staging.check(job.replace); !s) return end(task, s);
  if (Status s = check_unused(*task); !s) return end(task, s);
  if (Status s = check_former_files(job, staging); !s) return end(task, s);
  auto on_fetched = [this, task](const Status& fetched) {
    bool some_returned = task->output.has_failed_files();
    if (!fetched && some_returned && !task->job->partial) {
      return end_restore(task,
                         Error(fetched.error().code,
                               "some files can't be restored, and --partial restores the others: " +
                                   fetched.error().message));
    }
    if (!fetched && !some_returned) return end_restore(task, fetched);
    if (!fetched) task->failure = fetched.error().message;
    on_worker([staging = *task->staging] { return staging.sync(); },
              [this, task](const Status& s) { s ? commit(task) : end_restore(task, s); });
  };
  auto words = std::make_shared<std::vector<std::string>>(std::vector<std::string>{
      "restore", "--no-lock", std::string("--target=") + Staging::kTarget, job.snapshot});
  on_worker(
      [staging, words] {
        // Without its holes, a sparse file may not fit on the disk that it came from.
        if (restores_holes()) words->emplace_back("--sparse");
        return staging.prepare();
      },
      [this, task, words, on_fetched](const Status& prepared) {
        prepared ? run_restic(task, task->staging->working_directory(), *words, on_fetched)
                 : end_restore(task, prepared);
      });
}

void BackupService::commit(const TaskPtr& task) {
  if (task->gone) return end_restore(task, {});
  if (Status s = check_unused(*task); !s) return end_restore(task, s);
  const std::string& id = task->job->kept_in;
  auto former = task->staging->commit(task->job->replace,
                                      id.empty() ? "" : pool::PoolLayout(state_dir_).snapshot(id));
  if (!former) return end_restore(task, former.error());
  ports_.log.info(
      fmt::format("restored {} from the snapshot {}", task->directory, task->job->snapshot));
  // Otherwise they would count towards the claim's size until root deletes them.
  if (task->job->by_user && !former->empty()) {
    on_worker(
        [path = *former] {
          move_to_own_quota(path);
          return Status();
        },
        [](const Status&) {});
  }
  std::vector<std::string> notes;
  if (!former->empty()) notes.push_back("its former files are in " + *former);
  if (!task->failure.empty())
    notes.push_back("some files are missing or damaged: " + task->failure);
  end_restore(task, {}, {.summary = fmt::to_string(fmt::join(notes, "; "))});
}

void BackupService::end_restore(const TaskPtr& task, Status status, backups::Reply reply) {
  on_worker(
      [staging = *task->staging] {
        staging.clean_up();
        return Status();
      },
      [this, task, status = std::move(status), reply = std::move(reply)](const Status&) {
        for (const Object& pod : edges_.pods.users_of(task->job->ns, task->job->claims))
          edges_.on_restored(std::string(pod.uid()));
        status && !task->gone ? update_standby(task, reply) : end(task, status, reply);
      });
}

void BackupService::update_standby(const TaskPtr& task, backups::Reply reply) {
  task->is_restored = true;
  auto on_round = [this, task, reply = std::move(reply)](const Status& sent) mutable {
    if (!sent) {
      reply.summary = fmt::format(
          "its standby lacks these files, so a failover would now bring the former ones back; see "
          "`kubus get volumestandbys`{}{}",
          reply.summary.empty() ? "" : "; ", reply.summary);
    }
    end(task, {}, reply);
  };
  edges_.await_standby(task->job->volume, lifetime_.bind(on_round));
}

void BackupService::on_worker(std::function<Status()> job,
                              std::function<void(const Status&)> done) {
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      "backups", [result, job = std::move(job)] { *result = job(); },
      lifetime_.bind([result, done = std::move(done)] { done(*result); }));
}

void BackupService::run_restic(const TaskPtr& task, const std::string& directory,
                               std::vector<std::string> words,
                               std::function<void(const Status&)> done) {
  if (task->gone) return done(Error(Code::kUnavailable, "the connection broke"));
  std::string program = find_program("restic");
  if (program.empty()) {
    return done(Error(Code::kUnavailable,
                      "restic is not installed on its node; there, " + how_to_install("restic")));
  }
  words.insert(words.begin(),
               {program, "--repo=rclone:kubus", "-o", "rclone.program=/bin/sh", "-o",
                kRelayArguments, "--cache-dir=" + state_dir_ + "/backup-cache", "--cleanup-cache"});
  // No later backup uses the repository of a user's backup.
  if (backups::is_user_backup(task->job->tag)) words.insert(words.begin() + 1, "--no-cache");
  Task* raw = task.get();  // owns both streams, and so outlives their calls
  auto variables = backups::restic_variables(task->job->password);
  variables.merge(small_backup_variables());
  auto restic =
      edges_.start_program({.argv = std::move(words),
                            .variables = std::move(variables),
                            .directory = directory,
                            .third_descriptor = true,
                            // A Pod could swap a directory for a link to the node's files.
                            .without_links = task->source ? task->source->directory : "",
                            .on_line = [raw](std::string_view line) { raw->output.add(line); },
                            .substitutes = task->substitutes});
  if (!restic) return done(restic.error());
  task->restic = *std::move(restic);
  task->on_program_end = std::move(done);
  task->requests.emplace(*task->restic, *task->client, stream::Channel::kOut);
  task->answers.emplace(*task->client, *task->restic, stream::Channel::kIn);
  stream::Stream::Handlers h;
  h.data = [weak = std::weak_ptr(task)](stream::Channel, std::string_view bytes) {
    if (TaskPtr t = weak.lock()) t->requests->pass(bytes, bytes.size());
  };
  h.room = [weak = std::weak_ptr(task)] {
    if (TaskPtr t = weak.lock()) t->answers->on_room();
  };
  h.ended = [raw](const stream::End& end) {
    if (auto then = std::exchange(raw->on_program_end, nullptr))
      then(end.status ? raw->output.result(end.exit_code) : end.status);
  };
  task->restic->listen(std::move(h));
  std::string early = std::exchange(task->input, {});
  task->answers->pass(early, early.size());
}

}  // namespace kubus::kubelet
