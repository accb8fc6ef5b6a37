#include "services/controllers/guards/recent_figures.h"

#include <algorithm>

#include "bus/call_subjects.h"
#include "bus/request_subjects.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::controllers::guard {
namespace {

constexpr int64_t kPastSeconds = 300, kCoarseSeconds = 20, kFineSeconds = 120;
// Stands for all Pods in a sum. Requests that reached none have no name.
constexpr const char* kAnyPod = "*";

// Figures count for the interval before their arrival, so the clocks of nodes needn't be right.
template <class Step>
Step& present_step(bus::Clock& clock, bool fine, std::deque<Step>* steps) {
  int64_t end = clock.wall_seconds() / requests::kIntervalSeconds * requests::kIntervalSeconds;
  int64_t start = end - requests::kIntervalSeconds;
  if (steps->empty() ||
      start >= steps->back().start + (fine ? steps->back().seconds : kCoarseSeconds))
    steps->emplace_back().start = start;
  Step& step = steps->back();
  step.seconds = std::max(step.seconds, end - step.start);
  return step;
}

template <class Step>
void prune_steps(int64_t now, int64_t guarded, std::deque<Step>* steps) {
  std::deque<Step> kept;
  for (Step& step : *steps) {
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
  *steps = std::move(kept);
}

}  // namespace

RecentFigures::RecentFigures(Shared& shared,
                             std::function<int64_t(const std::string&)> guarded_since)
    : shared_(shared), guarded_since_(std::move(guarded_since)) {
  std::map<std::string_view, const kit::Informer*> routes;
  for (std::string_view resource : requests::kRouteResources)
    routes[resource] = &shared.informers.of(requests::route_kind(resource).group, resource);
  subscription_ =
      shared.ports.bus.subscribe(bus::request_figures_in(shared.client.subjects(), ""),
                                 [routes, this](const bus::Message& message) {
                                   auto figures = requests::decode(as_text(message.payload.view()));
                                   if (!figures || !requests::is_route(figures->route.resource))
                                     return;
                                   const requests::RouteName& route = figures->route;
                                   if (routes.at(route.resource)->find(route.ns, route.name))
                                     add(*std::move(figures));
                                 });
  call_subscription_ = shared.ports.bus.subscribe(
      bus::call_figures_in(shared.client.subjects(), ""), [this](const bus::Message& message) {
        if (auto figures = calls::decode(as_text(message.payload.view()))) add(*figures);
      });
}

void RecentFigures::add(const calls::Figures& figures) {
  constexpr size_t kMaxRows = 1000;  // a crawler has other addresses in each interval
  const bool fine = guarded_since_(figures.ns) != 0;
  calls::Figures& step = present_step(shared_.ports.clock, fine, &calls_[figures.ns]);
  step.ns = figures.ns;
  for (const auto& [place, tally] : figures.rows) {
    const calls::Place row{place.workload, fine ? place.pod : "", place.peer};
    if (place.peer.type != calls::PeerType::kAddress || step.rows.size() < kMaxRows ||
        step.rows.contains(row))
      step.rows[row] += tally;
  }
  if (!timer_) tidy();
}

void RecentFigures::add(requests::Figures figures) {
  bool fine = guarded_since_(figures.route.ns) != 0;
  requests::Figures& step = present_step(shared_.ports.clock, fine, &steps_[figures.route]);
  step.route = figures.route;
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
  for (auto& [route, steps] : steps_) prune_steps(now, guarded_since_(route.ns), &steps);
  for (auto& [ns, steps] : calls_) prune_steps(now, guarded_since_(ns), &steps);
  std::erase_if(calls_, [](const auto& entry) { return entry.second.empty(); });
  std::erase_if(steps_, [](const auto& entry) { return entry.second.empty(); });
  std::erase_if(recalled_, [&](const auto& entry) { return guarded_since_(entry.first) == 0; });
  if (steps_.empty() && calls_.empty() && recalled_.empty()) return timer_.reset();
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

kept::MeasuredCalls RecentFigures::calls_in(const std::string& ns, bool detailed) const {
  kept::MeasuredCalls out;
  if (calls_.contains(ns)) out.figures.assign(calls_.at(ns).begin(), calls_.at(ns).end());
  if (detailed) return out;
  for (calls::Figures& step : out.figures) {
    for (const auto& [place, tally] : std::exchange(step.rows, {}))
      step.rows[{place.workload, "", place.peer}] += tally;
  }
  return out;
}

Result<kept::MeasuredCalls> RecentGauges::calls(const std::string& ns, const kept::Query& query,
                                                int64_t /*since*/) {
  kept::MeasuredCalls out = figures_.calls_in(ns, query.detailed);
  if (out.figures.empty()) return Error(Code::kUnavailable, "no calls were measured");
  if (!readable_.contains(ns)) {
    // Requests need the same rights, and stores of earlier releases know that question too.
    auto nodes =
        kept::serving_nodes(writer_, {&schema::builtin_kind("", "pods"), ns, ""}, kept::kRequests);
    if (!nodes && nodes.error().code != Code::kForbidden) return nodes.error();
    readable_[ns] = static_cast<bool>(nodes);
  }
  if (!readable_.at(ns)) return Error(Code::kForbidden, "the writer may not read the calls");
  return out;
}

}  // namespace kubus::controllers::guard
