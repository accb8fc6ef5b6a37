#include "services/common/kinds/placement/plugins/inter_pod_rules.h"

#include <algorithm>
#include <cmath>

#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::scheduler {
namespace {

constexpr size_t kMaxContributions = 4096;
constexpr double kThousand = 1000;

uint64_t match_key(const TermMatch& m) {
  return m.terms->serial << 16 | m.number;
}

int64_t at(const std::vector<int64_t>& counts, int32_t domain) {
  return static_cast<size_t>(domain) < counts.size() ? counts[static_cast<size_t>(domain)] : 0;
}

}  // namespace

InterPodRules::InterPodRules(const Snapshot& snapshot, const Demand& demand)
    : snapshot_(snapshot), demand_(demand) {
  add_slots();
  for (const SpreadConstraint& s : demand_.spread) add_spread(s);
  count_all();
  build_groups();
  index_groups();
}

// ---- building ----

size_t InterPodRules::find_topology(const std::string& topology_key) {
  for (size_t i = 0; i < topologies_.size(); ++i) {
    if (topologies_[i].topology_key == topology_key) return i;
  }
  NameId key = snapshot_.names().find(topology_key);
  Topology topology{.topology_key = topology_key, .key = key, .domain_of_row = {}, .domains = {}};
  topology.domain_of_row.assign(snapshot_.rows(), Topology::kNoDomain);
  for (Row row = 0; row < snapshot_.rows() && key != kNoName; ++row) {
    const Facts& facts = snapshot_.facts(row);
    auto value = facts.present ? facts.label(key) : std::nullopt;
    if (!value) continue;
    auto next = static_cast<int32_t>(topology.domains.size());
    topology.domain_of_row[row] = topology.domains.try_emplace(*value, next).first->second;
  }
  topologies_.push_back(std::move(topology));
  return topologies_.size() - 1;
}

size_t InterPodRules::slot_of(const std::string& topology_key, std::vector<Count>* counts) {
  size_t topology = find_topology(topology_key);
  for (size_t i = 0; i < counts->size(); ++i) {
    if ((*counts)[i].topology == topology) return i;
  }
  counts->push_back({topology, std::vector<int64_t>(topologies_[topology].domains.size())});
  return counts->size() - 1;
}

void InterPodRules::add_slots() {
  if (demand_.terms) {
    for (const AffinityTerm& t : demand_.terms->affinity) {
      size_t topology = find_topology(t.topology_key);
      affinity_.push_back({topology, std::vector<int64_t>(topologies_[topology].domains.size())});
    }
    for (const AffinityTerm& t : demand_.terms->anti_affinity) {
      slot_of(t.topology_key, &anti_affinity_);
    }
    for (const AffinityTerm& t : demand_.terms->preferred) slot_of(t.topology_key, &preferences_);
  }
  for (const TermMatch& m : demand_.term_matches) {
    auto* slots = m.kind == TermMatch::Kind::kRepels ? &existing_anti_affinity_ : &preferences_;
    match_slots_[match_key(m)] = slot_of(m.term->topology_key, slots);
    term_matches_[m.terms->serial].push_back(&m);
  }
}

bool InterPodRules::eligible(const SpreadConstraint& spread, Row row) const {
  if (!snapshot_.facts(row).present) return false;
  NodeRef node{snapshot_, row};
  if (spread.honors_affinity && !matches_node_affinity(demand_, node)) return false;
  if (spread.honors_taints && !tolerates_taints(demand_, node)) return false;
  return std::all_of(demand_.spread.begin(), demand_.spread.end(),
                     [&](const SpreadConstraint& other) {
                       if (other.hard != spread.hard) return true;
                       NameId key = snapshot_.names().find(other.topology_key);
                       return key != kNoName && node.facts().label(key).has_value();
                     });
}

void InterPodRules::add_spread(const SpreadConstraint& spread) {
  SpreadCounts counts;
  counts.topology = find_topology(spread.topology_key);
  counts.spread = &spread;
  const Topology& topology = topologies_[counts.topology];
  counts.by_domain.assign(topology.domains.size(), 0);
  counts.rows_by_domain.assign(topology.domains.size(), 0);
  counts.eligible.assign(snapshot_.rows(), 0);
  for (Row row = 0; row < snapshot_.rows(); ++row) {
    if (!eligible(spread, row)) continue;
    counts.eligible[row] = 1;
    if (counts.rows_by_domain[static_cast<size_t>(topology.domain_of_row[row])]++ == 0)
      ++counts.domains;
  }
  counts.levels[0] = static_cast<int32_t>(counts.domains);
  if (counts.domains == 0) counts.levels.clear();
  counts.weight = std::log(static_cast<double>(counts.domains + 2));
  spreads_.push_back(std::move(counts));
}

void InterPodRules::count_all() {
  Affected ignored;
  snapshot_.pod_groups().each([&](const PodGroupPtr& group) {
    if (group->rows.empty() && group->nominated.empty()) return;
    const Contribution& contribution = contribution_of(*group);
    if (!contribution.affinity && contribution.increments.empty()) return;
    for (const auto& [row, count] : group->rows) {
      if (contribution.affinity) add_affinity(row, count, &ignored);
      for (const Increment& i : contribution.increments) add(i, row, count, &ignored);
    }
    for (const auto& [row, count] : group->nominated) {
      for (const Increment& i : contribution.increments) {
        if (i.slot == Slot::kAntiAffinity || i.slot == Slot::kExistingAntiAffinity)
          add(i, row, count, &ignored);
      }
    }
  });
}

// A group: the same domain of every topology, eligible for the same constraints.
void InterPodRules::build_groups() {
  group_of_.assign(snapshot_.rows(), 0);
  groups_ = 1;
  auto refine = [&](auto&& domain_of) {
    std::unordered_map<uint64_t, uint32_t> finer;
    for (Row row = 0; row < snapshot_.rows(); ++row) {
      uint64_t key = uint64_t{group_of_[row]} << 32 | static_cast<uint32_t>(domain_of(row));
      auto next = static_cast<uint32_t>(finer.size());
      group_of_[row] = finer.try_emplace(key, next).first->second;
    }
    groups_ = std::max<size_t>(1, finer.size());
  };
  for (const Topology& topology : topologies_)
    refine([&](Row row) { return topology.domain_of_row[row]; });
  for (const SpreadCounts& counts : spreads_)
    refine([&](Row row) { return int32_t{counts.eligible[row]}; });
}

void InterPodRules::index_groups() {
  for (const Topology& topology : topologies_) {
    Members m;
    std::vector<int32_t> domain_of(groups_, Topology::kNoDomain);
    for (Row row = 0; row < snapshot_.rows(); ++row)
      domain_of[group_of_[row]] = topology.domain_of_row[row];
    m.begin.assign(topology.domains.size() + 1, 0);
    for (int32_t domain : domain_of) {
      if (domain != Topology::kNoDomain) ++m.begin[static_cast<size_t>(domain) + 1];
    }
    for (size_t i = 1; i < m.begin.size(); ++i) m.begin[i] += m.begin[i - 1];
    m.groups.resize(m.begin.back());
    std::vector<uint32_t> next(m.begin.begin(), m.begin.end());
    for (uint32_t g = 0; g < groups_; ++g) {
      if (domain_of[g] != Topology::kNoDomain)
        m.groups[next[static_cast<size_t>(domain_of[g])]++] = g;
    }
    members_.push_back(std::move(m));
  }
}

// ---- contributions ----

const InterPodRules::Contribution& InterPodRules::contribution_of(const PodGroup& group) {
  auto known = contributions_.find(group.serial);
  if (known != contributions_.end()) return known->second;
  if (contributions_.size() >= kMaxContributions) contributions_.clear();
  return contributions_.emplace(group.serial, compute(group)).first->second;
}

InterPodRules::Contribution InterPodRules::compute(const PodGroup& group) {
  Contribution out;
  const PodGroups& pod_groups = snapshot_.pod_groups();
  auto selects = [&](const AffinityTerm& t) { return pod_groups.matches(t.pods, group); };
  if (demand_.terms) {
    const auto& required = demand_.terms->affinity;
    out.affinity = !required.empty() && std::all_of(required.begin(), required.end(), selects);
    for (const AffinityTerm& t : demand_.terms->anti_affinity) {
      if (selects(t))
        out.increments.push_back(
            {Slot::kAntiAffinity, slot_of(t.topology_key, &anti_affinity_), 1});
    }
    for (const AffinityTerm& t : demand_.terms->preferred) {
      if (selects(t))
        out.increments.push_back(
            {Slot::kAttracts, slot_of(t.topology_key, &preferences_), t.weight});
    }
  }
  for (size_t i = 0; i < spreads_.size(); ++i) {
    if (pod_groups.matches(spreads_[i].spread->pods, group))
      out.increments.push_back({Slot::kSpread, i, 1});
  }
  auto found = group.terms ? term_matches_.find(group.terms->serial) : term_matches_.end();
  if (found == term_matches_.end()) return out;
  for (const TermMatch* m : found->second) {
    bool repels = m->kind == TermMatch::Kind::kRepels;
    out.increments.push_back({repels ? Slot::kExistingAntiAffinity : Slot::kAttracts,
                              match_slots_.at(match_key(*m)), m->weight});
  }
  return out;
}

bool InterPodRules::concerns(const PodGroups& pod_groups, const Demand& demand,
                             const PodGroup& group) {
  auto selects = [&](const auto& t) { return pod_groups.matches(t.pods, group); };
  auto any = [&](const auto& list) { return std::any_of(list.begin(), list.end(), selects); };
  if (demand.terms && (any(demand.terms->affinity) || any(demand.terms->anti_affinity)))
    return true;
  if (any(demand.spread)) return true;
  return group.terms && std::any_of(demand.term_matches.begin(), demand.term_matches.end(),
                                    [&](const TermMatch& m) { return m.terms == group.terms; });
}

// ---- counting ----

void InterPodRules::change(const Snapshot::LogEntry& entry, Affected* out) {
  if (entry.sign == 0 || !entry.pod_group) return;
  const Contribution& contribution = contribution_of(*entry.pod_group);
  if (contribution.affinity && !entry.nominated) add_affinity(entry.row, entry.sign, out);
  for (const Increment& i : contribution.increments) {
    bool excludes = i.slot == Slot::kAntiAffinity || i.slot == Slot::kExistingAntiAffinity;
    if (excludes || !entry.nominated) add(i, entry.row, entry.sign, out);
  }
}

void InterPodRules::simulate(Row row, const PodGroup& group, int sign) {
  Affected ignored;
  const Contribution& contribution = contribution_of(group);
  if (contribution.affinity) add_affinity(row, sign, &ignored);
  for (const Increment& i : contribution.increments) add(i, row, sign, &ignored);
}

void InterPodRules::add_affinity(Row row, int64_t by, Affected* out) {
  int64_t before = affinity_total_;
  for (Count& c : affinity_) {
    int32_t domain = topologies_[c.topology].domain_of_row[row];
    if (domain == Topology::kNoDomain) continue;
    int64_t& n = c.by_domain[static_cast<size_t>(domain)];
    bool was = n > 0;
    n += by;
    affinity_total_ += by;
    if (was != (n > 0)) mark_affected(c.topology, domain, out);
  }
  if ((before > 0) != (affinity_total_ > 0)) out->all = true;
}

void InterPodRules::add(const Increment& i, Row row, int64_t times, Affected* out) {
  int64_t by = i.by * times;
  if (i.slot == Slot::kSpread) return add_to_spread(&spreads_[i.which], row, by, out);
  auto& counts = i.slot == Slot::kAntiAffinity           ? anti_affinity_
                 : i.slot == Slot::kExistingAntiAffinity ? existing_anti_affinity_
                                                         : preferences_;
  Count& c = counts[i.which];
  int32_t domain = topologies_[c.topology].domain_of_row[row];
  if (domain == Topology::kNoDomain) return;
  int64_t& n = c.by_domain[static_cast<size_t>(domain)];
  bool was = n > 0;
  n += by;
  if (i.slot == Slot::kAttracts || was != (n > 0)) mark_affected(c.topology, domain, out);
}

void InterPodRules::add_to_spread(SpreadCounts* s, Row row, int64_t by, Affected* out) {
  if (!s->eligible[row]) return;
  int32_t domain = topologies_[s->topology].domain_of_row[row];
  int64_t& n = s->by_domain[static_cast<size_t>(domain)];
  int64_t min_count = s->min_count();
  bool blocked = s->blocks(n);
  auto level = s->levels.find(n);
  if (--level->second == 0) s->levels.erase(level);
  n += by;
  ++s->levels[n];
  if (s->spread->hard && s->min_count() != min_count) out->all = true;
  if (!s->spread->hard || blocked != s->blocks(n)) mark_affected(s->topology, domain, out);
}

void InterPodRules::mark_affected(size_t topology, int32_t domain, Affected* out) const {
  if (topology >= members_.size()) return;
  const Members& m = members_[topology];
  auto p = static_cast<size_t>(domain);
  out->groups.insert(out->groups.end(), m.groups.begin() + m.begin[p],
                     m.groups.begin() + m.begin[p + 1]);
}

int64_t InterPodRules::SpreadCounts::min_count() const {
  if (levels.empty() || domains < spread->min_domains) return 0;
  return levels.begin()->first;
}

bool InterPodRules::SpreadCounts::blocks(int64_t count) const {
  return count + (spread->matches_itself ? 1 : 0) - min_count() > spread->max_skew;
}

// ---- results ----

InterPodRules::Verdict InterPodRules::verdict(Row row) const {
  for (const SpreadCounts& s : spreads_) {
    if (!s.spread->hard) continue;
    int32_t domain = topologies_[s.topology].domain_of_row[row];
    if (domain == Topology::kNoDomain) return Verdict::kMissingLabel;
    if (s.blocks(at(s.by_domain, domain))) return Verdict::kSkew;
  }
  // The first Pod of a set with affinity to each other fits anywhere.
  bool first = affinity_total_ == 0 && demand_.matches_own_affinity;
  for (const Count& c : affinity_) {
    int32_t domain = topologies_[c.topology].domain_of_row[row];
    if (domain == Topology::kNoDomain || (!first && at(c.by_domain, domain) <= 0))
      return Verdict::kAffinity;
  }
  auto any_in_domain = [&](const Count& c) {
    int32_t domain = topologies_[c.topology].domain_of_row[row];
    return domain != Topology::kNoDomain && at(c.by_domain, domain) > 0;
  };
  if (std::any_of(anti_affinity_.begin(), anti_affinity_.end(), any_in_domain))
    return Verdict::kAntiAffinity;
  if (std::any_of(existing_anti_affinity_.begin(), existing_anti_affinity_.end(), any_in_domain))
    return Verdict::kExistingAntiAffinity;
  return Verdict::kFits;
}

std::string_view InterPodRules::reason(Verdict v) {
  switch (v) {
    case Verdict::kFits:
      return "";
    case Verdict::kAffinity:
      return "node(s) didn't match pod affinity rules";
    case Verdict::kAntiAffinity:
      return "node(s) didn't match pod anti-affinity rules";
    case Verdict::kExistingAntiAffinity:
      return "node(s) didn't satisfy existing pods anti-affinity rules";
    case Verdict::kSkew:
      return "node(s) didn't match pod topology spread constraints";
    case Verdict::kMissingLabel:
      return "node(s) didn't match pod topology spread constraints (missing required label)";
  }
  return "";
}

ChangeSet InterPodRules::retry_on(Verdict v) {
  switch (v) {
    case Verdict::kFits:
      return kNoChange;
    case Verdict::kAffinity:
      // Once the last Pod of its set is gone, it fits anywhere as the first.
      return kNodeAdded | kNodeRemoved | kLabels | kPodAdded | kPodRemoved;
    case Verdict::kAntiAffinity:
    case Verdict::kExistingAntiAffinity:
      return kNodeAdded | kNodeRemoved | kLabels | kPodRemoved;
    case Verdict::kSkew:
      return kNodeAdded | kNodeRemoved | kLabels | kTaints | kPodAdded | kPodRemoved;
    case Verdict::kMissingLabel:
      return kNodeAdded | kLabels;
  }
  return kNoChange;
}

int64_t InterPodRules::affinity_score(Row row) const {
  int64_t sum = 0;
  for (const Count& c : preferences_) {
    int32_t domain = topologies_[c.topology].domain_of_row[row];
    if (domain != Topology::kNoDomain) sum += at(c.by_domain, domain);
  }
  return sum;
}

std::optional<int64_t> InterPodRules::spread_score(Row row) const {
  double sum = 0;
  for (const SpreadCounts& s : spreads_) {
    if (s.spread->hard) continue;
    int32_t domain = topologies_[s.topology].domain_of_row[row];
    if (domain == Topology::kNoDomain) return std::nullopt;
    sum += static_cast<double>(at(s.by_domain, domain)) * s.weight + s.spread->max_skew - 1;
  }
  return static_cast<int64_t>(std::llround(sum * kThousand));
}

bool InterPodRules::has_spread_score() const {
  return std::any_of(spreads_.begin(), spreads_.end(),
                     [](const SpreadCounts& s) { return !s.spread->hard; });
}

bool InterPodRules::group_is_valid(Row row) const {
  const Facts& facts = snapshot_.facts(row);
  for (const Topology& topology : topologies_) {
    NameId key =
        topology.key != kNoName ? topology.key : snapshot_.names().find(topology.topology_key);
    bool labelled = facts.present && key != kNoName;
    auto value = labelled ? facts.label(key) : std::nullopt;
    auto domain = value ? topology.domains.find(*value) : topology.domains.end();
    int32_t now = domain == topology.domains.end() ? Topology::kNoDomain : domain->second;
    if (now != topology.domain_of_row[row] || (value && domain == topology.domains.end()))
      return false;
  }
  return std::all_of(spreads_.begin(), spreads_.end(), [&](const SpreadCounts& s) {
    return (s.eligible[row] != 0) == eligible(*s.spread, row);
  });
}

}  // namespace kubus::scheduler
