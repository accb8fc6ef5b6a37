// A machine's pool. A subvolume is a directory with one file, and Pool knows what isn't synced.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {
class Subvolumes;
}

namespace kubus::sim {

class Cluster;
struct Machine;

// Returns the content of a volume or snapshot; "" if it has none.
std::string rows_in(const std::string& subvolume);

class Pool {
 public:
  // Writes fail unless it works. If it hangs, a probe waits for the repair.
  enum class Health : uint8_t { kWorks, kFails, kHangs };
  Status check_writable() const;

  // An application's commit. It is durable, but comparisons see it only after a sync.
  void commit(const std::string& subvolume, const std::string& rows);
  std::string synced_rows(const std::string& subvolume) const;
  // Until the next sync, lose_power() takes these back.
  void write_unsynced(const std::string& subvolume, const std::string& rows);
  void remove(const std::string& subvolume);

  void sync();
  void lose_power();

  Health health = Health::kWorks;
  uint64_t import_ms = 0;        // a bulk import adds up to this time to each stream of a round
  std::set<std::string> frozen;  // containers
  int losses = 0;                // of changes that weren't synced

 private:
  std::map<std::string, std::string> before_commits_, durable_;  // rows, by subvolume
};

// While Cluster::on_chance is set, changes can fail, and containers that aren't frozen write after
// each snapshot.
std::shared_ptr<kubelet::Subvolumes> make_subvolumes(Cluster& cluster, Machine& machine);

}  // namespace kubus::sim
