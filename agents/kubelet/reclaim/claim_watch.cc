#include "agents/kubelet/reclaim/claim_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/ports/lanes.h"
#include "schemas/lib/object_meta.h"
#include "services/common/host/node/disk_limits.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

// A disk is nearly full from five steps above the level of evictions on. A confined namespace may
// take two of them, and its claims are measured at each step.
constexpr int64_t kStepsOfReserve = 5, kStepsOfNamespace = 2;

// A hundredth of a small disk. Some file systems have no limit of inodes.
FileUse step_of_disk(const VolumeDisk& disk) {
  const int64_t parts = 100 * kStepsOfReserve / agents::eviction_percent(disk.bytes.total);
  return {disk.bytes.total / parts, disk.inodes.total / parts};
}

bool exceeds_steps(const FileUse& amount, int64_t steps, const VolumeDisk& disk) {
  const FileUse step = step_of_disk(disk);
  return amount.bytes > steps * step.bytes ||
         (step.inodes > 0 && amount.inodes > steps * step.inodes);
}

}  // namespace

void ClaimWatch::check(const std::vector<VolumeDisk>& disks) {
  std::erase_if(disks_, [&](const auto& entry) {
    return std::ranges::count(disks, entry.first, &VolumeDisk::mount_point) == 0;
  });
  for (const VolumeDisk& disk : disks) {
    Disk& state = disks_[disk.mount_point];
    update_claims(disk, &state);
    judge(disk, &state);
    measure(disk, &state);
  }
  has_checked_ = true;
}

// Only a claim that is new since the last survey is known to have been empty.
void ClaimWatch::update_claims(const VolumeDisk& disk, Disk* state) const {
  std::map<std::string, Claim> claims;
  for (const VolumeDirectory& directory : disk.volumes) {
    const auto known = state->claims.find(directory.name);
    Claim& claim = claims[directory.name];
    if (known != state->claims.end()) {
      claim = known->second;
    } else if (has_checked_ && directory.deletable) {
      claim.before.emplace();
    }
    const Object volume = edges_.find_volume(directory.name);
    const bool counts =
        volume && storage::phase_of(volume) == "Bound" && !storage::is_pooled(volume);
    const std::string key = counts ? storage::claim_key_of(volume) : "";
    claim.ns = key.substr(0, key.find('/'));
    claim.name = key.substr(key.find('/') + 1);
    if (counts && !edges_.is_confined(claim.ns)) claim.before.reset();
  }
  state->claims = std::move(claims);
  state->is_node_disk = disk.is_node_disk;
}

bool ClaimWatch::is_nearly_full(const VolumeDisk& disk) const {
  const FileUse step = step_of_disk(disk);
  int64_t evictions = kStepsOfReserve * step.bytes;
  for (const Threshold& one : thresholds_) {
    if (disk.is_node_disk && (one.signal == Signal::kNodeDisk || one.signal == Signal::kImageDisk))
      evictions = std::max(evictions, one.of(disk.bytes.total));
  }
  return disk.bytes.available < evictions + kStepsOfReserve * step.bytes ||
         disk.inodes.available < 2 * kStepsOfReserve * step.inodes;
}

// It visits each file, so it is repeated only after a clear change.
void ClaimWatch::measure(const VolumeDisk& disk, Disk* state) {
  const FileUse& last = state->free_when_measured;
  bool is_due = exceeds_steps(
      {std::abs(disk.bytes.available - last.bytes), std::abs(disk.inodes.available - last.inodes)},
      1, disk);
  std::vector<VolumeDirectory> confined;
  for (const VolumeDirectory& directory : disk.volumes) {
    const Claim& claim = state->claims.at(directory.name);
    if (!edges_.is_confined(claim.ns)) continue;
    confined.push_back(directory);
    is_due |= !claim.before;
  }
  if (confined.empty() || !is_due || std::exchange(state->is_measuring, true)) return;
  state->free_when_measured = {disk.bytes.available, disk.inodes.available};
  auto uses = std::make_shared<std::map<std::string, FileUse>>();
  auto job = [uses, confined, gauges = edges_.gauges] {
    for (const VolumeDirectory& one : confined) (*uses)[one.name] = gauges->files_below(one.path);
  };
  auto on_done = [this, uses, disk] {
    Disk& now = disks_[disk.mount_point];
    now.is_measuring = false;
    for (auto& [name, claim] : now.claims) {
      const auto use = uses->find(name);
      if (use == uses->end()) continue;
      claim.has_grown =
          use->second.bytes > claim.use.bytes || use->second.inodes > claim.use.inodes;
      claim.use = use->second;
      if (!claim.before || !is_nearly_full(disk)) claim.before = claim.use;
    }
    judge(disk, &now);
  };
  ports_.workers.run(bus::hanging_lane("sizes of confined claims"), job, lifetime_.bind(on_done));
}

void ClaimWatch::judge(const VolumeDisk& disk, Disk* state) {
  const bool is_short = is_nearly_full(disk);
  const std::vector<Object> pods = is_short ? edges_.pods() : std::vector<Object>();
  std::map<std::string, FileUse> growth;  // of all namespaces that need the disk
  for (const Object& pod : pods) {
    if (disk.is_node_disk) growth.try_emplace(std::string(pod.ns()));
  }
  for (const auto& [name, claim] : state->claims) {
    if (claim.ns.empty()) continue;
    FileUse& sum = growth[claim.ns];
    sum.bytes += claim.use.bytes - claim.before.value_or(claim.use).bytes;
    sum.inodes += claim.use.inodes - claim.before.value_or(claim.use).inodes;
  }
  for (auto& [name, claim] : state->claims) {
    const FileUse before = claim.before.value_or(claim.use);
    claim.is_held = is_short && growth.size() > 1 && !claim.ns.empty() &&
                    (claim.use.bytes > before.bytes || claim.use.inodes > before.inodes) &&
                    exceeds_steps(growth.at(claim.ns), kStepsOfNamespace, disk);
    if (!claim.is_held) continue;
    const bool has_grown = std::exchange(claim.has_grown, false);
    for (const Object& pod : pods) {
      if (mounts(pod, claim) && (has_grown || controller_reference(pod) != nullptr))
        edges_.stop(pod, why_held(claim));
    }
  }
}

bool ClaimWatch::mounts(const Object& pod, const Claim& claim) {
  return pod.ns() == claim.ns &&
         std::ranges::count(storage::claims_of(pod), claim.name, &storage::PodClaim::name) > 0;
}

std::string ClaimWatch::why_held(const Claim& claim) {
  return fmt::format(
      "pvc/{} of this confined namespace is filling a disk that other namespaces need; delete the "
      "claim, or some of its files from a Pod without a controller. {}",
      claim.name, confinement::how_to_lift(claim.ns, confinement::Rule::kResources));
}

Status ClaimWatch::check_start(const Object& pod) const {
  if (controller_reference(pod) == nullptr) return {};
  for (const auto& [mount_point, disk] : disks_) {
    for (const auto& [name, claim] : disk.claims) {
      if (claim.is_held && mounts(pod, claim)) return Error(Code::kUnavailable, why_held(claim));
    }
  }
  return {};
}

bool ClaimWatch::is_measuring() const {
  return std::ranges::any_of(disks_, [](const auto& entry) { return entry.second.is_measuring; });
}

bool ClaimWatch::holds_node_disk() const {
  return std::ranges::any_of(disks_, [](const auto& entry) {
    return entry.second.is_node_disk &&
           std::ranges::any_of(entry.second.claims, [](const auto& c) { return c.second.is_held; });
  });
}

}  // namespace kubus::kubelet
