#include "agents/kubelet/reclaim/pool_watch.h"

#include <fmt/format.h>
#include <unistd.h>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "agents/kubelet/volumes/quota.h"
#include "bus/full_second.h"
#include "bus/ports/lanes.h"
#include "services/common/host/node/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/nodes/conditions.h"

namespace kubus::kubelet {
namespace {

// The warning comes before snapshots are pruned, and the pruning alone doesn't end it.
constexpr int64_t kPoolWarningPercent = storage::kTightPercent - 5,
                  kPoolCalmPercent = storage::kTightPercent - 10;

// Returns the space that the snapshots of volumes take which are gone, and so have no share any
// more. Snapshots have extents in common, so those of a volume count up to its former share.
int64_t bytes_without_share(const std::string& pool, const std::set<std::string>& volumes) {
  std::map<std::string, int64_t> by_volume;
  std::error_code code;
  for (std::filesystem::recursive_directory_iterator at(pool + "/snapshots", code), end;
       !code && at != end; at.increment(code)) {
    if (at.depth() == 0) continue;
    at.disable_recursion_pending();
    const std::string name = at->path().filename();
    if (volumes.contains(name) || exists(pool + "/volumes/" + name)) continue;
    // With rounds, the node has the share of a standby, or is about to get it after a switch.
    std::error_code absent;
    if (!std::filesystem::is_empty(pool + "/standby/" + name, absent) && !absent) continue;
    const auto quota = btrfs::quota_of(at->path());  // a snapshot inherits it
    if (!quota) continue;
    const int64_t share = quota->total / storage::kQuotaFactor * storage::kShareFactor;
    int64_t& bytes = by_volume[name];
    bytes = std::max(bytes, std::min(bytes + quota->total - quota->available, share));
  }
  int64_t mib = 0;
  for (const auto& [name, bytes] : by_volume) mib += bytes >> 20;
  return mib << 20;
}

PoolReport maintain_pool(const std::string& state_dir, const std::set<std::string>& volumes,
                         bool has_warned) {
  const std::string pool = agents::pool_mount_point(state_dir);
  Status s = agents::mount_pool(state_dir);
  // btrfs becomes read-only after an error of its disk.
  if (s && ::access(pool.c_str(), W_OK) != 0) s = errno_error("cannot write to " + pool);
  if (s) s = btrfs::enforce_quotas(pool);
  Result<btrfs::Space> space = s ? btrfs::space_of(pool) : s.error();
  if (!space) return {0, nodes::kPoolUnusable, space.error().message};
  const int64_t bytes = std::max<int64_t>(space->total - bytes_without_share(pool, volumes), 1);
  const int64_t percent = has_warned ? kPoolCalmPercent : kPoolWarningPercent;
  if (space->total - space->available < space->total / 100 * percent) return {bytes};
  return {bytes, nodes::kPoolNearlyFull,
          fmt::format("{}{} %", nodes::kPoolUsedTo, kPoolWarningPercent)};
}

}  // namespace

PoolWatch::PoolWatch(bus::Ports ports, Edges edges, std::string state_dir)
    : ports_(ports), edges_(std::move(edges)), state_dir_(std::move(state_dir)) {
  check();
}

void PoolWatch::check() {
  if (!agents::has_pool(state_dir_)) return on_report({});
  std::set<std::string> volumes;
  for (const auto& [name, one] : measured_) volumes.insert(name);
  auto report = std::make_shared<PoolReport>();
  ports_.workers.run(
      bus::hanging_lane("state of the pool"),
      [report, volumes, state_dir = state_dir_, warned = has_warned_] {
        *report = maintain_pool(state_dir, volumes, warned);
      },
      lifetime_.bind([this, report] { on_report(*report); }));
}

void PoolWatch::on_report(const PoolReport& report) {
  constexpr std::chrono::seconds kCheckPoolEvery{3};
  timer_ =
      ports_.clock.after(bus::to_full_second(ports_.clock, kCheckPoolEvery), [this] { check(); });
  edges_.node.set_pool(report);
  has_warned_ = report.reason == nodes::kPoolNearlyFull;
  const bool was_usable = std::exchange(usable_, report.bytes > 0);
  if (usable_ && !was_usable) edges_.on_usable();
  if (usable_ && !measuring_) measure_volumes();
}

void PoolWatch::measure_volumes() {
  auto all = std::make_shared<std::map<std::string, Measured>>();
  for (const auto& [key, volume] : edges_.volumes.informer().all()) {
    if (!storage::is_pooled(volume)) continue;
    Measured& one = (*all)[key.second] = measured_[key.second];
    one.directory = own_directory(state_dir_, volume);
    one.capacity = storage::capacity_of(volume).units();
  }
  measuring_ = true;
  ports_.workers.run(
      bus::hanging_lane("volumes of the pool"),
      [all, now = ports_.clock.now()] {
        for (auto& [name, one] : *all) one.update(now);
      },
      lifetime_.bind([this, all] {
        measuring_ = false;
        measured_ = std::move(*all);
        for (const auto& [name, one] : measured_) {
          const storage::Risk* risk = storage::risk_of(one.use, one.capacity);
          edges_.volumes.set_risk(name, risk ? risk->reason : "");
        }
      }));
}

// Counting visits each file. So it waits until the extents exceed the capacity, and is repeated
// only after some time or a clear change.
void PoolWatch::Measured::update(bus::Instant now) {
  constexpr std::chrono::minutes kCountEvery{5};
  // An expansion may have come while the pool was full or missing.
  if (auto quota = btrfs::quota_of(directory); quota && quota->total != pool_quota(capacity))
    limit_size(directory, capacity);
  auto extents = btrfs::referenced_bytes(directory);
  use.extent_bytes = extents ? *extents : 0;
  Status flat = btrfs::check_not_nested(directory);
  use.has_subvolume = !flat && flat.error().code == Code::kInvalid;
  if (use.extent_bytes <= capacity) {
    use.file_bytes = counted_extent_bytes = 0;
  } else if (std::abs(use.extent_bytes - counted_extent_bytes) > capacity / 20 ||
             now - counted_at >= kCountEvery) {
    use.file_bytes = size_below(directory).bytes;
    counted_at = now;
    counted_extent_bytes = use.extent_bytes;
  }
}

}  // namespace kubus::kubelet
