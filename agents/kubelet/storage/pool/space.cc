#include "agents/kubelet/storage/pool/space.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kGibibyte = int64_t{1} << 30;

int64_t percent_of(const btrfs::Space& space, int64_t percent) {
  return space.total / 100 * percent;
}

// Returns what the claims may write before the node can react: each may replace all its files,
// which a snapshot then keeps, or grow to its size. Sizes may be far larger than the pool, so
// growth counts up to a third of it. No disk writes more than kMaxBurst in those seconds.
int64_t next_writes(const btrfs::Space& space, const std::vector<ClaimUse>& volumes) {
  constexpr int64_t kMaxBurst = 4 * kGibibyte;
  int64_t rewrites = 0, sizes = 0;
  for (const ClaimUse& volume : volumes) {
    const int64_t size = std::min(volume.size, kMaxBurst);
    rewrites += std::min(volume.used, size);
    sizes += size;
  }
  return std::min(std::max(rewrites, std::min(sizes, space.total / 3)), kMaxBurst);
}

}  // namespace

PoolPressure pressure_of(const btrfs::Space& space, const std::vector<ClaimUse>& volumes) {
  constexpr int64_t kLastPercent = 10, kCalmPercent = 5;
  const int64_t free = space.available - space.pending;
  const int64_t needed = std::max(next_writes(space, volumes), percent_of(space, kLastPercent));
  const int64_t wanted = std::max(needed, percent_of(space, 100 - storage::kTightPercent));
  if (free < needed) return PoolPressure::kShort;
  if (free < wanted) return PoolPressure::kTight;
  return free - wanted < percent_of(space, kCalmPercent) ? PoolPressure::kCalm
                                                         : PoolPressure::kRoomy;
}

bool is_almost_full(const btrfs::Space& space) {
  constexpr int64_t kUrgentPercent = 5;
  return space.available - space.pending < percent_of(space, kUrgentPercent);
}

void ShortageJudge::update(const Survey& survey, int64_t now) {
  // A round keeps replaced files for up to 20 seconds, and their space returns within 30 more.
  constexpr int64_t kPatienceSeconds = 60, kCalmSeconds = 600;
  constexpr int64_t kCrowdedPercent = 20, kUncrowdedPercent = 15;
  auto lasts = [now](bool holds, std::optional<int64_t>* since, int64_t seconds) {
    *since = holds ? std::optional(since->value_or(now)) : std::nullopt;
    return holds && now - since->value_or(now) >= seconds;
  };
  const bool is_exhausted = survey.pressure >= PoolPressure::kTight && !survey.will_yield;
  // The first survey continues a shortage from before a restart of the kubelet.
  const bool is_urgent = !std::exchange(has_judged_, true) || is_almost_full(survey.space);
  if (lasts(is_exhausted, &exhausted_since_, is_urgent ? 0 : kPatienceSeconds)) is_full_ = true;
  if (lasts(survey.pressure <= PoolPressure::kCalm, &calm_since_, kCalmSeconds) ||
      survey.pressure == PoolPressure::kRoomy)
    is_full_ = false;
  is_crowded_ = survey.set_aside_bytes >
                percent_of(survey.space, is_crowded_ ? kUncrowdedPercent : kCrowdedPercent);
}

PoolShortage ShortageJudge::shortage() const {
  if (is_full_) return PoolShortage::kFull;
  return is_crowded_ ? PoolShortage::kSetAside : PoolShortage::kNone;
}

// A claim that has used its part gets no new one, because that never raises its present quota.
std::vector<int64_t> plan_quotas(const btrfs::Space& space, const std::vector<QuotaUse>& claims) {
  std::vector<int64_t> out;
  std::map<std::string, int64_t> counts;  // by namespace
  int64_t demand = 0;
  for (const QuotaUse& claim : claims) {
    out.push_back(storage::quota_of_size(claim.size));
    demand += std::min(out.back(), space.total);
    ++counts[claim.ns];
  }
  if (counts.size() < 2 || demand <= percent_of(space, storage::kTightPercent)) return out;
  const int64_t tenth = space.total / 10;
  auto part_of = [&](const QuotaUse& claim) {
    return tenth / std::ssize(counts) / counts[claim.ns];
  };
  auto is_lowered = [](const QuotaUse& claim) {
    return claim.quota > 0 && claim.quota < storage::quota_of_size(claim.size);
  };
  std::set<std::string> spent;  // namespaces, whose further claims get no part
  for (const QuotaUse& claim : claims) {
    if (is_lowered(claim) && claim.quota - claim.used < part_of(claim) / 2) spent.insert(claim.ns);
  }
  for (size_t i = 0; i < claims.size(); ++i) {
    const QuotaUse& claim = claims[i];
    int64_t own = claim.used + part_of(claim);
    if (is_lowered(claim)) own = std::min(own, claim.quota);
    if (!is_lowered(claim) && spent.contains(claim.ns)) own = claim.used + 1;
    const int64_t room = space.available - (tenth - part_of(claim));
    out[i] = std::min(out[i], std::max(claim.used + room, own));
  }
  return out;
}

// The kernel allocates a tenth of the file system at a time, but at most 1 GiB. With two such
// chunks free among the data, the emptiest one fits into the others. A chunk takes no writes while
// it is moved, so that waits until the metadata needs it.
std::set<std::string> namespaces_above_share(int64_t pool_bytes,
                                             const std::vector<QuotaUse>& volumes) {
  std::map<std::string, int64_t> sums;
  for (const QuotaUse& volume : volumes) sums[volume.ns] += volume.used;
  std::set<std::string> out;
  for (const auto& [ns, sum] : sums) {
    if (sum > pool_bytes / std::ssize(sums)) out.insert(ns);
  }
  return out;
}

ChunkWork plan_chunks(const btrfs::Chunks& chunks) {
  // mkfs.btrfs leaves this much, and the kernel's own reserve takes most of it.
  constexpr int64_t kFirstMetadata = int64_t{8} << 20;
  if (chunks.metadata == 0) return ChunkWork::kNone;  // sysfs can't be read
  const int64_t chunk = std::min(chunks.device / 10, kGibibyte);
  const bool is_first = chunks.metadata <= kFirstMetadata;
  if (chunks.device - chunks.allocated >= chunk)
    return is_first ? ChunkWork::kRenewMetadata : ChunkWork::kNone;
  const bool needs_room = is_first || chunks.used_metadata > chunks.metadata / 2;
  return needs_room && chunks.free_in_data >= 2 * chunk ? ChunkWork::kFreeAChunk : ChunkWork::kNone;
}

bool lacks_room_for_metadata(const btrfs::Chunks& chunks) {
  constexpr int64_t kMinRoom = int64_t{4} << 20, kCopies = 2;
  if (chunks.metadata == 0) return false;  // sysfs can't be read
  const int64_t room = chunks.metadata - chunks.used_metadata - chunks.reserve +
                       (chunks.device - chunks.allocated) / kCopies;
  return room < std::max(kMinRoom, chunks.metadata / 8);
}

}  // namespace kubus::kubelet
