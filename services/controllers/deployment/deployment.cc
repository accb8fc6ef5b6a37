// Rolls out Deployments: creates a ReplicaSet for each version of the template and replaces Pods
// within the limits of the strategy. Loop thread only.
#include <map>
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/apps/v1/apps_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/deployment/canaries.h"
#include "services/controllers/deployment/plan.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers::deployment {
namespace {

bool recreates(const Object& deployment) {
  const auto* spec = deployment.as<apps::v1::Deployment>()->spec();
  return spec && spec->strategy() && text_of(spec->strategy()->type()) == "Recreate";
}

}  // namespace

class Deployments : public Controller {
 public:
  explicit Deployments(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_set(const kit::Informer::Change& change);
  void on_pod_gone(const Object& pod, Revision revision);
  void wake_owner(const Object& set, Revision revision, bus::Duration delay);
  void wake_matching(const Object& set, Revision revision);
  void reconcile(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& deployment, const Plan& plan);
  bool has_pods(const Object& set) const;

  bus::Ports ports_;
  kit::Informer& deployments_;
  kit::Informer& sets_;
  kit::Informer& pods_;
  ObjectIndex &sets_by_owner_, &pods_by_owner_;
  kit::Recorder recorder_;
  kit::Reconciler reconciler_;
  Canaries canaries_;
};

Deployments::Deployments(Shared& shared)
    : ports_(shared.ports),
      deployments_(shared.informers.of("apps", "deployments")),
      sets_(shared.informers.of("apps", "replicasets")),
      pods_(shared.informers.of("", "pods")),
      sets_by_owner_(shared.informers.index("apps", "replicasets")),
      pods_by_owner_(shared.informers.index("", "pods")),
      recorder_(shared.ports, shared.client, {.component = "deployment-controller"}),
      reconciler_(shared.ports, shared.client, {.name = "deployment"},
                  {&deployments_, &sets_, &pods_, &shared.informers.of("kubus.io", "guards")},
                  [this](kit::Pass& pass) { reconcile(pass); }),
      canaries_(shared, [this](const std::string& key, Revision cause, bus::Duration delay) {
        reconciler_.add(key, cause, delay);
      }) {
  deployments_.on_change([this](const kit::Informer::Change& c) {
    bus::Duration delay = same_spec(c.before, c.now) ? reconciler_.gather_time() : bus::Duration();
    if (c.now) reconciler_.add(key_of(c.now), revision_to_observe(c), delay);
  });
  sets_.on_change([this](const kit::Informer::Change& c) { on_set(c); });
  pods_.on_change([this](const kit::Informer::Change& c) {
    if (!c.before || pods::is_finished(c.before)) return;
    bool ended = !c.now || pods::is_finished(c.now) ||
                 controller_of(c.now).uid != controller_of(c.before).uid;
    if (ended) on_pod_gone(c.before, revision_of(c));
  });
}

// ---- events ----

void Deployments::on_set(const kit::Informer::Change& change) {
  Revision revision = revision_of(change);
  // While many Deployments roll out, each takes a step for several changes of its sets.
  bool lost = change.before && !(change.now && same_lifecycle(change.before, change.now));
  if (lost) wake_owner(change.before, revision, {});
  if (!change.now) return;
  wake_owner(change.now, revision, reconciler_.gather_time());
  if (!controller_of(change.now)) wake_matching(change.now, revision);
}

void Deployments::wake_owner(const Object& set, Revision revision, bus::Duration delay) {
  std::string key = controller_key(set, *deployments_.options().kind);
  if (!key.empty()) reconciler_.add(key, revision, delay);
}

// Sets without a controller are rare, so every Deployment of the namespace checks them.
void Deployments::wake_matching(const Object& set, Revision revision) {
  const auto& all = deployments_.all();
  for (auto at = all.lower_bound({std::string(set.ns()), ""}); at != all.end(); ++at) {
    if (at->first.first != set.ns()) break;
    reconciler_.add(key_of(at->second), revision);
  }
}

// With the strategy Recreate, a Deployment waits for the last old Pod.
void Deployments::on_pod_gone(const Object& pod, Revision revision) {
  std::string key = controller_key(pod, *sets_.options().kind);
  Object set = key.empty() ? Object() : find(sets_, key);
  key = set ? controller_key(set, *deployments_.options().kind) : "";
  Object deployment = key.empty() ? Object() : find(deployments_, key);
  if (deployment && recreates(deployment))
    reconciler_.add(key, revision, reconciler_.gather_time());
}

// ---- actions ----

bool Deployments::has_pods(const Object& set) const {
  for (const Object& p : pods_by_owner_.owned_by(set.uid())) {
    if (!pods::is_finished(p)) return true;
  }
  return false;
}

void Deployments::reconcile(kit::Pass& pass) {
  Object deployment = find(deployments_, pass.key());
  if (!deployment) return canaries_.forget(pass.key());
  auto selector = selectors::LabelSelector::from_value(part_of(deployment, "spec.selector"));
  if (!selector || selector->everything()) {
    return ports_.log.error("deployment " + pass.key() + " has an invalid or empty spec.selector");
  }
  Claims claims = claim(deployment, *selector, sets_by_owner_.owned_by(deployment.uid()),
                        sets_by_owner_.orphans(deployment.ns(), *selector),
                        [](const Object& set) { return !set.terminating(); });
  send_claims(pass, deployment, claims);
  auto taken = [&](const std::string& name) { return bool(sets_.find(deployment.ns(), name)); };
  auto pods = [&](const Object& set) { return has_pods(set); };
  Plan next = plan({deployment, std::move(claims.owned), taken, pods, canaries_.holds(deployment)},
                   ports_.clock.wall_seconds());
  if (!next.starts_rollout || canaries_.are_known(pass, deployment)) act(pass, deployment, next);
}

void Deployments::act(kit::Pass& pass, const Object& deployment, const Plan& plan) {
  if (plan.create) {
    pass.create(*sets_.options().kind, deployment.ns(), *plan.create);
    recorder_.normal(deployment, "ScalingReplicaSet", plan.event, "", pass.cause());
  }
  for (const Change& c : plan.changes) {
    // The precondition fails if the set changed meanwhile; the next pass decides again.
    pass.merge_patch(c.set.key(), c.patch, "", c.set.uid(), c.set.revision());
    if (!c.event.empty()) {
      recorder_.normal(deployment, "ScalingReplicaSet", c.event, "", pass.cause());
    }
  }
  for (const Object& s : plan.remove) pass.remove(s.key(), s.uid());
  if (!plan.metadata_patch.empty()) {
    pass.merge_patch(deployment.key(), plan.metadata_patch, "", deployment.uid());
  }
  if (!plan.status_patch.empty()) {
    pass.tell_status(deployment.key(), plan.status_patch, plan.urgent, deployment.uid());
  }
  if (plan.retry_in) pass.again_after(std::chrono::seconds(*plan.retry_in));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Deployments>(shared);
}

}  // namespace kubus::controllers::deployment
