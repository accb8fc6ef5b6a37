// Maintains one Pod of each DaemonSet on every node that its template fits. Loop thread only.
#include "bus/kit/reconciler.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/controller.h"
#include "services/controllers/daemonset/placement.h"
#include "services/controllers/daemonset/plan.h"
#include "services/controllers/failure_delays.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pod_owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/revisions/cache.h"

namespace kubus::controllers::daemonset {

namespace json = boost::json;

namespace {

constexpr bus::Duration kNodeDelay = std::chrono::milliseconds(100);  // many nodes come at once

}  // namespace

class DaemonSets : public Controller {
 public:
  explicit DaemonSets(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_node(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& set, const json::object& value, const Plan& plan,
           const revisions::History& history);

  bus::Ports ports_;
  kit::Informer& sets_;
  kit::Informer& pods_;
  kit::Informer& nodes_;
  kit::Informer& revisions_;
  PodOwners owners_;
  revisions::Cache revision_cache_;
  kit::Recorder recorder_;
  PodControl pod_control_;
  FailureDelays delays_;
  kit::Reconciler reconciler_;
};

DaemonSets::DaemonSets(Shared& shared)
    : ports_(shared.ports),
      sets_(shared.informers.of("apps", "daemonsets")),
      pods_(shared.informers.of("", "pods")),
      nodes_(shared.informers.of("", "nodes")),
      revisions_(shared.informers.of("apps", "controllerrevisions")),
      owners_(shared, sets_,
              [this](const std::string& key, const PodOwners::News& news) {
                reconciler_.add(key, news.revision, news.delay);
              }),
      revision_cache_(
          shared, *sets_.options().kind,
          [this](const std::string& key, Revision revision) { reconciler_.add(key, revision); }),
      recorder_(shared.ports, shared.client,
                {.component = "daemonset-controller", .combine = true}),
      pod_control_(shared, recorder_, [this](const std::string& key) { reconciler_.add(key); }),
      reconciler_(shared.ports, shared.client, {.name = "daemonset"},
                  {&sets_, &pods_, &nodes_, &revisions_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  sets_.on_change([this](const kit::Informer::Change& c) {
    if (c.now || !c.before) return;
    pod_control_.forget(key_of(c.before));
    delays_.forget(c.before);
  });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
}

// Most changes of a node concern no set: its status changes all the time.
void DaemonSets::on_node(const kit::Informer::Change& change) {
  for (const auto& [name, set] : sets_.all()) {
    Fit before = change.before ? fit_of(set, change.before) : Fit::kNone;
    Fit now = change.now ? fit_of(set, change.now) : Fit::kNone;
    if (before != now) reconciler_.add(key_of(set), revision_of(change), kNodeDelay);
  }
}

void DaemonSets::reconcile(kit::Pass& pass) {
  Object set = find(sets_, pass.key());
  if (!set) return;
  json::value whole = codec::to_value(set.kind(), set.bytes(), {}, patch::FieldsForm::kOpaque);
  const json::object& value = whole.as_object();
  auto pods = owners_.claim(pass, set, value, active);
  if (!pods) return;
  int64_t now = ports_.clock.wall_seconds();
  auto replace_in = [&](const Object& pod) { return delays_.left(set, target_of(pod), pod, now); };
  revisions::History history(set, value,
                             revision_cache_.claim(pass, set, *owners_.selector_of(set, value)));
  if (!history.present() && revision_cache_.has_predecessor(set)) return;
  act(pass, set, value,
      plan({set, value, nodes_.all(), *pods, history, revision_cache_.taken(set), replace_in}, now),
      history);
}

void DaemonSets::act(kit::Pass& pass, const Object& set, const json::object& value,
                     const Plan& plan, const revisions::History& history) {
  revisions::send(pass, set, plan.revisions);
  if (!plan.create.empty()) {
    pod_control_.create(pass, set, plan.create.size(), [&](size_t i) {
      return pod_for(set, value, *history.present(), plan.create[i], pod_control_.random_name(set));
    });
  }
  if (!plan.remove.empty()) pod_control_.remove(pass, set, plan.remove);
  if (!plan.status_patch.empty()) {
    pass.tell_status(set.key(), plan.status_patch, plan.urgent, set.uid());
  }
  if (plan.retry_in) pass.again_after(std::chrono::seconds(*plan.retry_in));
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<DaemonSets>(shared);
}

}  // namespace kubus::controllers::daemonset
