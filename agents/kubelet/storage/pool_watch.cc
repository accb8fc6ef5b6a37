#include "agents/kubelet/storage/pool_watch.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "bus/full_second.h"
#include "bus/ports/lanes.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/nodes/conditions.h"

namespace kubus::kubelet {
namespace {

// Returns the space that the snapshots of volumes take which are gone, and so have no share any
// more. Snapshots have extents in common, so those of a volume count up to its former share.
int64_t bytes_without_share(const pool::PoolLayout& pool, const std::set<std::string>& volumes) {
  std::map<std::string, int64_t> by_volume;
  const auto listed = list_subvolumes(pool, PoolArea::kSnapshots);
  if (!listed) return 0;
  for (const Subvolume& one : *listed) {
    const std::string& name = one.volume;
    if (volumes.contains(name) || exists(pool.volume(name))) continue;
    // With rounds, the node has the share of a standby, or is about to get it after a switch.
    std::error_code absent;
    if (!std::filesystem::is_empty(pool.rounds_of(name), absent) && !absent) continue;
    const auto quota = btrfs::quota_of(one.path);  // a snapshot inherits it
    if (!quota) continue;
    const int64_t share = quota->total / storage::kQuotaFactor * storage::kShareFactor;
    int64_t& bytes = by_volume[name];
    bytes = std::max(bytes, std::min(bytes + quota->total - quota->available, share));
  }
  int64_t mib = 0;
  for (const auto& [name, bytes] : by_volume) mib += bytes >> 20;
  return mib << 20;
}

PoolReport maintain_pool(const std::string& state_dir, const std::set<std::string>& volumes) {
  const pool::PoolLayout pool(state_dir);
  Status s = pool::mount_pool(state_dir);
  // btrfs becomes read-only after an error of its disk.
  if (s && ::access(pool.root().c_str(), W_OK) != 0)
    s = errno_error("cannot write to " + pool.root());
  if (s) s = btrfs::enforce_quotas(pool.root());
  Result<btrfs::Space> space = s ? btrfs::space_of(pool.root()) : s.error();
  if (!space) return {0, nodes::kPoolUnusable, space.error().message};
  if (exists(pool.limits_mark())) return {.bytes = space->total, .sizes_are_limits = true};
  return {std::max<int64_t>(space->total - bytes_without_share(pool, volumes), 1)};
}

}  // namespace

PoolWatch::PoolWatch(bus::Ports ports, Edges edges, std::string state_dir)
    : ports_(ports), edges_(std::move(edges)), state_dir_(std::move(state_dir)) {
  check();
}

void PoolWatch::check() {
  if (!pool::has_pool(state_dir_)) return on_report({});
  std::set<std::string> volumes;
  for (const auto& [name, one] : measured_) volumes.insert(name);
  auto report = std::make_shared<PoolReport>();
  auto chunks = std::make_shared<btrfs::Chunks>();
  ports_.workers.run(
      bus::hanging_lane("state of the pool"),
      [report, chunks, volumes, state_dir = state_dir_] {
        *report = maintain_pool(state_dir, volumes);
        if (report->bytes == 0) return;
        if (const auto found = btrfs::chunks_of(pool::pool_mount_point(state_dir)))
          *chunks = *found;
      },
      lifetime_.bind([this, report, chunks] {
        chunks_ = *chunks;
        on_report(*report);
      }));
}

void PoolWatch::on_report(PoolReport report) {
  constexpr std::chrono::seconds kCheckPoolEvery{3};
  // A report before the first survey would end a Problem that goes on.
  constexpr std::chrono::milliseconds kAwaitSurvey{200};
  if (report.bytes > 0 && edges_.snapshots != nullptr && !edges_.snapshots->has_surveyed() &&
      ports_.clock.now() < await_survey_until_) {
    timer_ = ports_.clock.after(kAwaitSurvey, [this] { check(); });
    if (!std::exchange(usable_, true)) edges_.on_usable();
    return;
  }
  await_survey_until_ = {};
  timer_ =
      ports_.clock.after(bus::to_full_second(ports_.clock, kCheckPoolEvery), [this] { check(); });
  if (report.bytes > 0 && edges_.snapshots != nullptr) {
    add_shortage(&report);
    drop_kept_surplus(report.bytes);
  }
  edges_.node.set_pool(report);
  const bool was_usable = std::exchange(usable_, report.bytes > 0);
  if (usable_ && !was_usable) edges_.on_usable();
  if (usable_ && !measuring_) measure_volumes();
  if (usable_ && !compacting_ && ports_.clock.now() >= compact_at_) compact();
}

void PoolWatch::add_shortage(PoolReport* report) const {
  const SnapshotKeeper& snapshots = *edges_.snapshots;
  if (snapshots.shortage() == PoolShortage::kNone) return;
  report->reason = nodes::kPoolNearlyFull;
  std::vector<std::string> names;
  for (const Holder& holder : snapshots.largest_set_aside()) names.push_back(describe(holder));
  if (snapshots.shortage() == PoolShortage::kSetAside) {
    report->message = fmt::format("{}{}", nodes::kPoolSetAside, fmt::join(names, ", "));
    return;
  }
  report->message = fmt::format("{}{} %, or leaves no room to rewrite its claims",
                                nodes::kPoolUsedTo, storage::kTightPercent);
  // In twentieths of the pool, so that claims of a similar size don't take turns in the Node.
  auto size_of = [&](const auto& one) { return one.second.use.extent_bytes * 20 / report->bytes; };
  const auto largest = std::ranges::max_element(measured_, {}, size_of);
  if (largest != measured_.end() && size_of(*largest) > 0) {
    const auto& [volume, one] = *largest;
    const Holder holder = one.is_bound ? Holder{Holder::Kind::kClaim, one.ns, one.claim}
                                       : Holder{Holder::Kind::kKeptVolume, "", volume};
    report->message += "; its largest volume is " + describe(holder);
  }
  if (!names.empty())
    report->message += fmt::format("; its set-aside files include {}", fmt::join(names, ", "));
}

// A namespace within its share keeps its undo, whoever has filled the pool.
void PoolWatch::drop_kept_surplus(int64_t pool_bytes) {
  // A shortage lasts for a while after the space has returned.
  if (edges_.snapshots->shortage() != PoolShortage::kFull || !edges_.snapshots->is_tight()) return;
  std::vector<QuotaUse> uses;
  for (const auto& [name, one] : measured_)
    uses.push_back({.ns = one.ns, .used = one.use.extent_bytes});
  const std::set<std::string> above = namespaces_above_share(pool_bytes, uses);
  std::set<std::string> volumes;
  for (const auto& [name, one] : measured_) {
    if (!one.is_bound && above.contains(one.ns) && edges_.is_confined(one.ns)) volumes.insert(name);
  }
  if (!volumes.empty()) edges_.volumes.drop_kept(volumes);
}

// An attempt writes to the pool, so one that has gained nothing isn't repeated on the same state.
void PoolWatch::compact() {
  static constexpr std::chrono::minutes kTryAgainAfter{1};
  auto state = std::make_shared<Result<btrfs::Chunks>>(btrfs::Chunks());
  auto freed = std::make_shared<std::optional<Result<bool>>>();
  auto job = [state, freed, state_dir = state_dir_, in_vain = compacted_in_vain_] {
    const std::string pool = pool::pool_mount_point(state_dir);
    const auto chunks = btrfs::chunks_of(pool);
    if (!chunks || *chunks == in_vain) return;
    const ChunkWork work = plan_chunks(*chunks);
    if (work == ChunkWork::kNone) return;
    (void)pool::maintain_pool_file(state_dir, [&] {
      *freed =
          work == ChunkWork::kFreeAChunk ? btrfs::free_a_chunk(pool) : btrfs::renew_metadata(pool);
      return Status();
    });
    // The kernel may have moved the contents into a chunk that is just like the old one.
    *state = btrfs::chunks_of(pool);
    const bool has_gained = *state && ((*state)->allocated < chunks->allocated ||
                                       (*state)->metadata > chunks->metadata);
    if (freed->has_value() && freed->value() && !has_gained) *freed = false;
  };
  auto on_done = [this, state, freed] {
    compacting_ = false;
    if (!freed->has_value()) return;
    const Result<bool>& result = freed->value();
    if (!result) ports_.log.warn(result.error().message);
    if (result && *result) return;
    if (*state) compacted_in_vain_ = **state;
    compact_at_ = ports_.clock.now() + kTryAgainAfter;
  };
  compacting_ = true;
  ports_.workers.run(bus::hanging_lane("chunks of the pool"), job, lifetime_.bind(on_done));
}

void PoolWatch::measure_volumes() {
  auto all = std::make_shared<MeasuredVolumes>();
  for (const auto& [key, volume] : edges_.volumes.informer().all()) {
    if (!storage::is_pooled(volume)) continue;
    Measured& one = (*all)[key.second] = measured_[key.second];
    one.directory = own_directory(state_dir_, volume);
    one.capacity = storage::capacity_of(volume).units();
    const std::string claim = storage::claim_key_of(volume);
    one.ns = claim.substr(0, claim.find('/'));
    one.claim = claim.substr(claim.find('/') + 1);
    one.is_bound = storage::phase_of(volume) == "Bound";
  }
  measuring_ = true;
  ports_.workers.run(
      bus::hanging_lane("volumes of the pool"),
      [all, now = ports_.clock.now(), pool = pool::PoolLayout(state_dir_)] {
        set_quotas(pool, *all);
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

// Blocks. It also repairs the quota after an expansion that came while the pool was full or
// missing.
void PoolWatch::set_quotas(const pool::PoolLayout& pool, const MeasuredVolumes& volumes) {
  const bool sizes_are_limits = exists(pool.limits_mark());
  auto find_changes = [&] {
    std::map<std::string, int64_t> out;
    const auto space = btrfs::space_of(pool.root());
    if (!space) return out;
    std::vector<QuotaUse> uses;
    std::vector<std::string> directories;
    for (const auto& [name, one] : volumes) {
      const auto quota = btrfs::quota_of(one.directory);
      if (!one.is_bound || !quota) continue;
      const int64_t used = btrfs::or_zero(btrfs::referenced_bytes(one.directory));
      uses.push_back({one.ns, one.capacity, used, quota->total});
      directories.push_back(one.directory);
    }
    const std::vector<int64_t> planned = plan_quotas(*space, uses);
    for (size_t i = 0; i < uses.size(); ++i) {
      const int64_t entire = storage::quota_of_size(uses[i].size);
      const int64_t wanted = sizes_are_limits ? planned[i] : entire;
      const int64_t tolerance = wanted == entire ? 0 : space->total / 100;
      if (std::abs(uses[i].quota - wanted) > tolerance) out[directories[i]] = wanted;
    }
    return out;
  };
  if (find_changes().empty()) return;
  // Until a commit, a write can be missing from the free space and not yet count for its claim.
  if (!btrfs::sync(pool.root())) return;
  for (const auto& [directory, quota] : find_changes()) (void)btrfs::set_quota(directory, quota);
}

// Counting visits each file. So it waits until the extents exceed the capacity, and is repeated
// only after some time or a clear change.
void PoolWatch::Measured::update(bus::Instant now) {
  constexpr std::chrono::minutes kCountEvery{5};
  use.extent_bytes = btrfs::or_zero(btrfs::referenced_bytes(directory));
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
