#include "services/scheduler/planner.h"

#include <algorithm>
#include <map>

#include "services/scheduler/default_spreading.h"

namespace kubus::scheduler {
namespace {

constexpr size_t kViews = 64;
// The number of nodes compared for a preemption: a tenth of all, but at least 100.
constexpr size_t kMinCandidates = 100, kCandidatesPart = 10;

// The names of the only nodes that the Demand allows; nullopt: it isn't limited by name.
std::optional<std::vector<NameId>> only_nodes(const Demand& demand) {
  if (!demand.has_required) return std::nullopt;
  std::vector<NameId> out;
  for (const Term& term : demand.required) {
    auto named = std::find_if(term.begin(), term.end(), [](const Requirement& r) {
      return r.of_name && r.op == Requirement::Op::kIn;
    });
    if (named == term.end()) return std::nullopt;
    out.insert(out.end(), named->values.begin(), named->values.end());
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

// Compared in this order: violations of budgets, the highest priority of a victim, the sum of
// priorities, the number of victims, the number from DaemonSets, and how long the most important
// ones have run.
struct Cost {
  size_t violations = 0;
  int64_t highest = INT64_MIN, sum = 0;
  size_t count = 0, daemons = 0;
  int64_t older = INT64_MIN;  // less: the oldest of the highest priority started later
  friend auto operator<=>(const Cost&, const Cost&) = default;
};

Cost cost_of(const Victims& victims) {
  Cost out{.violations = victims.violations, .count = victims.pods.size()};
  int64_t started = INT64_MAX;
  for (const Snapshot::Entry* p : victims.pods) {
    const PlacedPod& pod = p->second.pod;
    if (pod.priority > out.highest) started = INT64_MAX;
    out.highest = std::max<int64_t>(out.highest, pod.priority);
    if (pod.priority == out.highest) started = std::min(started, pod.since);
    out.daemons += pod.daemon;
    out.sum += int64_t{pod.priority} + INT32_MAX + 1;
  }
  if (!victims.pods.empty()) out.older = -started;
  return out;
}

}  // namespace

Planner::Planner(const Snapshot& snapshot, const Profile& profile, bus::Random& random)
    : snapshot_(snapshot), profile_(profile), random_(random) {}
Planner::~Planner() = default;

std::optional<Row> Planner::place(const DemandPtr& demand, SiblingsId siblings) {
  if (auto names = only_nodes(*demand); names && names->size() == 1 && !demand->depends_on_pods()) {
    return place_by_name(demand, names->front());
  }
  View& view = updated_view(demand);
  if (!view.fits_somewhere()) return std::nullopt;
  if (const Siblings* placed = snapshot_.siblings(siblings); placed && demand->spread.empty()) {
    bool by_chance = false;
    Row row = spread_siblings(snapshot_, view, *placed, profile_.pod_topology_spread_weight,
                              random_, &by_chance);
    random_choices_ += by_chance;
    return row;
  }
  uint32_t ties = view.ties();
  random_choices_ += ties > 1;
  return view.winner(ties > 1 ? static_cast<uint32_t>(random_.below(ties)) : 0);
}

// Checks a single node without a View.
std::optional<Row> Planner::place_by_name(const DemandPtr& demand, NameId name) {
  auto row = snapshot_.find(name);
  if (!row || blocked_on(demand, *row)) return std::nullopt;
  return row;
}

Refusal Planner::explain(const DemandPtr& demand) {
  return updated_view(demand).refusal();
}

ChangeSet Planner::blocked_on(const DemandPtr& demand, Row row) {
  ChangeSet needs = blocked_by_node(*demand, row);
  if (needs != kNoChange || !demand->depends_on_pods()) return needs;
  View& view = updated_view(demand);
  return view.score(row) == Tournament::kExcluded ? view.retry_on() : kNoChange;
}

ChangeSet Planner::blocked_by_node(const Demand& demand, Row row) const {
  if (row >= snapshot_.rows() || !snapshot_.facts(row).present) return kNodeAdded;
  NodeRef node{snapshot_, row};
  for (const Profile::Entry& e : profile_.plugins) {
    const Plugin& p = *e.plugin;
    if (p.filters(demand) && !p.fits(demand, node)) return p.traits.retry_on;
  }
  return kNoChange;
}

ChangeSet Planner::blocked_everywhere(const DemandPtr& demand) {
  View& view = updated_view(demand);
  return view.fits_somewhere() ? kNoChange : view.retry_on();
}

std::optional<Preemption> Planner::preempt(const DemandPtr& demand, const Budgets& budgets,
                                           const Evictable& evictable) {
  View& view = updated_view(demand);
  Row rows = snapshot_.rows();
  if (rows == 0) return std::nullopt;
  size_t enough = std::max(kMinCandidates, snapshot_.nodes() / kCandidatesPart);
  Row first = static_cast<Row>(random_.below(rows));
  std::optional<Preemption> best;
  Cost least;
  bool tied = false;
  // Beyond enough nodes, only one without a violation is still searched for.
  for (Row i = 0; i < rows && (enough > 0 || least.violations > 0); ++i) {
    Row row = (first + i) % rows;
    if (!snapshot_.facts(row).present || !view.eviction_may_help(row)) continue;
    auto victims = view.victims_on(row, budgets, evictable(row));
    if (!victims) continue;
    if (enough > 0) --enough;
    Cost cost = cost_of(*victims);
    if (best && !(cost < least)) {
      tied |= !(least < cost);
      continue;
    }
    tied = false;
    least = cost;
    best = Preemption{row, *std::move(victims)};
    if (least.count == 0) break;
  }
  random_choices_ += best && (tied || enough == 0 || least.count == 0);
  return best;
}

std::string Planner::why_no_preemption(const DemandPtr& demand) {
  View& view = updated_view(demand);
  std::map<std::string, size_t> reasons;
  for (Row row = 0; row < snapshot_.rows(); ++row) {
    if (!snapshot_.facts(row).present) continue;
    ++reasons[view.eviction_may_help(row) ? "No preemption victims found for incoming pod"
                                          : "Preemption is not helpful for scheduling"];
  }
  return explain_counts(reasons, snapshot_.nodes());
}

std::optional<int64_t> Planner::score_on(const DemandPtr& demand, Row row) {
  int32_t score = updated_view(demand).score(row);
  if (score == Tournament::kExcluded) return std::nullopt;
  return score;
}

View& Planner::updated_view(const DemandPtr& demand) {
  View& view = view_of(demand);
  view.catch_up();
  return view;
}

View& Planner::view_of(const DemandPtr& demand) {
  auto at = by_demand_.find(demand.get());
  if (at != by_demand_.end()) {
    views_.splice(views_.begin(), views_, at->second);
    return *views_.front();
  }
  views_.push_front(std::make_unique<View>(snapshot_, profile_, demand));
  by_demand_[demand.get()] = views_.begin();
  if (views_.size() > kViews) {
    by_demand_.erase(views_.back()->demand().get());
    views_.pop_back();
  }
  return *views_.front();
}

void Planner::reset() {
  by_demand_.clear();
  views_.clear();
}

}  // namespace kubus::scheduler
