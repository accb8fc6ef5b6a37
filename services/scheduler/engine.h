// All decisions of the scheduler, without the bus: Nodes, Pods and time come in, decisions come
// out. Deterministic except for the Random that breaks ties.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/placement/model/budgets.h"
#include "services/common/kinds/placement/model/demand.h"
#include "services/common/kinds/placement/model/nominations.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/kinds/placement/standby_room.h"
#include "services/scheduler/fair_shares.h"
#include "services/scheduler/planner.h"
#include "services/scheduler/queue/queue.h"
#include "services/scheduler/reservations.h"
#include "services/scheduler/switches.h"

namespace kubus::scheduler {

// A Pod to evict.
struct Victim {
  std::string key, uid;
  std::optional<int64_t> grace_seconds = {};  // not set: its own
  friend bool operator==(const Victim&, const Victim&) = default;
};

// Why victims must yield.
enum class Precedence : uint8_t {
  kPriority,
  kFairShare,  // they are the surplus of confined namespaces
  kStandby,    // the Pod's claim has switched to their node
};

struct Decision {
  std::string key;  // "namespace/name"
  Object pod;
  std::string node;              // "" : none
  std::string message;           // why there is none
  std::vector<Revision> causes;  // empty: a timer or the start
  int attempts = 0;              // including this one
  bool tried = true;             // false: the result of another Pod with equal needs
  std::string nominated;         // the node that its victims leave, while it has none
  bool preempts = false;         // `victims` must be evicted now
  Precedence precedence = Precedence::kPriority;
  std::vector<Victim> victims;
};

std::string key_of(const Object& pod);
// Whether this scheduler has to place the Pod: no node, not finished or terminating, no gates.
bool needs_node(const Object& pod);
// Whether scheduling gates are all that keeps this scheduler from placing the Pod.
bool gated(const Object& pod);

class Engine {
 public:
  // `names`: the number of texts to keep before unused ones are dropped.
  explicit Engine(bus::Random& random, Profile profile = default_profile(),
                  size_t names = size_t{1} << 17);
  Engine(const Engine&) = delete;

  // As in kit::Informer::Change: `before` or `now` may be empty.
  void on_node(const Object& before, const Object& now, Revision revision, bus::Instant at);
  void on_pod(const Object& before, const Object& now, Revision revision, bus::Instant at);
  void on_namespace(const Object& before, const Object& now, bus::Instant at);
  // Of the other kinds in followed_kinds().
  void on_object(const Object& before, const Object& now, Revision revision, bus::Instant at);
  // PodDisruptionBudgets and the kinds that plugins follow.
  std::vector<const schema::KindInfo*> followed_kinds() const;

  // Call it before decide().
  void drop_old_switches(int64_t unix_seconds) { switches_.drop_old(unix_seconds); }
  // Returns up to `max` decisions. A Pod with a node counts there until on_pod() shows its real
  // state, or binding_failed() is called.
  std::vector<Decision> decide(size_t max, bus::Instant at);
  // The Pod with this uid was not bound. It is tried again after its backoff.
  void binding_failed(const std::string& key, std::string_view uid, bus::Instant at);
  // The victims were not evicted. The Pod is tried again after its backoff.
  void preemption_failed(const Decision& decision, bus::Instant at);
  // The victims were evicted, and the Pod's status has its nomination from this revision on.
  void preempted(const Decision& decision, Revision written);
  // See Planner.
  uint64_t random_choices() const { return planner_.random_choices(); }
  // Whether the Pod has a node and its event hasn't arrived yet.
  bool assumed(const std::string& key) const { return assumed_.contains(key); }
  // What plugins reserved for such a Pod; nullptr: nothing.
  const Assignment* reservation(const std::string& key) const { return reservations_.find(key); }

  // When decide() has something to do.
  std::optional<bus::Instant> due(bus::Instant at) const { return queue_.due(at); }
  Queue::Sizes sizes() const { return queue_.sizes(); }
  const Snapshot& snapshot() const { return snapshot_; }
  const Profile& profile() const { return profile_; }
  // The node that the Pod is nominated for; "" : none.
  std::string nominated(const std::string& key) const { return nominations_.node_of(key); }

 private:
  DemandPtr demand_of(const Object& pod, const PodGroup& group);
  void enqueue(const std::string& key, const Object& pod, Revision revision);
  void follow_nomination(const std::string& key, const Object& pod);
  void drop_nomination(const std::string& key, Revision revision, bus::Instant at);
  void count(const std::string& key, const Object& pod, Revision revision, bus::Instant at);
  void count_nominations(const Demand& demand);
  void refresh_demand(Candidate* candidate);
  std::optional<Row> find_node(const Candidate& candidate);
  bool assume(const Candidate& candidate, Row row, Decision* d, bus::Instant at);
  void refuse(const Candidate& candidate, Decision* d, std::vector<Decision>* out, bus::Instant at);
  std::vector<const Snapshot::Entry*> yielding_to(const Candidate& candidate, Row row,
                                                  Yielding which) const;
  std::optional<Preemption> find_victims_of_switch(const Candidate& candidate);
  bool victims_are_terminating(const Candidate& candidate) const;
  std::optional<Preemption> find_victims(const Candidate& candidate, Refusal* refusal, Decision* d);
  void preempt(const Candidate& candidate, Refusal* refusal, Decision* d);
  void begin_eviction(const Snapshot::Entry& pod);
  void end_eviction(std::map<std::string, Victim>::iterator victim);
  void recompile_all(bus::Instant at);
  void requeue_nominated(std::string_view node, Revision revision);
  void on_change(const Change& change, Revision revision, bus::Instant at);
  void on_claims_change(Revision revision, bus::Instant at);
  void notify_plugins(const Object& before, const Object& now, Revision revision, bus::Instant at);
  void end_reservation(const std::string& key, bool bound, Revision revision, bus::Instant at);
  void drop_unused_names(bus::Instant at);

  Profile profile_;
  Snapshot snapshot_;
  Nominations nominations_{snapshot_};
  Budgets budgets_;
  FairShares shares_;
  Switches switches_;
  Demands demands_;
  Planner planner_;
  Queue queue_;
  Reservations reservations_;
  std::map<const schema::KindInfo*, std::vector<Plugin*>> followers_;
  std::unordered_map<std::string, std::string> assumed_;  // uid by key
  // Victims whose termination isn't seen yet, by key.
  std::map<std::string, Victim> evicting_;
  // Pods nominated by decisions whose write isn't seen yet, with its revision once that is known.
  std::map<std::string, Revision> preempting_;
  size_t min_names_, max_names_;
};

}  // namespace kubus::scheduler
