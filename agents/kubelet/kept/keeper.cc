#include "agents/kubelet/kept/keeper.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/serialize.hpp>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <set>

#include "agents/kubelet/kept/kept_usage.h"
#include "agents/kubelet/logs/log_keeper.h"
#include "agents/kubelet/pods/units.h"
#include "bus/kit/background.h"
#include "bus/kit/reports.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kKeptLane = "kept";

Status copy_kept_log(std::ifstream& from, const std::string& to) {
  std::ofstream out(to, std::ios::binary);
  if (from.peek() != EOF) out << from.rdbuf();
  if (out.flush() && from.peek() == EOF) return {};
  Error error = errno_error("can't write " + to);
  ::unlink(to.c_str());
  return error;
}

KeptPod kept_pod_of(const Object& pod) {
  return {std::string(pod.ns()), std::string(pod.name()), kept::owners_of(pod),
          pod.revision().value()};
}

bool is_searched(const KeptPod& pod, const std::string& ns, const kept::LogQuery& query) {
  return pod.ns == ns && query.selects_pod_since(pod.revision) &&
         (query.owner.empty() || is_among(pod.owners, query.owner));
}

// By the kept path of each run, which names its Pod, its container and its start.
using RunsByPath = std::map<std::string, SearchedRun>;

// `files` null: the node keeps nothing.
void add_live_runs(const KeptFiles* files, const std::string& uid, const KeptPod& pod,
                   const LiveLogs& live, const kept::LogQuery& query, RunsByPath* runs) {
  if (!live.contains(uid)) return;
  for (const RunLog& log : live.at(uid)) {
    if (!query.selects_container(log.container)) continue;
    const std::string kept =
        files != nullptr ? files->path(uid, KeptName{true, log.container, log.start}.str()) : "";
    runs->try_emplace(files != nullptr ? kept : log.path,
                      SearchedRun{pod.name, log.container, log.start, INT64_MAX, {log.path, kept}});
  }
}

// The scan lists the files of runs that are there already.
void add_kept_runs(const KeptFiles& files, const std::string& uid, const kept::LogQuery& query,
                   RunsByPath* runs) {
  const KeptPod& pod = files.pods().at(uid);
  for (const auto& [name, file] : pod.files) {
    const KeptName parts = KeptName::of(name);
    if (!parts.is_log || !query.selects_container(parts.container)) continue;
    const std::string current = parts.str(), path = files.path(uid, current);
    SearchedRun& run =
        runs->try_emplace(path, SearchedRun{pod.name, parts.container, parts.start, 0, {"", path}})
            .first->second;
    if (!run.files.live.empty() || !name.starts_with(current)) continue;
    run.end_ns = std::max(run.end_ns, file.kept_at);
    // The current file has the first name, and the last lines.
    std::vector<std::string>& suffixes = run.files.suffixes;
    const bool has_current = !suffixes.empty() && suffixes.back().empty();
    suffixes.insert(suffixes.end() - (has_current ? 1 : 0), name.substr(current.size()));
  }
}

}  // namespace

Keeper::Keeper(bus::Ports ports, Edges edges, Identity identity, KeepLimits limits)
    : ports_(ports), edges_(edges), identity_(std::move(identity)), limits_(limits) {
  if (!identity_.on_disk()) return;
  std::string dir = identity_.state_dir + "/kept";
  files_ = std::make_shared<KeptFiles>(dir);
  requests_dir_ = identity_.state_dir + requests::kFolder;
  if (keeps_pods()) {
    std::error_code code;
    const bool had_pods = !std::filesystem::is_empty(identity_.pod_dir(""), code) && !code;
    run([had_pods, now = ports_.clock.wall_ns()](KeptFiles& files) {
      return files.load(now, had_pods);
    });
  } else if (exists(dir)) {
    kit::run_in_background(ports_, kKeptLane, [dir] {
      std::error_code code;
      std::filesystem::remove_all(dir, code);
      return code ? Error(Code::kInternal, "can't remove " + dir + ": " + code.message())
                  : Status();
    });
  }
  on_timeout();
}

void Keeper::run(Job job, Then then) {
  auto result = std::make_shared<std::pair<Status, uint64_t>>();
  ++jobs_;
  ports_.workers.run(
      kKeptLane,
      [result, files = files_, job = std::move(job)] {
        *result = {job(*files), files->bytes()};
      },
      lifetime_.bind([this, result, then = std::move(then)] {
        --jobs_;
        bytes_ = result->second;
        if (then) return then(result->first);
        if (!result->first) ports_.log.warn(result->first.error().message);
      }));
}

void Keeper::run_purged(Job job, Then then) {
  auto on_marks = lifetime_.bind(
      [this, job = std::move(job), then = std::move(then)](const Result<Object>& marks) {
        if (!marks && marks.error().code != Code::kNotFound) {
          if (then)
            then(Error(Code::kUnavailable, "can't check for purges: " + marks.error().message));
          return;
        }
        run(
            [job, dir = requests_dir_, marks = marks ? *marks : Object(),
             now = ports_.clock.wall_ns()](KeptFiles& files) {
              kept::Purges purges = kept::purges_in(marks);
              Status purged = files.purge(purges, now);
              if (purged) purged = requests::purge_files(dir, purges);
              return purged && job ? job(files) : purged;
            },
            then);
      });
  edges_.client.get(kept::purges_object(), std::move(on_marks));
}

// ---- keeping ----

void Keeper::add(const Object& pod) {
  if (!keeps_pods()) return;
  run([uid = std::string(pod.uid()), entry = kept_pod_of(pod)](KeptFiles& files) {
    return files.add_pod(uid, entry);
  });
}

void Keeper::keep_log(const std::string& uid, const RunLog& log) {
  if (!keeps_pods()) return;
  int64_t now = ports_.clock.wall_ns();
  // Later files get later times, so that the end of a log stays longest.
  for (const std::string& file : log_files_of(log.path)) keep_file(uid, log, file, now++);
  trim(limits_.bytes - requests_.figures);
}

void Keeper::keep_log_file(const std::string& uid, const RunLog& log, const std::string& file) {
  if (!keeps_pods()) return;
  keep_file(uid, log, file, ports_.clock.wall_ns());
  trim(limits_.bytes - requests_.figures);
}

void Keeper::keep_file(const std::string& uid, const RunLog& log, const std::string& file,
                       int64_t now) {
  constexpr uint64_t kMinCompressedBytes = 64 << 10;
  std::string name = KeptName{true, log.container, log.start}.str() + file.substr(log.path.size());
  std::shared_ptr<std::ifstream> to_copy;
  const std::string source = resolve_log(file);
  std::error_code code;
  if (::link(source.c_str(), files_->path(uid, name).c_str()) != 0) {
    if (errno == EEXIST || std::filesystem::is_symlink(source, code)) return;
    to_copy = std::make_shared<std::ifstream>(source, std::ios::binary);
  }
  uint64_t size = std::filesystem::file_size(source, code);
  // If logs come faster than they can be compressed, the queue must not fill the disk.
  if (code || size < kMinCompressedBytes || uncompressed_bytes_ > 2 * limits_.bytes) size = 0;
  uncompressed_bytes_ += size;
  run(
      [uid, name, to_copy, size, now](KeptFiles& files) {
        Status done;
        const bool is_known = files.pods().contains(uid);
        if (is_known && to_copy) done = copy_kept_log(*to_copy, files.path(uid, name));
        if (!done) files.add_lost_log(uid, now);
        if (is_known && done && size > 0) done = files.compress(uid, name);
        files.add_file(uid, name, now);
        return done;
      },
      [this, size](const Status& done) {
        uncompressed_bytes_ -= size;
        if (!done) ports_.log.warn(done.error().message);
      });
}

void Keeper::keep_pressure(const std::string& uid, const PodPressure& pressure) {
  run([uid, pressure, now = ports_.clock.wall_ns()](KeptFiles& files) {
    return record_pressure(files, uid, pressure, now);
  });
}

// All nodes measure just after the full minute, so that their values can be added. The first
// measurement after a start is only the base for the second, which follows soon.
void Keeper::on_timeout() {
  constexpr bus::Duration kMinute = std::chrono::minutes(1), kSoon = std::chrono::seconds(2),
                          kMargin = std::chrono::milliseconds(100);
  bus::Duration rest = kMinute - bus::Duration(ports_.clock.wall_ns()) % kMinute + kMargin;
  timer_ = ports_.clock.after(timer_ ? rest : kSoon, [this] { on_timeout(); });
  if (!keeps_pods() && !exists(requests_dir_)) return;
  run_purged({}, {});
  trim_requests();
  if (!keeps_pods()) return;
  measure();
  trim(limits_.bytes - requests_.figures);
  std::set<std::string> here;
  for (const auto& [name, pod] : edges_.pods.all()) here.emplace(pod.uid());
  run([here, dir = identity_.pod_dir(""), node = identity_.node](KeptFiles& files) {
    files.drop_empty(
        [&](const std::string& uid) { return here.contains(uid) || exists(dir + uid); });
    return files.add_pod(kKeptNode, {"", node, {kept::owner_name("Node", node)}});
  });
}

void Keeper::measure() {
  auto on_usage = lifetime_.bind([this](Result<std::vector<Usage>> containers) {
    if (!containers) return;
    if (on_measured_) on_measured_(*containers);
    UsageSample now = read_node_usage(ports_.clock.wall_ns());
    now.containers = *std::move(containers);
    if (last_) {
      last_->at = now.at - (ports_.clock.now() - measured_).count();  // the wall clock may jump
      run([before = *std::move(last_), now](KeptFiles& files) {
        return record_usage(files, before, now);
      });
      trim(limits_.bytes - requests_.figures);
    }
    last_ = std::move(now);
    measured_ = ports_.clock.now();
  });
  edges_.runtime.usage(identity_.labels(), std::move(on_usage));
}

void Keeper::trim(uint64_t max_bytes) {
  int64_t oldest = ports_.clock.wall_ns() - limits_.hours * 3600 * kSecond;
  run([oldest, max_bytes](KeptFiles& files) { return files.trim(oldest, max_bytes); });
}

void Keeper::trim_requests(std::optional<requests::Sizes> room) {
  auto left = std::make_shared<requests::Sizes>();
  run(
      [left, room, dir = requests_dir_, now = ports_.clock.wall_seconds(),
       limits = limits_](KeptFiles& files) {
        *left =
            requests::trim_files(dir, now, limits.hours * 3600,
                                 room.value_or(requests::room_within(limits.bytes, files.bytes())));
        left->figures = std::min(left->figures, limits.bytes);
        return Status();
      },
      [this, left](const Status&) { requests_ = *left; });
}

bool Keeper::give_way(bool before_eviction) {
  constexpr std::chrono::seconds kMaxWait{15}, kPause{60};
  constexpr uint64_t kSmallBytes = 16 << 20;
  const uint64_t least = before_eviction ? 0 : kSmallBytes;
  bus::Instant now = ports_.clock.now();
  const bool is_small = std::max({bytes_, requests_.figures, requests_.lines}) <= least;
  if (is_small && (jobs_ == 0 || !before_eviction)) {
    giving_way_.reset();
    return false;
  }
  if (!giving_way_ || now - *giving_way_ > kPause) giving_way_ = now;
  auto half = [&](uint64_t bytes) {
    return bytes > kSmallBytes ? std::max(bytes / 2, least) : least;
  };
  // Access logs go first.
  const bool has_lines = requests_.lines > least;
  trim_requests(requests::Sizes{has_lines ? requests_.figures : half(requests_.figures), least});
  if (!has_lines) trim(half(bytes_));
  // Neither a slow disk nor a steady flow of new logs may hold back evictions.
  return now - *giving_way_ < kMaxWait;
}

// ---- reading ----

void Keeper::find_logs(const std::string& uid, Runtime::Done<std::vector<RunLog>> done) {
  auto logs = std::make_shared<std::vector<RunLog>>();
  if (!keeps_pods()) return done(*logs);
  auto find = [uid, logs](KeptFiles& files) {
    if (!files.pods().contains(uid)) return Status();
    for (const auto& [name, file] : files.pods().at(uid).files) {
      KeptName parts = KeptName::of(name);
      if (parts.is_log)
        logs->push_back({parts.container, parts.start, files.path(uid, parts.str())});
    }
    return Status();
  };
  run_purged(find, [logs, done = std::move(done)](const Status& s) {
    s ? done(std::move(*logs)) : done(s.error());
  });
}

std::string Keeper::kept_path(const std::string& uid, const RunLog& log) const {
  return keeps_pods() ? files_->path(uid, KeptName{true, log.container, log.start}.str()) : "";
}

// `live` is older than the index, and a run leaves it only after it was kept. So none is missed.
void Keeper::find_runs(const std::string& ns, const kept::LogQuery& query, LiveLogs live,
                       Runtime::Done<Runs> done) {
  auto out = std::make_shared<Runs>(Runs{.limits = limits_});
  RunsByPath runs;
  for (const auto& [name, pod] : edges_.pods.all()) {
    if (const KeptPod entry = kept_pod_of(pod); is_searched(entry, ns, query))
      add_live_runs(keeps_pods() ? files_.get() : nullptr, std::string(pod.uid()), entry, live,
                    query, &runs);
  }
  auto finish = [out](RunsByPath all) {
    for (auto& [path, run] : all) out->all.push_back(std::move(run));
  };
  if (!keeps_pods()) {
    finish(std::move(runs));
    return done(std::move(*out));
  }
  auto add_kept = [out, ns, query, finish, live = std::move(live),
                   runs = std::move(runs)](KeptFiles& files) mutable {
    for (const auto& [uid, pod] : files.pods()) {
      if (!is_searched(pod, ns, query)) continue;
      add_live_runs(&files, uid, pod, live, query, &runs);
      add_kept_runs(files, uid, query, &runs);
    }
    finish(std::move(runs));
    out->dropped_until_ns = files.dropped().until(ns);
    return Status();
  };
  run_purged(add_kept, [out, done = std::move(done)](const Status& s) {
    s ? done(std::move(*out)) : done(s.error());
  });
}

void Keeper::read_usage(const std::string& ns, const kept::Query& query, int64_t since_ns,
                        Runtime::Done<std::string> done) {
  if (!keeps_pods()) return done(Error(Code::kNotFound, policy()));
  auto text = std::make_shared<std::string>();
  auto read = [ns, query, since_ns, text, why = policy()](KeptFiles& files) -> Status {
    auto found =
        since_ns > 0 ? usage_series(files, ns, query, since_ns) : usage_at(files, ns, query);
    if (!found) return Error(found.error().code, found.error().message + "; " + why);
    *text = as_text(kit::encode_answer(kit::Report::kUsage, *found, !query.as_table));
    return {};
  };
  run_purged(read, [text, done = std::move(done)](const Status& s) {
    s ? done(std::move(*text)) : done(s.error());
  });
}

void Keeper::read_requests(decltype(&requests::read_figures) read, requests::Inquiry inquiry,
                           Runtime::Done<std::string> done) {
  if (!files_) return done(std::string());
  auto text = std::make_shared<std::string>();
  run_purged(
      [read, text, dir = requests_dir_, inquiry = std::move(inquiry)](KeptFiles&) {
        *text = read(dir, inquiry);
        return Status();
      },
      [text, done = std::move(done)](const Status& s) {
        s ? done(std::move(*text)) : done(s.error());
      });
}

std::string Keeper::policy() const {
  if (keeps_pods())
    return fmt::format(
        "the node keeps up to {} h and {} MiB of logs and usage, unless its disk runs short",
        limits_.hours, limits_.bytes >> 20);
  return "the node keeps no past logs or usage; turn that on there with `kubus up --restart "
         "--keep-log-hours 168`";
}

}  // namespace kubus::kubelet
