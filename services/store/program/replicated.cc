#include "services/store/program/replicated.h"

#include <fcntl.h>
#include <openssl/rand.h>

#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "bus/host/host_thread.h"
#include "bus/host/work_loop.h"
#include "bus/metrics/metrics.h"
#include "bus/metrics/scrape.h"
#include "services/common/host/os/files.h"
#include "services/store/engine/lmdb.h"
#include "services/store/journal/segment.h"
#include "services/store/member/member.h"
#include "services/store/program/monitoring.h"
#include "services/store/replication/founding.h"
#include "services/store/state/journaled.h"
#include "services/store/state/jumps.h"

namespace kubus::store {
namespace {

namespace fs = std::filesystem;

// For the tables, a copy of them, two lists and costly rules; for the log and its files.
constexpr int kStoreWorkers = 4 + SideWork::kThreads, kReplicaWorkers = 2;

Result<std::unique_ptr<RaftLog>> open_log(const std::string& directory) {
  auto disk = open_disk(directory);
  return disk ? RaftLog::open(*std::move(disk)) : disk.error();
}

Status remove_tree(const std::string& path) {
  std::error_code code;
  fs::remove_all(path, code);
  return code ? Error(Code::kUnavailable, "removing " + path + ": " + code.message()) : Status();
}

Status rename_durably(const std::string& from, const std::string& to, unsigned flags) {
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), flags) != 0)
    return Error(Code::kUnavailable, "renaming " + from + ": " + std::strerror(errno));
  return sync_directory(fs::path(to).parent_path());
}

// Tables may be newer than their log, so a crash between the two steps does no harm.
Status adopt_copy(const std::string& directory, const LogBase& base) {
  auto log = open_log(directory + "/log");
  if (!log) return log.error();
  if ((*log)->covers(base.index, base.term)) return {};
  std::string copy = directory + "/tables.copy";
  Status s = sync_file(copy + "/data.mdb");
  if (s) s = sync_directory(copy);
  if (s) s = rename_durably(copy, directory + "/tables", RENAME_EXCHANGE);
  return s ? begin_after_copy(**log, base) : s;
}

// All members have the same subject for metrics, and the first answer counts: it must be the
// leader's if there is one.
std::unique_ptr<bus::Subscription> serve_metrics(bus::Ports ports, const StoreOptions& options,
                                                 Member& member) {
  bus::Subjects subjects(options.cluster);
  auto answer = [ports, subjects, &member](const bus::Message& request) {
    MemberStats stats = member.stats();
    if (!subjects.reply_belongs_to(request.reply, "gateway") || stats.leads != stats.has_leader)
      return;
    update_metrics(member.store(), ports.kinds);
    update_metrics(stats);
    ports.bus.publish(bus::Subject::received(request.reply),
                      metrics::scrape_answer(request.payload.view()));
  };
  return ports.bus.subscribe(bus::Pattern::given(metrics::subject_of(subjects, "store").str()),
                             answer);
}

// Returns the base of a copy that is complete; nullopt: it ended on a signal.
Result<std::optional<LogBase>> serve(bus::HostOptions host_options, const ProgramOptions& options,
                                     const std::string& name) {
  std::string copy = options.state_directory + "/tables.copy";
  if (Status s = remove_tree(copy); !s) return s.error();
  auto log = open_log(options.state_directory + "/log");
  if (!log) return log.error();
  std::string tables = options.state_directory + "/tables";
  if ((*log)->base().index > 0 && !fs::exists(tables + "/data.mdb"))
    return Error(Code::kInvalid, tables + " is missing; replace this member");
  auto engine = open_lmdb({.directory = tables, .map_size = options.map_bytes, .reserve = true});
  if (!engine) return engine.error();
  bool serves_metrics = std::exchange(host_options.serves_metrics, false);
  host_options.workers = kStoreWorkers;
  bus::Host host(host_options);
  host_options.workers = kReplicaWorkers;
  bus::Host replica_host(host_options);
  Result<std::optional<LogBase>> outcome = std::optional<LogBase>();
  MemberPorts ports{host.ports(), replica_host.ports(), std::bind_front(&bus::Host::post, &host),
                    std::bind_front(&bus::Host::post, &replica_host)};
  ports.open_copy = [&]() -> Result<std::unique_ptr<Engine>> {
    if (Status s = remove_tree(copy); !s) return s.error();
    return open_lmdb({.directory = copy, .map_size = options.map_bytes, .bulk = true});
  };
  if (!options.api_down_file.empty())
    ports.api_is_down = [&] { return ::access(options.api_down_file.c_str(), F_OK) == 0; };
  ports.ended = [&](const Result<LogBase>& why) {
    outcome = why ? decltype(outcome)(*why) : why.error();
    host.stop();
  };
  auto member =
      Member::open(ports, options.store, {.name = name}, *std::move(engine), *std::move(log));
  if (!member) return member.error();
  auto scrapes = serves_metrics ? serve_metrics(host.ports(), options.store, **member) : nullptr;
  bool terminated = false;
  host.on_terminate([&] {
    if (!std::exchange(terminated, true)) (*member)->close([&] { host.stop(); });
  });
  bus::HostThread replica_thread(replica_host);
  host.run();
  return terminated ? std::optional<LogBase>() : outcome;
}

// The journal's lock excludes other stores, also in a member's directory.
Result<std::unique_ptr<Journal>> lock_directory(const std::string& directory, bus::WorkLoop& loop) {
  return open_segments({.directory = directory + "/journal"}, loop.workers());
}

Status remove_journal(const std::string& directory) {
  std::error_code code;
  for (const auto& item : fs::directory_iterator(directory + "/journal", code)) {
    if (item.path().filename() == "lock") continue;
    if (Status s = remove_tree(item.path()); !s) return s;
  }
  return sync_directory(directory + "/journal");
}

}  // namespace

int64_t offline_time_ns() {
  return std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
}

bool is_replicated(const std::string& directory) {
  return fs::exists(directory + "/log");
}

Status run_member(const bus::HostOptions& host, const ProgramOptions& options,
                  const std::string& name) {
  const std::string& directory = options.state_directory;
  bus::WorkLoop unused(0);
  auto lock = lock_directory(directory, unused);
  if (!lock) return lock.error();
  if (!is_replicated(directory) && fs::exists(directory + "/tables")) {
    return Error(Code::kConflict, directory +
                                      " has a state without a replicated log; --found makes "
                                      "it the first member of a store");
  }
  while (true) {
    auto copied = serve(host, options, name);
    if (!copied) return copied.error();
    if (!*copied) return {};
    if (Status s = adopt_copy(directory, **copied); !s) return s;
  }
}

Status found_member(const std::string& directory, uint64_t map_bytes, const std::string& name) {
  if (!fs::exists(directory + "/tables/data.mdb"))
    return Error(Code::kUnavailable, directory + " has no state");
  bus::WorkLoop unused(0);
  auto journal = lock_directory(directory, unused);
  if (!journal) return journal.error();
  bool converts = !is_replicated(directory);
  std::string log_directory = directory + (converts ? "/log.new" : "/log");
  auto engine = open_lmdb({.directory = directory + "/tables", .map_size = map_bytes});
  if (!engine) return engine.error();
  // The lost members may have committed changes that this one lacks.
  if (Status s = converts ? Status() : request_jump(**engine, offline_time_ns()); !s) return s;
  if (converts) {
    Status s = drain_journal(**journal, **engine);
    if (s) s = remove_journal(directory);
    if (s) s = remove_tree(log_directory);
    if (!s) return s;
  }
  uint64_t id = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&id), sizeof id) != 1)
    return Error(Code::kInternal, "no random numbers for the member's id");
  auto log = open_log(log_directory);
  if (!log) return log.error();
  if (Status s = found_store(**log, name, id | 1, ::time(nullptr)); !s) return s;
  return converts ? rename_durably(log_directory, directory + "/log", 0) : Status();
}

}  // namespace kubus::store
