#include "services/controllers/replicaset/stranded.h"

#include <tuple>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/controllers/deployment/rollout.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/pods.h"
#include "services/controllers/taints.h"

namespace kubus::controllers::replicaset {
namespace {

// Changes of the Deployment's strategy and of a Pod's tolerations wake no set.
constexpr bus::Duration kStrandedRecheck = std::chrono::seconds(5);

// The template shows what the author has set: the store adds its tolerations only to Pods.
bool author_keeps_pods(const Object& set) {
  const auto* pod_template =
      get(set.as<apps::v1::ReplicaSet>()->spec(), &apps::v1::ReplicaSetSpec::template_);
  const auto* spec = get(pod_template, &core::v1::PodTemplateSpec::spec);
  return spec == nullptr || !text_of(spec->node_name()).empty() ||
         has_any(spec->tolerations(), [](const auto* t) {
           return tolerates(*t, nodelifecycle::kUnreachable, "", "NoExecute");
         });
}

// Reads the Pod, because a webhook may have added volumes or tolerations.
bool may_run_elsewhere(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  auto has_data = [](const core::v1::Volume* v) {
    return !v->config_map() && !v->secret() && !v->downward_api() && !v->projected() &&
           !v->empty_dir();
  };
  auto accepts_dead_node = [](const core::v1::Toleration* t) {
    return tolerates(*t, nodelifecycle::kUnreachable, "", "NoSchedule") ||
           (!t->toleration_seconds() &&
            tolerates(*t, nodelifecycle::kUnreachable, "", "NoExecute"));
  };
  return !has_any(spec->volumes(), has_data) && !has_any(spec->tolerations(), accepts_dead_node);
}

}  // namespace

bool may_run_twice(const Object& set, const kit::Informer& deployments) {
  OwnerRef ref = controller_of(set);
  Object owner = ref ? deployments.find(set.ns(), ref.name) : Object();
  return owner && owner.uid() == ref.uid && !author_keeps_pods(set) &&
         deployment::limits_of(owner).surge > 0;
}

bool may_move(const Object& pod) {
  auto accepts_cordon = [](const core::v1::Toleration* t) {
    return tolerates(*t, nodelifecycle::kUnschedulable, "", "NoSchedule");
  };
  return may_run_elsewhere(pod) &&
         !has_any(pod.as<core::v1::Pod>()->spec()->tolerations(), accepts_cordon);
}

StrandedPods::StrandedPods(Shared& shared, kit::Reconciler& reconciler)
    : nodes_(shared.informers.of("", "nodes")),
      deployments_(shared.informers.of("apps", "deployments")),
      pods_(shared.informers.index("", "pods")),
      reconciler_(reconciler) {
  reconciler.follow(nodes_);
  reconciler.follow(deployments_);
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  shared.informers.of("kubus.io", "clustersettings")
      .on_change([this](const kit::Informer::Change& c) {
        enabled_ = nodelifecycle::replaces_pods_early(c.now);
      });
}

void StrandedPods::on_node(const kit::Informer::Change& change) {
  auto state = [](const Object& node) {
    return std::tuple(!node, nodelifecycle::is_unreachable(node), nodelifecycle::is_dead(node),
                      nodelifecycle::is_leaving(node));
  };
  if (state(change.before) == state(change.now)) return;
  std::string name((change.now ? change.now : change.before).name());
  steady_.erase(name);
  if (change.now && !nodelifecycle::is_unreachable(change.now) &&
      !nodelifecycle::is_leaving(change.now))
    steady_.insert(name);
  if (!nodes_.synced()) return;
  for (const Object& pod : pods_.on_node(name)) {
    std::string key = controller_key(pod, schema::builtin_kind("apps", "replicasets"));
    if (!key.empty()) reconciler_.add(key, revision_of(change));
  }
}

void StrandedPods::find_in(kit::Pass& pass, Observed* observed) const {
  std::vector<Object> lost;
  for (const Object& pod : observed->pods) {
    std::string_view name = node_of(pod);
    if (name.empty() || steady_.contains(name) || !active(pod)) continue;
    Object node = nodes_.find("", name);
    if (!node || nodelifecycle::is_unreachable(node)) observed->unreachable.insert(pod.name());
    bool is_dead = node ? nodelifecycle::is_dead(node) : enabled_;
    if (is_dead || (nodelifecycle::is_leaving(node) && may_move(pod))) lost.push_back(pod);
  }
  if (lost.empty() || author_keeps_pods(observed->set)) return;
  pass.again_after(kStrandedRecheck);
  if (!may_run_twice(observed->set, deployments_)) return;
  for (const Object& pod : lost) {
    if (may_run_elsewhere(pod)) observed->stranded.insert(pod.name());
  }
}

}  // namespace kubus::controllers::replicaset
