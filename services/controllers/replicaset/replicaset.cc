// Maintains the number of Pods of each ReplicaSet: adopts matching Pods without a controller,
// releases those that don't match any more, creates and deletes. Loop thread only.
#include "services/controllers/replicaset/replicaset.h"

#include "bus/kit/reconciler.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/pods/replacement.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pod_owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/replicaset/plan.h"
#include "services/controllers/replicaset/stranded.h"
#include "services/controllers/values.h"

namespace kubus::controllers::replicaset {

namespace json = boost::json;

constexpr int kDelays = 3;  // only a status waits for the readiness of Pods
constexpr bus::Duration kNamespaceRetry = std::chrono::seconds(5);

class ReplicaSets : public Controller {
 public:
  ReplicaSets(Shared& shared, const schema::KindInfo& kind, const std::string& component);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void wake(const std::string& key, const PodOwners::News& news);
  void reconcile(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& set, const Plan& plan);

  bus::Ports ports_;
  kit::Informer& sets_;
  kit::Informer& pods_;
  kit::Informer& namespaces_;
  PodOwners owners_;
  kit::Recorder recorder_;
  PodControl pod_control_;
  kit::Reconciler reconciler_;
  std::optional<StrandedPods> stranded_;  // not for ReplicationControllers
};

ReplicaSets::ReplicaSets(Shared& shared, const schema::KindInfo& kind, const std::string& component)
    : ports_(shared.ports),
      sets_(shared.informers.of(kind.group, kind.resource)),
      pods_(shared.informers.of("", "pods")),
      namespaces_(shared.informers.metadata("", "namespaces")),
      owners_(shared, sets_,
              [this](const std::string& key, const PodOwners::News& news) { wake(key, news); }),
      recorder_(shared.ports, shared.client, {.component = component, .combine = true}),
      // The status reports a failure in a pass of its own; the failed write is retried with
      // backoff.
      pod_control_(shared, recorder_, [this](const std::string& key) { reconciler_.add(key); }),
      reconciler_(shared.ports, shared.client, {.name = kind.singular}, {&sets_, &pods_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  if (kind.builtin_resource() == "replicasets") stranded_.emplace(shared, reconciler_);
  sets_.on_change([this](const kit::Informer::Change& c) {
    if (!c.now && c.before) pod_control_.forget(key_of(c.before));
  });
}

// Routine news and the Pods that a set has created or deleted itself change only its status.
void ReplicaSets::wake(const std::string& key, const PodOwners::News& news) {
  bus::Duration delay = kDelays * news.delay;
  if (news.routine || reconciler_.wrote(key, news.revision))
    delay = std::max(delay, reconciler_.gather_time());
  reconciler_.add(key, news.revision, delay);
}

void ReplicaSets::reconcile(kit::Pass& pass) {
  Object set = find(sets_, pass.key());
  if (!set) return;
  auto pods = owners_.claim(pass, set, {}, active);
  if (!pods) return;
  Observed observed{set, *std::move(pods), pod_control_.failure(pass.key())};
  if (stranded_) stranded_->find_in(pass, &observed);
  act(pass, set, plan(observed, ports_.clock.wall_seconds()));
}

void ReplicaSets::act(kit::Pass& pass, const Object& set, const Plan& plan) {
  if (plan.create == 0 && plan.remove.empty()) pod_control_.forget(pass.key());
  // The store refuses Pods in a terminating namespace. The cache may show an earlier one.
  Object ns = plan.create > 0 ? namespaces_.find("", set.ns()) : Object();
  if (ns && ns.terminating()) {
    pass.again_after(kNamespaceRetry);
  } else if (plan.create > 0) {
    auto count = static_cast<size_t>(plan.create);
    const json::object pod_template = part_of(set, "spec.template");
    pod_control_.create(pass, set, count, [&](size_t i) {
      json::object pod = pod_from_template(set, pod_template, pod_control_.random_name(set));
      if (size_t left = count - 1 - i; left < plan.replace.size()) {
        make_object(make_object(pod, "metadata"), "annotations")[pods::kReplacesAnnotation] =
            plan.replace[left].name();
      }
      if (i < plan.numbers.size()) {
        make_object(make_object(pod, "metadata"), "annotations")[containers::kReplica] =
            std::to_string(plan.numbers[i]);
      }
      return pod;
    });
  }
  if (!plan.remove.empty()) pod_control_.remove(pass, set, plan.remove);
  bool waits = !plan.status_patch.empty() && !plan.urgent && pass.defer_status(plan.status_wait);
  if (!plan.status_patch.empty() && !waits)
    pass.merge_patch(set.key(), plan.status_patch, "status", set.uid());
  if (plan.retry_in) pass.again_after(std::chrono::seconds(*plan.retry_in));
}

std::unique_ptr<Controller> create_for(Shared& shared, const schema::KindInfo& kind,
                                       const std::string& component) {
  return std::make_unique<ReplicaSets>(shared, kind, component);
}

std::unique_ptr<Controller> create(Shared& shared) {
  return create_for(shared, schema::builtin_kind("apps", "replicasets"), "replicaset-controller");
}

}  // namespace kubus::controllers::replicaset
