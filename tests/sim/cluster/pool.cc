#include "tests/sim/cluster/pool.h"

#include <filesystem>

#include "agents/kubelet/storage/snapshots/fake_subvolumes.h"
#include "tests/sim/cluster/volumes.h"

namespace kubus::sim {
namespace {

class SimSubvolumes : public kubelet::FakeSubvolumes {
 public:
  SimSubvolumes(Cluster& cluster, Pool& pool) : cluster_(cluster), pool_(pool) {
    fails = [this] { return !pool_.check_writable() || cluster_.strikes("errors of pools", 60); };
  }

  Status create_snapshot(const std::string& subvolume, const std::string& path) override {
    Status status = FakeSubvolumes::create_snapshot(subvolume, path);
    if (cluster_.on_chance && cluster_.on_containers) cluster_.on_containers();
    return status;
  }
  Status remove(const std::string& subvolume) override {
    if (Status s = pool_.check_writable(); !s) return s;
    pool_.remove(subvolume);
    return {};
  }
  Status sync(const std::string& pool) override {
    Status status = FakeSubvolumes::sync(pool);
    if (status) pool_.sync();
    return status;
  }
  bool has_changed(const std::string& subvolume, const std::string& snapshot) override {
    return !exists(snapshot) || pool_.synced_rows(subvolume) != rows_in(snapshot);
  }
  Result<std::string> digest(const std::string& snapshot) override {
    if (!exists(snapshot)) return Error(Code::kInternal, "the snapshot is missing");
    return std::to_string(std::hash<std::string>()(rows_in(snapshot)));
  }
  Status while_frozen(const std::set<std::string>& containers,
                      const std::function<Status()>& work) override {
    pool_.frozen = containers;
    Status status = work();
    pool_.frozen.clear();
    return status;
  }

 private:
  Cluster& cluster_;
  Pool& pool_;
};

}  // namespace

std::string rows_in(const std::string& subvolume) {
  return read_or_empty(subvolume + kDataFile);
}

Status Pool::check_writable() const {
  return health == Health::kWorks ? Status() : Error(Code::kInternal, "the disk has failed");
}

void Pool::commit(const std::string& subvolume, const std::string& rows) {
  if (!before_commits_.contains(subvolume)) before_commits_[subvolume] = rows_in(subvolume);
  (void)write_in_place(subvolume + kDataFile, rows);
}

std::string Pool::synced_rows(const std::string& subvolume) const {
  return before_commits_.contains(subvolume) ? before_commits_.at(subvolume) : rows_in(subvolume);
}

void Pool::write_unsynced(const std::string& subvolume, const std::string& rows) {
  durable_.try_emplace(subvolume, rows_in(subvolume));
  (void)write_in_place(subvolume + kDataFile, rows);
}

void Pool::remove(const std::string& subvolume) {
  if (!exists(subvolume)) return;
  durable_.try_emplace(subvolume, rows_in(subvolume));
  std::filesystem::remove_all(subvolume);
}

void Pool::sync() {
  before_commits_.clear();
  durable_.clear();
}

void Pool::lose_power() {
  for (const auto& [subvolume, rows] : durable_) {
    std::filesystem::create_directories(subvolume);
    (void)write_in_place(subvolume + kDataFile, rows);
    ++losses;
  }
  sync();
}

std::shared_ptr<kubelet::Subvolumes> make_subvolumes(Cluster& cluster, Machine& machine) {
  for (const char* folder : {"/pool/volumes", "/pool/snapshots"})
    std::filesystem::create_directories(machine.directory + folder);
  return std::make_shared<SimSubvolumes>(cluster, machine.pool);
}

}  // namespace kubus::sim
