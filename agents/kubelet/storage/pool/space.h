// Decides how a pool's space is used: when Kubus' own copies must yield, when a person must act,
// and how far each claim may grow. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/storage/pool/btrfs.h"

namespace kubus::kubelet {

// Of a claim in the pool, or of the copy of one.
struct ClaimUse {
  int64_t size = 0, used = 0;
};

enum class PoolPressure : uint8_t {
  kRoomy,
  kCalm,   // nothing yields, but little more would make it tight
  kTight,  // automatic snapshots yield, except held ones
  kShort   // the next writes of the claims might not fit, so held snapshots yield too
};

// The claims' writes come faster than snapshots can be deleted, so the room for them is kept free
// beforehand.
PoolPressure pressure_of(const btrfs::Space& space, const std::vector<ClaimUse>& volumes);

// Whether writes are about to fail, so nothing may wait any more.
bool is_almost_full(const btrfs::Space& space);

// What only a person can end.
enum class PoolShortage : uint8_t { kNone, kFull, kSetAside };

// Finds a shortage in successive surveys. Pruning and the rounds of standbys get their time first.
class ShortageJudge {
 public:
  struct Survey {
    PoolPressure pressure = PoolPressure::kRoomy;
    btrfs::Space space;
    bool will_yield = false;      // a snapshot is left that this or more pressure deletes
    int64_t set_aside_bytes = 0;  // that only set-aside snapshots take
  };
  // `now`: seconds of a steady clock.
  void update(const Survey& survey, int64_t now);
  bool has_judged() const { return has_judged_; }
  PoolShortage shortage() const;

 private:
  std::optional<int64_t> exhausted_since_, calm_since_;
  bool has_judged_ = false, is_full_ = false, is_crowded_ = false;
};

struct QuotaUse {
  std::string ns;
  int64_t size = 0, used = 0, quota = 0;  // the last is the present one; 0: it has none
};
// Returns the quotas of claims whose sizes reserve nothing. If they could fill the pool, its last
// tenth is divided among the namespaces. No claim can take another namespace's part of it.
std::vector<int64_t> plan_quotas(const btrfs::Space& space, const std::vector<QuotaUse>& claims);

// Returns the namespaces whose volumes take more than an equal share of the pool.
std::set<std::string> namespaces_above_share(int64_t pool_bytes,
                                             const std::vector<QuotaUse>& volumes);

// Metadata can only grow into unallocated space. Without that all writes fail, however much room
// the chunks of data have.
enum class ChunkWork : uint8_t { kNone, kRenewMetadata, kFreeAChunk };
ChunkWork plan_chunks(const btrfs::Chunks& chunks);
// Whether that is near. The free space of the pool doesn't show it until writes fail.
bool lacks_room_for_metadata(const btrfs::Chunks& chunks);

}  // namespace kubus::kubelet
