#include "services/common/kinds/storage/pool_room.h"

#include <fmt/format.h>

#include <cmath>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/nodes/conditions.h"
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

struct Shares {
  double bytes = 0;  // users choose the sizes, so a sum of integers could overflow
  bool has_released = false;
};

Shares shares_on(const Object& node, const Objects& volumes, const PoolDemands& wanted) {
  Shares out;
  for (const auto& [name, bytes] : wanted) out.bytes += kShareFactor * static_cast<double>(bytes);
  for (const auto& [key, volume] : volumes) {
    const bool has_share = volume.label(kHostname) == node.name() ||
                           volume.annotation(standbys::kNodeOnVolume) == node.name();
    if (!has_share || wanted.contains(volume.name()) || !is_pooled(volume)) continue;
    out.bytes += kShareFactor * static_cast<double>(capacity_of(volume).units());
    out.has_released |= phase_of(volume) == "Released";
  }
  return out;
}

}  // namespace

int64_t pool_bytes(const Object& node) {
  if (!node) return 0;
  return std::max<int64_t>(leading_integer<int64_t>(node.annotation(kPoolBytes).value_or("")), 0);
}

bool are_sizes_limits(const Object& node) {
  return node && node.annotation(kPoolSizes) == kSizesAreLimits;
}

bool has_pool_problem(const Object& node) {
  return node &&
         status_of_condition(node.as<core::v1::Node>()->status(), nodes::kPoolCondition) == "True";
}

double pool_fit(const Object& node, const Objects& volumes, const PoolDemands& wanted) {
  const auto size = static_cast<double>(pool_bytes(node));
  if (size == 0 || has_pool_problem(node)) return 0;
  return size / std::max(size, shares_on(node, volumes, wanted).bytes);
}

Status check_pool_room(const Object& node, const Objects& volumes, const PoolDemands& wanted) {
  const int64_t size = pool_bytes(node);
  if (size > 0 && are_sizes_limits(node)) return {};
  const auto [needed, has_released] = shares_on(node, volumes, wanted);
  if (size > 0 && needed <= static_cast<double>(size)) return {};
  if (size == 0) {
    return Error(
        Code::kNotFound,
        fmt::format("node {} has no usable pool; run `kubus up --pool SIZE` there", node.name()));
  }
  const std::string need =
      fmt::format("its claims would need {:.0f}Mi, which is {} times their sizes",
                  std::ceil(needed / (1 << 20)), kShareFactor);
  return Error(
      Code::kConflict,
      fmt::format(
          "the pool of node {} has {}Mi, but {}; grow it with `kubus up --pool SIZE` there, "
          "or end its reservations with `kubus up --pool-sizes limits`{}",
          node.name(), size >> 20, need,
          has_released ? ", or delete its Released PersistentVolumes" : ""));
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
