// One Demand against all nodes: which fit, their scores, and why the others don't fit. Computed
// once, then updated where something changed. Rows with equal results of the rules between Pods
// form a group, so a change of a whole topology domain changes one number. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/placement/model/budgets.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/kinds/placement/model/tournament.h"
#include "services/common/kinds/placement/plugins/inter_pod_rules.h"
#include "services/common/kinds/placement/plugins/profile.h"

namespace kubus::scheduler {

// Why a Pod fits nowhere.
struct Refusal {
  std::string message;             // "0/5 nodes are available: 3 Insufficient cpu, 2 node(s) …."
  ChangeSet retry_on = kNoChange;  // the changes that may help
};

// The Pods to evict from a node so that another one fits. Excludes Pods that terminate already.
struct Victims {
  std::vector<const Snapshot::Entry*> pods;
  size_t violations = 0;  // the number of them whose eviction violates a PodDisruptionBudget
};

// "0/5 nodes are available: 3 …, 2 …." with the most frequent first.
std::string explain_counts(const std::map<std::string, size_t>& reasons, size_t nodes);

class View {
 public:
  View(const Snapshot& snapshot, const Profile& profile, DemandPtr demand);

  const DemandPtr& demand() const { return demand_; }
  // Applies the changes since the last call. All results below refer to that moment.
  void catch_up();

  bool fits_somewhere() const { return board().best() != Tournament::kExcluded; }
  // The number of rows with the best score, and each of them.
  uint32_t ties() const { return board().ties(); }
  Row winner(uint32_t which) const;
  // Tournament::kExcluded: a filter rejects the node.
  int32_t score(Row row) const;
  const Refusal& refusal();
  // Returns why that node is rejected, and adds the changes that may help.
  Reasons reasons_of(Row row, ChangeSet* retry_on) const;
  // Changes after which it may fit on nodes that are rejected now.
  ChangeSet retry_on() const;

  // Whether the Pod could fit there if others were evicted, and the victims among `evictable`: as
  // few as possible that violate a budget, then of the higher priorities. nullopt: none helps.
  bool eviction_may_help(Row row) const;
  std::optional<Victims> victims_on(Row row, const Budgets& budgets,
                                    const std::vector<const Snapshot::Entry*>& evictable);

 private:
  struct Group {
    Tournament rows;
    bool evaluated = false;
    bool allowed = true;           // by the rules between Pods
    bool has_fitting_row = false;  // regardless of the load
    int64_t affinity_score = 0;
    std::optional<int64_t> spread_score;
  };
  // The scores of all groups, each with the number of groups that have it.
  struct ScoreRange {
    std::map<int64_t, uint32_t> counts;
    int64_t min = 0, max = 0;  // as of the last range_changed()
    void add(int64_t score) { ++counts[score]; }
    void remove(int64_t score);
    bool range_changed();
  };

  void build();
  void build_node_scores();
  void build_groups();
  bool update();
  bool update_row(Row row);
  bool passes(Row row) const;
  void add_score(size_t which);
  int32_t total(Row row) const;
  std::vector<size_t> image_counts() const;
  void evaluate(uint32_t group);
  void count_scores(const Group& group, bool in);
  int32_t offset(const Group& group) const;
  void publish(uint32_t group);
  void apply(const InterPodRules::Affected& affected, const std::vector<uint32_t>& changed);
  const Tournament& board() const { return top_ ? *top_ : groups_.front().rows; }
  uint64_t plugin_versions() const;
  uint32_t group_of(Row row) const { return inter_pod_ ? inter_pod_->group_of(row) : 0; }
  bool would_fit(Row row, const Capacity& capacity, const ExtraUsage& extra_usage) const;

  const Snapshot& snapshot_;
  const Profile& profile_;
  DemandPtr demand_;
  struct Scorer {
    const Plugin* plugin;
    int64_t weight;
  };
  std::vector<const Plugin*> filters_, load_filters_;
  std::vector<Scorer> scorers_, load_scorers_;
  uint64_t version_ = 0;  // of the plugins' state
  uint64_t position_ = 0;
  std::vector<int32_t> node_scores_;  // by row, regardless of the load
  std::vector<bool> relative_;        // by scorer: its score depends on the maximum of all nodes
  std::vector<size_t> image_counts_;
  std::optional<InterPodRules> inter_pod_;  // if the Demand depends on Pods
  std::vector<Group> groups_;               // one, if it doesn't
  std::vector<uint32_t> index_in_group_;    // of a row in its group
  std::vector<Row> rows_by_group_;          // rows by group and index
  std::vector<uint32_t> group_begin_;       // of a group, in rows_by_group_
  std::optional<Tournament> top_;           // of the groups, with inter_pod_
  ScoreRange affinity_scores_, spread_scores_;
  std::optional<Refusal> explained_;
  uint64_t explained_at_ = 0;
};

}  // namespace kubus::scheduler
