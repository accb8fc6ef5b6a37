#include "services/common/kinds/placement/view.h"

#include <algorithm>

#include "schemas/lib/base/phrases.h"

namespace kubus::scheduler {
namespace {

const Plugin* rejecting(const std::vector<const Plugin*>& filters, const Demand& demand,
                        NodeRef node) {
  for (const Plugin* f : filters) {
    if (!f->fits(demand, node)) return f;
  }
  return nullptr;
}

int64_t normalized(ScoreKind kind, int64_t raw, int64_t max) {
  if (kind == ScoreKind::kPoints) return raw;
  int64_t part = max > 0 ? raw * kMaxScore / max : 0;
  return kind == ScoreKind::kHighest ? part : kMaxScore - part;
}

bool is_more_important(const Snapshot::Entry* a, const Snapshot::Entry* b) {
  const PlacedPod &x = a->second.pod, &y = b->second.pod;
  if (x.priority != y.priority) return x.priority > y.priority;
  if (x.daemon != y.daemon) return x.daemon;
  return x.since != y.since ? x.since < y.since : a->first < b->first;
}

}  // namespace

std::string explain_counts(const std::map<std::string, size_t>& reasons, size_t nodes) {
  if (nodes == 0) return "no nodes available to schedule pods";
  std::vector<std::pair<size_t, std::string>> sorted;
  for (const auto& [reason, count] : reasons) sorted.emplace_back(count, reason);
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  std::string text = "0/" + std::to_string(nodes) + phrase::kNodesAvailable;
  for (size_t i = 0; i < sorted.size(); ++i) {
    if (i > 0) text += phrase::kReasonSeparator;
    text += std::to_string(sorted[i].first) + " " + sorted[i].second;
  }
  return text + ".";
}

View::View(const Snapshot& snapshot, const Profile& profile, DemandPtr demand)
    : snapshot_(snapshot), profile_(profile), demand_(std::move(demand)) {
  for (const Profile::Entry& e : profile.plugins) {
    const Plugin* p = e.plugin.get();
    bool by_load = p->traits.by_load;
    if (p->filters(*demand_)) (by_load ? load_filters_ : filters_).push_back(p);
    if (p->scores(*demand_)) (by_load ? load_scorers_ : scorers_).push_back({p, e.weight});
  }
  build();
}

void View::catch_up() {
  if (!update()) build();
}

Row View::winner(uint32_t which) const {
  if (!top_) return groups_.front().rows.winner(which);
  uint32_t left = 0;
  uint32_t group = top_->winner(which, &left);
  return rows_by_group_[group_begin_[group] + groups_[group].rows.winner(left)];
}

int32_t View::score(Row row) const {
  const Group& g = groups_[group_of(row)];
  int32_t own = g.rows.score(index_in_group_[row]);
  if (own == Tournament::kExcluded || !g.allowed) return Tournament::kExcluded;
  return own + offset(g);
}

// ---- building ----

void View::build() {
  position_ = snapshot_.position();
  version_ = plugin_versions();
  explained_.reset();
  build_node_scores();
  inter_pod_.reset();
  if (demand_->depends_on_pods()) inter_pod_.emplace(snapshot_, *demand_);
  build_groups();
}

void View::build_node_scores() {
  Row rows = snapshot_.rows();
  node_scores_.assign(rows, Tournament::kExcluded);
  for (Row row = 0; row < rows; ++row) {
    if (passes(row)) node_scores_[row] = 0;
  }
  relative_.assign(scorers_.size(), false);
  for (size_t i = 0; i < scorers_.size(); ++i) add_score(i);
  image_counts_ = image_counts();
}

void View::build_groups() {
  Row rows = snapshot_.rows();
  size_t count = inter_pod_ ? inter_pod_->groups() : 1;
  group_begin_.assign(count + 1, 0);
  for (Row row = 0; row < rows; ++row) ++group_begin_[group_of(row) + 1];
  for (size_t g = 1; g <= count; ++g) group_begin_[g] += group_begin_[g - 1];
  std::vector<uint32_t> next(group_begin_.begin(), group_begin_.end() - 1);
  index_in_group_.resize(rows);
  rows_by_group_.resize(rows);
  for (Row row = 0; row < rows; ++row) {
    uint32_t g = group_of(row);
    index_in_group_[row] = next[g] - group_begin_[g];
    rows_by_group_[next[g]++] = row;
  }
  groups_.clear();
  std::vector<int32_t> scores;
  for (size_t g = 0; g < count; ++g) {
    scores.clear();
    bool has_fitting_row = false;
    for (uint32_t i = group_begin_[g]; i < group_begin_[g + 1]; ++i) {
      scores.push_back(total(rows_by_group_[i]));
      has_fitting_row |= node_scores_[rows_by_group_[i]] != Tournament::kExcluded;
    }
    groups_.push_back(
        {.rows = Tournament(scores), .has_fitting_row = has_fitting_row, .spread_score = {}});
  }
  top_.reset();
  affinity_scores_ = spread_scores_ = {};
  if (!inter_pod_) return;
  for (uint32_t g = 0; g < count; ++g) evaluate(g);
  affinity_scores_.range_changed(), spread_scores_.range_changed();
  top_.emplace(std::vector<int32_t>(count, Tournament::kExcluded));
  for (uint32_t g = 0; g < count; ++g) publish(g);
}

bool View::passes(Row row) const {
  return snapshot_.facts(row).present && !rejecting(filters_, *demand_, {snapshot_, row});
}

// Adds the score of one plugin to all nodes that pass the filters.
void View::add_score(size_t which) {
  const auto& [plugin, weight] = scorers_[which];
  std::vector<int64_t> raw(node_scores_.size());
  int64_t max = 0;
  for (Row row = 0; row < node_scores_.size(); ++row) {
    if (node_scores_[row] == Tournament::kExcluded) continue;
    raw[row] = plugin->score(*demand_, {snapshot_, row});
    max = std::max(max, raw[row]);
  }
  ScoreKind kind = plugin->traits.score_kind;
  relative_[which] = kind != ScoreKind::kPoints && max > 0;
  for (Row row = 0; row < node_scores_.size(); ++row) {
    if (node_scores_[row] == Tournament::kExcluded) continue;
    node_scores_[row] += static_cast<int32_t>(weight * normalized(kind, raw[row], max));
  }
}

int32_t View::total(Row row) const {
  if (node_scores_[row] == Tournament::kExcluded) return Tournament::kExcluded;
  NodeRef node{snapshot_, row};
  if (rejecting(load_filters_, *demand_, node)) return Tournament::kExcluded;
  int64_t sum = node_scores_[row];
  for (const auto& [plugin, weight] : load_scorers_) sum += weight * plugin->score(*demand_, node);
  return static_cast<int32_t>(sum);
}

// What ImageLocality depends on besides the node itself.
std::vector<size_t> View::image_counts() const {
  std::vector<size_t> out;
  for (NameId image : demand_->images) {
    size_t n = snapshot_.nodes_with(image);
    out.push_back(n);
    if (n > 0) out.push_back(snapshot_.nodes());
  }
  return out;
}

uint64_t View::plugin_versions() const {
  uint64_t sum = 0;
  for (const auto* list : {&filters_, &load_filters_}) {
    for (const Plugin* p : *list) sum += p->version();
  }
  for (const auto* list : {&scorers_, &load_scorers_}) {
    for (const Scorer& s : *list) sum += s.plugin->version();
  }
  return sum;
}

// ---- updating ----

// false: the view has to be built again.
bool View::update() {
  if (!snapshot_.has_changes_since(position_) || snapshot_.rows() != node_scores_.size() ||
      version_ != plugin_versions())
    return false;
  InterPodRules::Affected affected;
  std::vector<uint32_t> changed;
  for (; position_ < snapshot_.position(); ++position_) {
    const auto& entry = snapshot_.log_entry(position_);
    if (entry.facts && !update_row(entry.row)) return false;
    uint32_t group = group_of(entry.row);
    groups_[group].rows.set(index_in_group_[entry.row], total(entry.row));
    if (!inter_pod_) continue;
    changed.push_back(group);
    inter_pod_->change(entry, &affected);
  }
  if (inter_pod_) apply(affected, changed);
  return true;
}

bool View::update_row(Row row) {
  if (!demand_->images.empty() && image_counts() != image_counts_) return false;
  bool passed = node_scores_[row] != Tournament::kExcluded, passes_now = passes(row);
  if (inter_pod_ && (passed != passes_now || !inter_pod_->group_is_valid(row))) return false;
  if (!passes_now) {
    bool any_relative = std::find(relative_.begin(), relative_.end(), true) != relative_.end();
    node_scores_[row] = Tournament::kExcluded;
    return !(passed && any_relative);  // it may have had the maximum
  }
  int64_t sum = 0;
  for (size_t i = 0; i < scorers_.size(); ++i) {
    const auto& [plugin, weight] = scorers_[i];
    ScoreKind kind = plugin->traits.score_kind;
    int64_t raw = plugin->score(*demand_, {snapshot_, row});
    if (kind != ScoreKind::kPoints && (relative_[i] || raw > 0)) return false;
    sum += weight * normalized(kind, raw, 0);
  }
  node_scores_[row] = static_cast<int32_t>(sum);
  return true;
}

void View::apply(const InterPodRules::Affected& affected, const std::vector<uint32_t>& changed) {
  if (affected.all) {
    for (uint32_t g = 0; g < groups_.size(); ++g) evaluate(g);
  } else {
    for (uint32_t g : affected.groups) evaluate(g);
  }
  bool affinity_changed = affinity_scores_.range_changed();
  bool spread_changed = spread_scores_.range_changed();
  bool all = affinity_changed || spread_changed || affected.all;
  if (all) {
    for (uint32_t g = 0; g < groups_.size(); ++g) publish(g);
    return;
  }
  for (uint32_t g : affected.groups) publish(g);
  for (uint32_t g : changed) publish(g);
}

// ---- groups ----

void View::evaluate(uint32_t group) {
  Group& g = groups_[group];
  if (group_begin_[group] == group_begin_[group + 1]) return;
  Row row = rows_by_group_[group_begin_[group]];
  if (g.evaluated) count_scores(g, false);
  g.evaluated = true;
  g.allowed = inter_pod_->verdict(row) == InterPodRules::Verdict::kFits;
  if (inter_pod_->has_affinity_score()) g.affinity_score = inter_pod_->affinity_score(row);
  if (inter_pod_->has_spread_score()) g.spread_score = inter_pod_->spread_score(row);
  count_scores(g, true);
}

void View::count_scores(const Group& g, bool in) {
  if (!g.has_fitting_row) return;
  if (inter_pod_->has_affinity_score())
    in ? affinity_scores_.add(g.affinity_score) : affinity_scores_.remove(g.affinity_score);
  if (g.spread_score)
    in ? spread_scores_.add(*g.spread_score) : spread_scores_.remove(*g.spread_score);
}

void View::ScoreRange::remove(int64_t score) {
  auto at = counts.find(score);
  if (--at->second == 0) counts.erase(at);
}

bool View::ScoreRange::range_changed() {
  int64_t low = counts.empty() ? 0 : counts.begin()->first;
  int64_t high = counts.empty() ? 0 : counts.rbegin()->first;
  bool same = low == min && high == max;
  min = low, max = high;
  return !same;
}

// The scores from the rules between Pods, relative to those of all groups.
int32_t View::offset(const Group& g) const {
  if (!inter_pod_) return 0;
  int64_t sum = 0;
  if (affinity_scores_.max > affinity_scores_.min) {
    sum += profile_.inter_pod_affinity_weight * kMaxScore *
           (g.affinity_score - affinity_scores_.min) /
           (affinity_scores_.max - affinity_scores_.min);
  }
  if (g.spread_score) {
    int64_t rest = spread_scores_.max + spread_scores_.min - *g.spread_score;
    sum += profile_.pod_topology_spread_weight *
           (spread_scores_.max > 0 ? kMaxScore * rest / spread_scores_.max : kMaxScore);
  }
  return static_cast<int32_t>(std::max<int64_t>(0, sum));
}

void View::publish(uint32_t group) {
  const Group& g = groups_[group];
  int32_t best = g.allowed ? g.rows.best() : Tournament::kExcluded;
  if (best != Tournament::kExcluded) best += offset(g);
  top_->set(group, best, g.rows.ties());
}

// ---- explaining ----

const Refusal& View::refusal() {
  if (explained_ && explained_at_ == position_) return *explained_;
  std::map<std::string, size_t> reasons;
  Refusal out{.message = "", .retry_on = kNodeAdded};
  for (Row row = 0; row < snapshot_.rows(); ++row) {
    if (!snapshot_.facts(row).present) continue;
    for (std::string& reason : reasons_of(row, &out.retry_on)) ++reasons[std::move(reason)];
  }
  out.message = explain_counts(reasons, snapshot_.nodes());
  for (const Plugin* f : filters_) {
    std::string why = snapshot_.nodes() > 0 ? f->refusal(*demand_) : "";
    if (why.empty()) continue;
    out.message = "0/" + std::to_string(snapshot_.nodes()) + phrase::kNodesAvailable + why + ".";
    break;
  }
  explained_ = std::move(out);
  explained_at_ = position_;
  return *explained_;
}

Reasons View::reasons_of(Row row, ChangeSet* retry_on) const {
  Reasons out;
  NodeRef node{snapshot_, row};
  const Plugin* f = rejecting(filters_, *demand_, node);
  if (!f) f = rejecting(load_filters_, *demand_, node);
  if (f) {
    f->explain(*demand_, node, &out);
    *retry_on |= f->traits.retry_on;
    return out;
  }
  auto verdict = inter_pod_ ? inter_pod_->verdict(row) : InterPodRules::Verdict::kFits;
  if (verdict == InterPodRules::Verdict::kFits) return out;
  out.emplace_back(InterPodRules::reason(verdict));
  *retry_on |= InterPodRules::retry_on(verdict);
  return out;
}

ChangeSet View::retry_on() const {
  ChangeSet out = kNodeAdded;
  for (const auto* list : {&filters_, &load_filters_}) {
    for (const Plugin* f : *list) out |= f->traits.retry_on;
  }
  if (inter_pod_) out |= kNodeRemoved | kLabels | kTaints | kPodAdded | kPodRemoved;
  return out;
}

// ---- preemption ----

bool View::eviction_may_help(Row row) const {
  if (node_scores_[row] == Tournament::kExcluded) return false;
  return !inter_pod_ || InterPodRules::eviction_may_help(inter_pod_->verdict(row));
}

bool View::would_fit(Row row, const Capacity& capacity, const ExtraUsage& extra_usage) const {
  NodeRef node{snapshot_, row, &capacity, &extra_usage};
  if (rejecting(load_filters_, *demand_, node)) return false;
  return !inter_pod_ || inter_pod_->verdict(row) == InterPodRules::Verdict::kFits;
}

std::optional<Victims> View::victims_on(Row row, const Budgets& budgets,
                                        const std::vector<const Snapshot::Entry*>& evictable) {
  if (!eviction_may_help(row)) return std::nullopt;
  Capacity capacity = snapshot_.capacity(row);
  ExtraUsage extra_usage = snapshot_.extra_usage(row);
  auto count = [&](const PlacedPod& pod, int sign) {
    add_load(pod.load, sign, &capacity, &extra_usage);
    if (inter_pod_ && pod.pod_group) inter_pod_->simulate(row, *pod.pod_group, sign);
  };
  std::vector<const Snapshot::Entry*> terminating, candidates;
  for (const Snapshot::Entry* p : evictable) {
    const PlacedPod& pod = p->second.pod;
    (pod.terminating ? terminating : candidates).push_back(p);
    count(pod, -1);
  }
  std::optional<Victims> out;
  if (!(terminating.empty() && candidates.empty()) && would_fit(row, capacity, extra_usage)) {
    // Keeps those that a budget protects where possible, then the most important ones.
    std::sort(candidates.begin(), candidates.end(), is_more_important);
    size_t violating = budgets.move_violating_first(&candidates);
    out.emplace();
    for (size_t i = 0; i < candidates.size(); ++i) {
      const PlacedPod& pod = candidates[i]->second.pod;
      count(pod, 1);
      if (would_fit(row, capacity, extra_usage)) continue;
      count(pod, -1);
      out->pods.push_back(candidates[i]);
      out->violations += i < violating;
    }
    for (const Snapshot::Entry* p : out->pods) count(p->second.pod, 1);
  } else {
    for (const Snapshot::Entry* p : candidates) count(p->second.pod, 1);
  }
  for (const Snapshot::Entry* p : terminating) count(p->second.pod, 1);
  return out;
}

}  // namespace kubus::scheduler
