#include "tests/sim/cluster/members.h"

#include <algorithm>

#include "bus/member_subjects.h"
#include "schemas/lib/base/check.h"
#include "services/store/replication/founding.h"
#include "services/store/state/encoding.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {
namespace {

store::MemberPorts::Post post_to(bus::Ports ports) {
  return [&workers = ports.workers](std::function<void()> f) {
    workers.run(
        "post", [] {}, std::move(f));
  };
}

uint64_t writes_of(const store::Snapshot& tables) {
  auto value = tables.get(store::Keyspace::kMeta, as_bytes(store::kMetaWrites));
  return value ? store::decode_revision(*value) : 0;
}

// Returns the first keyspace in which they differ.
std::optional<size_t> compare(const store::Snapshot& one, const store::Snapshot& other) {
  for (size_t space = 0; space < store::kKeyspaces; ++space) {
    auto a = one.cursor(static_cast<store::Keyspace>(space));
    auto b = other.cursor(static_cast<store::Keyspace>(space));
    a->lower_bound({});
    b->lower_bound({});
    for (; a->valid() && b->valid(); a->next(), b->next()) {
      if (as_text(a->key()) != as_text(b->key()) || as_text(a->value()) != as_text(b->value()))
        return space;
    }
    if (a->valid() || b->valid()) return space;
  }
  return std::nullopt;
}

}  // namespace

struct Members::Running {
  Running(bus::sim::World& w, MemberMachine& m) : world(w), machine(m) {
    machine.replica_host = &world.add_host(machine.name + "-raft");
  }
  ~Running() {
    machine.replica_host->set_connected(false);
    member.reset();
    world.remove_host(*machine.replica_host);
    machine.replica_host = nullptr;
    machine.member = nullptr;
    machine.ending.reset();
  }
  Running(const Running&) = delete;

  bus::sim::World& world;
  MemberMachine& machine;
  std::unique_ptr<store::Member> member;
};

Members::Members(Cluster& cluster, int count) : cluster_(cluster) {
  // So small that logs are trimmed and read from disk, and members need copies.
  limits_ = {.segment_bytes = size_t{8} << (10 + cluster.world.random().below(5)),
             .kept_segments = 2,
             .cached_bytes = 8 << 10,
             .zeroed_bytes = 4 << 10};
  for (int i = 0; i < count; ++i) machines_.emplace_back().name = "store-" + std::to_string(i);
  KUBUS_CHECK(found(machines_.front()).ok());
  bus::Subjects subjects(cluster.client_options("admin").cluster);
  subscription_ = ports().bus.subscribe(bus::member_statuses(subjects), [this](bus::Message m) {
    if (auto status = store::decode_member_status(m.payload))
      statuses_.note(*std::move(status), ports().clock.now());
  });
}

bus::Ports Members::ports() {
  return cluster_.outside("members").ports();
}

std::unique_ptr<store::RaftLog> Members::open_log(MemberMachine& machine) {
  machine.log->restore_power();
  auto log = store::RaftLog::open(machine.log, limits_);
  if (!log) std::fprintf(stderr, "%s: %s\n", machine.name.c_str(), log.error().message.c_str());
  KUBUS_CHECK(log.ok());
  return *std::move(log);
}

std::shared_ptr<void> Members::run(MemberMachine& machine, bus::Ports store_ports) {
  constexpr size_t kEntryBytes = 2048;  // many records take several entries
  if (int mib = cluster_.spec().disk_mib; mib > 0 && &machine == &machines_.back())
    machine.tables->disk_bytes = static_cast<uint64_t>(mib) << 20;
  auto running = std::make_shared<Running>(cluster_.world, machine);
  bus::Ports replica_ports = machine.replica_host->ports();
  store::MemberPorts member_ports{store_ports, replica_ports, post_to(store_ports),
                                  post_to(replica_ports)};
  member_ports.open_copy = [&machine] {
    return store::open_memory(machine.copy = std::make_shared<store::MemoryTables>());
  };
  member_ports.ended = [this, &machine](const Result<store::LogBase>& why) {
    machine.ending = ports().clock.after({}, [this, &machine, why] { on_ended(machine, why); });
  };
  auto member = store::Member::open(member_ports, cluster_.store_options(),
                                    {.name = machine.name, .entry_bytes = kEntryBytes},
                                    store::open_memory(machine.tables), open_log(machine));
  if (!member) {
    store_ports.log.error(machine.failure = member.error().message);
    return nullptr;
  }
  running->member = *std::move(member);
  machine.member = running->member.get();
  return running;
}

void Members::restart_later(MemberMachine& machine) {
  Process& process = cluster_.process(machine.name);
  machine.ending = ports().clock.after(std::chrono::seconds(1), [&process] { process.start(); });
}

void Members::on_ended(MemberMachine& machine, const Result<store::LogBase>& why) {
  auto keep = std::move(machine.ending);
  Process& process = cluster_.process(machine.name);
  process.kill();
  if (!why) {
    machine.failure = why.error().message;
    return restart_later(machine);
  }
  if (auto log = open_log(machine); !log->covers(why->index, why->term)) {
    machine.tables = machine.copy;
    ++machine.copies;
    bool crashes_between = ports().random.below(10) == 0;
    KUBUS_CHECK(crashes_between || store::begin_after_copy(*log, *why).ok());
  }
  process.start();
}

MemberMachine* Members::find(const std::string& name) {
  auto at = std::ranges::find(machines_, name, &MemberMachine::name);
  return at == machines_.end() ? nullptr : &*at;
}

MemberMachine* Members::leader() {
  MemberMachine* out = nullptr;
  for (MemberMachine& machine : machines_) {
    if (machine.member != nullptr && machine.member->stats().leads) out = &machine;
  }
  return out;
}

void Members::close(MemberMachine& machine) {
  machine.member->close([this, &machine] {
    machine.ending = ports().clock.after({}, [this, &machine] {
      auto keep = std::move(machine.ending);
      cluster_.process(machine.name).kill();
      restart_later(machine);
    });
  });
}

void Members::wipe(MemberMachine& machine) {
  cluster_.process(machine.name).kill();
  if (auto log = store::RaftLog::open(machine.log, limits_)) wiped_.insert((*log)->identity().id);
  machine.tables = std::make_shared<store::MemoryTables>();
  machine.log = std::make_shared<store::testing::MemoryDisk>();
  machine.failure.clear();
  machine.to_be_removed = false;
  if (machine.on_wiped) machine.on_wiped();
}

Status Members::found(MemberMachine& machine) {
  return store::found_store(*open_log(machine), machine.name, ports().random.next() | 1,
                            ports().clock.wall_seconds());
}

void Members::remove(MemberMachine& machine) {
  machine.to_be_removed = true;
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateMemberCommandDirect(b, machine.name.c_str()));
  ports().bus.publish(bus::member_command(bus::Subjects(cluster_.client_options("admin").cluster)),
                      {b.GetBufferPointer(), b.GetSize()});
}

bool Members::complete() const {
  auto all = statuses_.recent(cluster_.outside("members").ports().clock.now());
  auto runs = [](const MemberMachine& m) { return m.member != nullptr; };
  auto fits = [&](const store::MemberStatus* s) {
    if (wiped_.contains(s->id)) return false;  // its successor's first status may be delayed
    return (s->role == wire::MemberRole::Follower || s->role == wire::MemberRole::Leader) &&
           s->leader == all.front()->leader && !s->leader.empty() && s->members_settled &&
           std::ranges::count(s->members, true, &store::ListedMember::votes) == std::ssize(all);
  };
  return std::ranges::all_of(machines_, runs) && all.size() == machines_.size() &&
         std::ranges::all_of(all, fits);
}

std::string Members::divergence() const {
  std::map<uint64_t, std::pair<std::string, std::shared_ptr<const store::Snapshot>>> by_writes;
  for (const MemberMachine& machine : machines_) {
    auto tables = *store::open_memory(machine.tables)->snapshot();
    uint64_t writes = writes_of(*tables);
    auto [other, first] = by_writes.try_emplace(writes, machine.name, tables);
    auto space = first || writes == 0 ? std::nullopt : compare(*tables, *other->second.second);
    if (!space) continue;
    return machine.name + " and " + other->second.first + " differ in keyspace " +
           std::to_string(*space) + " after write " + std::to_string(writes);
  }
  return "";
}

}  // namespace kubus::sim
