#include "services/controllers/guards/recent_figures.h"

#include <algorithm>

#include "bus/request_subjects.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::controllers::guard {
namespace {

constexpr int64_t kPastSeconds = 300, kCoarseSeconds = 20, kFineSeconds = 120;
// Stands for all Pods in a sum. Requests that reached none have no name.
constexpr const char* kAnyPod = "*";

}  // namespace

RecentFigures::RecentFigures(Shared& shared,
                             std::function<int64_t(const std::string&)> guarded_since)
    : shared_(shared), guarded_since_(std::move(guarded_since)) {
  kit::Informer &ingresses = shared.informers.of("networking.k8s.io", "ingresses"),
                &http_routes = shared.informers.of("gateway.networking.k8s.io", "httproutes");
  subscription_ = shared.ports.bus.subscribe(
      bus::request_figures_in(shared.client.subjects(), ""),
      [&, this](const bus::Message& message) {
        auto figures = requests::decode(as_text(message.payload.view()));
        if (!figures || !requests::is_route(figures->route.resource)) return;
        const requests::RouteName& route = figures->route;
        if ((route.resource == "ingresses" ? ingresses : http_routes).find(route.ns, route.name))
          add(*std::move(figures));
      });
}

// Figures count for the interval before their arrival, so the clocks of nodes needn't be right.
void RecentFigures::add(requests::Figures figures) {
  int64_t end =
      shared_.ports.clock.wall_seconds() / requests::kIntervalSeconds * requests::kIntervalSeconds;
  int64_t start = end - requests::kIntervalSeconds;
  bool fine = guarded_since_(figures.route.ns) != 0;
  std::deque<requests::Figures>& steps = steps_[figures.route];
  if (steps.empty() || start >= steps.back().start + (fine ? steps.back().seconds : kCoarseSeconds))
    steps.push_back({figures.route, "", start, 0, {}});
  requests::Figures& step = steps.back();
  step.seconds = std::max(step.seconds, end - step.start);
  for (const auto& [place, tally] : figures.rows)
    step.rows[{place.rule, place.service, fine || place.pod.empty() ? place.pod : kAnyPod}] +=
        tally;
  if (!timer_) tidy();
}

// After a power cut the nodes return one by one, so the question is repeated for a while.
void RecentFigures::recall(const std::string& ns) {
  constexpr int64_t kRepeatSeconds = 10;
  const int64_t now = shared_.ports.clock.wall_seconds(), guarded = guarded_since_(ns);
  if (ns.empty() || guarded == 0 || guarded - kPastSeconds >= listens_since_) return;
  Recalled& recalled = recalled_[ns];
  if (now < recalled.asked_at + kRepeatSeconds || recalled.asked_at > listens_since_ + kPastSeconds)
    return;
  recalled.asked_at = now;
  recalled.asking = test_requests::recall(
      shared_.ports, shared_.client.subjects(), shared_.client.options().actor,
      {ns, guarded - kPastSeconds, listens_since_},
      [this, &recalled](const requests::Figures& one) {
        if (one.start + one.seconds < listens_since_)
          recalled.by_node_and_start[{one.route, one.node, one.start}] = one;
      });
  if (!timer_) tidy();
}

void RecentFigures::tidy() {
  int64_t now = shared_.ports.clock.wall_seconds();
  for (auto& [route, steps] : steps_) {
    int64_t guarded = guarded_since_(route.ns);
    std::deque<requests::Figures> kept;
    for (requests::Figures& step : steps) {
      if (step.start < (guarded != 0 ? guarded : now) - kPastSeconds) continue;
      // A Guard compares its first requests with its last, so only those between are added up.
      bool joins = !kept.empty() && guarded != 0 && kept.back().start > guarded + kFineSeconds &&
                   step.start < std::min(now - kFineSeconds, kept.back().start + kCoarseSeconds);
      if (!joins) {
        kept.push_back(std::move(step));
        continue;
      }
      kept.back().seconds = step.start + step.seconds - kept.back().start;
      for (const auto& [place, tally] : step.rows) kept.back().rows[place] += tally;
    }
    steps = std::move(kept);
  }
  std::erase_if(steps_, [](const auto& entry) { return entry.second.empty(); });
  std::erase_if(recalled_, [&](const auto& entry) { return guarded_since_(entry.first) == 0; });
  if (steps_.empty() && recalled_.empty()) return timer_.reset();
  timer_ = shared_.ports.clock.after(std::chrono::seconds(kCoarseSeconds), [this] { tidy(); });
}

kept::Measured RecentFigures::of(const std::string& ns, const std::string& owner) const {
  kept::Measured out;
  auto take = [&](requests::Figures step) {
    if (!owner.empty() && owner != step.route.owner())
      std::erase_if(step.rows,
                    [&](const auto& row) { return !requests::counts_for(row.first, owner); });
    if (!step.rows.empty()) out.figures.push_back(std::move(step));
  };
  for (auto at = steps_.lower_bound({ns, "", ""}); at != steps_.end() && at->first.ns == ns; ++at)
    std::ranges::for_each(at->second, take);
  if (recalled_.contains(ns)) {
    for (const auto& [id, step] : recalled_.at(ns).by_node_and_start) take(step);
  }
  std::ranges::stable_sort(out.figures, {}, &requests::Figures::start);
  return out;
}

}  // namespace kubus::controllers::guard
