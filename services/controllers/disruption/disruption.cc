// Keeps the status of PodDisruptionBudgets, by which the store allows evictions. Loop thread only.
#include "bus/kit/reconciler.h"
#include "schemas/apps/v1/apps_generated.h"
#include "schemas/apps/v1/statefulset_generated.h"
#include "schemas/core/v1/replication_generated.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/controllers/controller.h"
#include "services/controllers/disruption/plan.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::disruption {
namespace {

constexpr bus::Duration kPodDelay = std::chrono::milliseconds(100);  // many change at once

template <class T>
std::optional<Scale> scale_of(const Object& object) {
  if (!object) return std::nullopt;
  const auto* spec = object.as<T>()->spec();
  return Scale{std::string(object.uid()), spec == nullptr ? 1 : spec->replicas().value_or(1)};
}

}  // namespace

class Budgets : public Controller {
 public:
  explicit Budgets(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_budget(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void on_workload(const kit::Informer::Change& change);
  void wake_for_pods_of(const Object& owner, Revision revision);
  void wake_selecting(const Object& pod, Revision revision);
  void reconcile(kit::Pass& pass);
  std::optional<Scale> scale_of_owner(const Object& pod) const;

  bus::Ports ports_;
  kit::Informer& budgets_;
  kit::Informer& pods_;
  kit::Informer& deployments_;
  kit::Informer& replica_sets_;
  kit::Informer& stateful_sets_;
  kit::Informer& replication_controllers_;
  ObjectIndex &pod_index_, &set_index_;
  SelectorIndex selectors_;  // by key of budget
  kit::Reconciler reconciler_;
};

Budgets::Budgets(Shared& shared)
    : ports_(shared.ports),
      budgets_(shared.informers.of("policy", "poddisruptionbudgets")),
      pods_(shared.informers.of("", "pods")),
      deployments_(shared.informers.of("apps", "deployments")),
      replica_sets_(shared.informers.of("apps", "replicasets")),
      stateful_sets_(shared.informers.of("apps", "statefulsets")),
      replication_controllers_(shared.informers.of("", "replicationcontrollers")),
      pod_index_(shared.informers.index("", "pods")),
      set_index_(shared.informers.index("apps", "replicasets")),
      reconciler_(shared.ports, shared.client, {.name = "disruption"},
                  {&budgets_, &pods_, &deployments_, &replica_sets_, &stateful_sets_,
                   &replication_controllers_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  budgets_.on_change([this](const kit::Informer::Change& c) { on_budget(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  for (kit::Informer* owners :
       {&deployments_, &replica_sets_, &stateful_sets_, &replication_controllers_})
    owners->on_change([this](const kit::Informer::Change& c) { on_workload(c); });
}

// ---- events ----

void Budgets::on_budget(const kit::Informer::Change& change) {
  if (!change.now) {
    if (change.before) selectors_.erase(key_of(change.before));
    return;
  }
  std::string key = key_of(change.now);
  bool known = same_spec(change.before, change.now);
  if (!known || selectors_.find(key) == nullptr) {
    auto selector = selectors::LabelSelector::from_value(
        codec::part_to_value(change.now.kind(), change.now.bytes(), "spec.selector"));
    if (!selector) return;  // the store accepts no invalid one
    selectors_.put(key, change.now.ns(), *std::move(selector));
  }
  reconciler_.add(key, revision_of(change));
}

void Budgets::wake_selecting(const Object& pod, Revision revision) {
  for (const std::string& key : selectors_.matching(pod.ns(), pod))
    reconciler_.add(key, revision, kPodDelay);
}

void Budgets::on_pod(const kit::Informer::Change& change) {
  const Object &before = change.before, &now = change.now;
  if (selectors_.empty()) return;
  bool same = before && now && ready(before) == ready(now) && same_lifecycle(before, now) &&
              now.has_labels_of(before);
  if (same) return;
  if (before) wake_selecting(before, revision_of(change));
  if (now) wake_selecting(now, revision_of(change));
}

void Budgets::on_workload(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any || selectors_.empty()) return;
  if (same_spec(change.before, change.now)) return;
  // After a new list, one change can stand for the deletion of an object and its successor.
  if (change.before && change.before.uid() != any.uid()) on_workload({change.before, Object()});
  wake_for_pods_of(any, revision_of(change));
  for (const Object& set : set_index_.owned_by(any.uid()))
    wake_for_pods_of(set, revision_of(change));
}

void Budgets::wake_for_pods_of(const Object& owner, Revision revision) {
  Object previous;
  for (const Object& pod : pod_index_.owned_by(owner.uid())) {
    if (!previous || !pod.has_labels_of(previous)) wake_selecting(pod, revision);
    previous = pod;
  }
}

// ---- one budget ----

std::optional<Scale> Budgets::scale_of_owner(const Object& pod) const {
  OwnerRef owner = controller_of(pod);
  auto known = [&](const kit::Informer& informer, const OwnerRef& ref) {
    bool right = ref.kind == informer.options().kind->kind;
    Object found = right ? informer.find(pod.ns(), ref.name) : Object();
    return found && found.uid() == ref.uid ? found : Object();
  };
  if (Object set = known(replica_sets_, owner)) {
    // During a rollout, the Pods of several ReplicaSets share the Deployment's number.
    Object deployment = known(deployments_, controller_of(set));
    return deployment ? scale_of<apps::v1::Deployment>(deployment)
                      : scale_of<apps::v1::ReplicaSet>(set);
  }
  if (Object set = known(stateful_sets_, owner)) return scale_of<apps::v1::StatefulSet>(set);
  return scale_of<core::v1::ReplicationController>(known(replication_controllers_, owner));
}

void Budgets::reconcile(kit::Pass& pass) {
  Object budget = find(budgets_, pass.key());
  const auto* selector = selectors_.find(pass.key());
  if (!budget || selector == nullptr) return;
  boost::json::value value = codec::to_value(budget.kind(), budget.bytes());
  std::vector<Object> pods = pod_index_.selected(budget.ns(), *selector);
  Plan next = plan(
      {budget, value.as_object(), pods, [this](const Object& pod) { return scale_of_owner(pod); }},
      ports_.clock.wall_seconds());
  // An eviction changes the status, too: what it wrote must not be overwritten.
  if (!next.status_patch.empty())
    pass.merge_patch(budget.key(), next.status_patch, "status", budget.uid(), budget.revision());
  if (next.retry_in) pass.again_after(std::chrono::seconds(*next.retry_in));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Budgets>(shared);
}

}  // namespace kubus::controllers::disruption
