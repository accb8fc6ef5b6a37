#include "services/common/kinds/storage/pool_room.h"

#include <fmt/format.h>

#include <cmath>

#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::storage {
namespace {

constexpr Risk kNestedRisk{
    "NestedSubvolume", "The claim contains a btrfs subvolume, which snapshots and its quota omit",
    "find it with `find . -mindepth 1 -inum 256` in the claim, and replace it by a plain folder"};
constexpr Risk kQuotaRisk{
    "NearQuota", "The claim is near its quota, so its writes may fail",
    "raise the claim's request, or delete files; partly overwritten data counts too"};
constexpr Risk kSizeRisk{"LargerThanRequest",
                         "The claim's files exceed its size, so its writes may fail",
                         "raise the claim's request, or delete files"};

}  // namespace

int64_t pool_bytes(const Object& node) {
  if (!node) return 0;
  return std::max<int64_t>(leading_integer<int64_t>(node.annotation(kPoolBytes).value_or("")), 0);
}

Status check_pool_room(const Object& node, const Objects& volumes, const PoolDemands& wanted) {
  // Users choose the sizes, so a sum of integers could overflow.
  double needed = 0;
  std::string released;
  for (const auto& [name, bytes] : wanted) needed += kShareFactor * static_cast<double>(bytes);
  for (const auto& [key, volume] : volumes) {
    const bool has_share = volume.label(kHostname) == node.name() ||
                           volume.annotation(standbys::kNodeOnVolume) == node.name();
    if (!has_share || wanted.contains(volume.name()) || !is_pooled(volume)) continue;
    needed += kShareFactor * static_cast<double>(capacity_of(volume).units());
    if (phase_of(volume) == "Released") released = ", or delete its Released PersistentVolumes";
  }
  const int64_t size = pool_bytes(node);
  if (size > 0 && needed <= static_cast<double>(size)) return {};
  const std::string need =
      fmt::format("its claims would need {:.0f}Mi, which is {} times their sizes",
                  std::ceil(needed / (1 << 20)), kShareFactor);
  if (size == 0) {
    return Error(Code::kNotFound,
                 fmt::format("node {} has no usable pool, and {}; run `kubus up --pool SIZE` there",
                             node.name(), need));
  }
  return Error(Code::kConflict, fmt::format("the pool of node {} has {}Mi, but {}; grow it with "
                                            "`kubus up --pool SIZE` there{}",
                                            node.name(), size >> 20, need, released));
}

const Risk* risk_named(std::string_view reason) {
  for (const Risk* risk : {&kNestedRisk, &kQuotaRisk, &kSizeRisk}) {
    if (risk->reason == reason) return risk;
  }
  return nullptr;
}

const Risk* risk_of(const PooledUse& use, int64_t capacity) {
  constexpr int64_t kNearPercent = 90;
  if (use.has_subvolume) return &kNestedRisk;
  if (use.extent_bytes / kQuotaFactor > capacity / 100 * kNearPercent) return &kQuotaRisk;
  return use.file_bytes > capacity ? &kSizeRisk : nullptr;
}

}  // namespace kubus::storage
