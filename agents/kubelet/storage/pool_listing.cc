#include "agents/kubelet/storage/pool_listing.h"

#include "bus/ports/lanes.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

// Blocks. The kernel counts sizes only when it commits.
Result<Catalog> measure_pool(Subvolumes& subvolumes, const pool::PoolLayout& pool) {
  if (!exists(pool.volumes())) return Error(Code::kNotFound, "the node has no usable pool");
  (void)subvolumes.sync(pool.root());
  Catalog out;
  for (const PoolArea area :
       {PoolArea::kVolumes, PoolArea::kSnapshots, PoolArea::kRounds, PoolArea::kBackups}) {
    const auto listed = list_subvolumes(pool, area);
    if (!listed) return listed.error();
    out.insert(out.end(), listed->begin(), listed->end());
  }
  for (Subvolume& one : out) {
    one.bytes = btrfs::or_zero(subvolumes.referenced_bytes(one.path));
    one.own_bytes = btrfs::or_zero(subvolumes.exclusive_bytes(one.path));
  }
  return out;
}

}  // namespace

void PoolListing::read(std::function<void(const Result<Catalog>&)> done) {
  auto found = std::make_shared<Result<Catalog>>(Catalog());
  auto on_read = [this, found, done = std::move(done)] {
    if (!*found) return done(*found);
    for (Subvolume& one : **found) one.holders = holders_of(one);
    done(*found);
  };
  ports_.workers.run(
      bus::hanging_lane("catalog of the pool"),
      [found, subvolumes = subvolumes_, pool = pool_] { *found = measure_pool(*subvolumes, pool); },
      lifetime_.bind(on_read));
}

std::vector<Holder> PoolListing::holders_of(const Subvolume& subvolume) const {
  if (subvolume.area == PoolArea::kRounds) return edges_.standbys.holders_of(subvolume);
  if (subvolume.area != PoolArea::kVolumes) return edges_.snapshots.holders_of(subvolume);
  const Object volume = edges_.volumes.find("", subvolume.volume);
  if (!volume) return {{.kind = Holder::Kind::kUnlistedFiles}};
  if (storage::phase_of(volume) != "Bound")
    return {{.kind = Holder::Kind::kKeptVolume, .name = subvolume.volume}};
  const std::string claim = storage::claim_key_of(volume);
  const size_t slash = claim.find('/');
  return {{Holder::Kind::kClaim, claim.substr(0, slash), claim.substr(slash + 1)}};
}

boost::json::array PoolListing::value_of(const Catalog& catalog) const {
  boost::json::array out;
  for (const Subvolume& one : catalog) {
    boost::json::array holders;
    for (const Holder& holder : one.holders) holders.emplace_back(describe(holder));
    out.push_back(boost::json::object{{"path", one.path.substr(pool_.root().size() + 1)},
                                      {"bytes", one.bytes},
                                      {"ownBytes", one.own_bytes},
                                      {"holders", std::move(holders)}});
  }
  return out;
}

}  // namespace kubus::kubelet
