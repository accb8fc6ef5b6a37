#include "services/controllers/standingguards/baselines.h"

#include <algorithm>
#include <ranges>
#include <ratio>
#include <utility>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::controllers::standingguard {
namespace {

constexpr int64_t kMaxAgeNs = 600 * std::nano::den, kMaxTimeNs = 5 * std::nano::den;

Result<test_requests::Order> order_for(inquiry::Source& writer, const std::string& ns) {
  test_requests::Order out{ns, {}};
  for (const schema::KindInfo* kind : test_requests::tested_kinds()) {
    // Databases log connections without a login, and some block a source that keeps making them.
    if (kind->builtin_resource() == "services") continue;
    const auto all = inquiry::read_objects(writer, {kind, ns, {}}, "", "", {});
    if (!all && all.error().code == Code::kForbidden) continue;
    if (!all) return all.error();
    for (const Object& object : *all)
      std::ranges::move(test_requests::targets_of(object, {}), std::back_inserter(out.targets));
  }
  out.targets.resize(std::min(out.targets.size(), test_requests::kMaxBaselines));
  return out;
}

}  // namespace

Status Baselines::refresh(inquiry::Source& cluster, inquiry::Source& writer, const std::string& ns,
                          const test_requests::Sender& send, int64_t changed_ns) {
  const int64_t began = cluster.now_ns();
  if (!taken_.empty() && taken_.back().time_ns > std::max(changed_ns, began - kMaxAgeNs)) return {};
  const auto all = inquiry::read_object(cluster, settings::key());
  if (!all && all.error().code != Code::kNotFound) return all.error();
  std::optional<test_requests::Plan> plan;
  if (all && flag_in(settings::spec_of(*all), "testRequests")) {
    const auto order = order_for(writer, ns);
    if (!order) return order.error();
    auto has_time = [&] { return cluster.now_ns() < began + kMaxTimeNs; };
    auto measured = test_requests::measure(*order, send, has_time);
    if (!measured) return {};  // no node has an Ingress agent now; a later round tries again
    plan = *std::move(measured);
  }
  taken_.push_back({cluster.now_ns(), std::move(plan)});
  if (taken_.size() > 2) taken_.pop_front();
  return {};
}

std::optional<test_requests::Plan> Baselines::before(int64_t time_ns) const {
  for (const Taken& one : std::views::reverse(taken_)) {
    if (one.time_ns < time_ns) return one.plan;
  }
  return std::nullopt;
}

}  // namespace kubus::controllers::standingguard
