// Maintains the Pods of each StatefulSet: numbered ones with stable names and claims, which are
// created, updated and deleted in order. Loop thread only.
#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/batched_creates.h"
#include "services/controllers/controller.h"
#include "services/controllers/failure_delays.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pod_owners.h"
#include "services/controllers/revisions/cache.h"
#include "services/controllers/statefulset/members.h"
#include "services/controllers/statefulset/plan.h"

namespace kubus::controllers::statefulset {

namespace json = boost::json;

class StatefulSets : public Controller {
 public:
  explicit StatefulSets(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_claim(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& set, const Plan& plan);
  void create_claims(kit::Pass& pass, const Object& set, const std::vector<json::object>& claims);

  bus::Ports ports_;
  kit::Informer& sets_;
  kit::Informer& pods_;
  kit::Informer& claims_;  // metadata only
  kit::Informer& revisions_;
  PodOwners owners_;
  revisions::Cache revision_cache_;
  kit::Recorder recorder_;
  PodControl pod_control_;
  FailureDelays delays_;
  kit::Reconciler reconciler_;
};

StatefulSets::StatefulSets(Shared& shared)
    : ports_(shared.ports),
      sets_(shared.informers.of("apps", "statefulsets")),
      pods_(shared.informers.of("", "pods")),
      claims_(shared.informers.metadata("", "persistentvolumeclaims")),
      revisions_(shared.informers.of("apps", "controllerrevisions")),
      owners_(shared, sets_,
              [this](const std::string& key, Revision revision, bus::Duration delay) {
                reconciler_.add(key, revision, delay);
              }),
      revision_cache_(
          shared, *sets_.options().kind,
          [this](const std::string& key, Revision revision) { reconciler_.add(key, revision); }),
      recorder_(shared.ports, shared.client, {.component = "statefulset-controller"}),
      pod_control_(shared, recorder_, [this](const std::string& key) { reconciler_.add(key); }),
      reconciler_(shared.ports, shared.client, {.name = "statefulset"},
                  {&sets_, &pods_, &claims_, &revisions_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  sets_.on_change([this](const kit::Informer::Change& c) {
    if (c.now || !c.before) return;
    pod_control_.forget(key_of(c.before));
    delays_.forget(c.before);
  });
  claims_.on_change([this](const kit::Informer::Change& c) { on_claim(c); });
}

void StatefulSets::on_claim(const kit::Informer::Change& change) {
  if (change.before && change.now && same_lifecycle(change.before, change.now)) return;
  for (const std::string& key : possible_sets(change.now ? change.now : change.before)) {
    if (find(sets_, key)) reconciler_.add(key, revision_of(change));
  }
}

void StatefulSets::reconcile(kit::Pass& pass) {
  Object set = find(sets_, pass.key());
  if (!set) return;
  json::value whole = codec::to_value(set.kind(), set.bytes(), {}, patch::FieldsForm::kOpaque);
  const json::object& value = whole.as_object();
  auto pods = owners_.claim(pass, set, value, [&](const Object& pod) {
    return !pod.terminating() && ordinal_of(set, pod.name());
  });
  if (!pods) return;
  int64_t now = ports_.clock.wall_seconds();
  auto claim = [&](const std::string& name) { return claims_.find(set.ns(), name); };
  auto replace_in = [&](const Object& pod) { return delays_.left(set, pod.name(), pod, now); };
  revisions::History history(set, value,
                             revision_cache_.claim(pass, set, *owners_.selector_of(set, value)));
  act(pass, set,
      plan({set, value, *pods, history, revision_cache_.taken(set), claim, replace_in}, now));
}

void StatefulSets::act(kit::Pass& pass, const Object& set, const Plan& plan) {
  revisions::send(pass, set, plan.revisions);
  create_claims(pass, set, plan.create_claims);
  for (const ClaimChange& c : plan.claim_changes)
    pass.merge_patch(c.claim.key(), c.patch, "", c.claim.uid(), c.claim.revision());
  if (!plan.create.empty()) {
    pod_control_.create(pass, set, plan.create.size(), [&](size_t i) { return plan.create[i]; });
  }
  if (!plan.remove.empty()) pod_control_.remove(pass, set, plan.remove);
  if (!plan.status_patch.empty()) {
    pass.tell_status(set.key(), plan.status_patch, plan.urgent, set.uid());
  }
  if (plan.retry_in) pass.again_after(std::chrono::seconds(*plan.retry_in));
}

void StatefulSets::create_claims(kit::Pass& pass, const Object& set,
                                 const std::vector<json::object>& claims) {
  auto report = [this, set, cause = pass.cause()](const std::vector<std::string>& names,
                                                  const Result<kit::Answer>& answer) {
    for (size_t i = 0; answer && i < names.size(); ++i) {
      Status ok = kit::status_of(answer->outcome(i));
      if (ok) continue;
      recorder_.warning(set, "FailedCreate",
                        "Error creating claim " + names[i] + ": " + ok.error().message, "", cause);
    }
  };
  BatchedCreates batch(pass, *claims_.options().kind, set.ns(), report);
  for (const json::object& claim : claims) {
    if (Status ok = batch.add(claim); !ok)
      recorder_.warning(set, "FailedCreate", ok.error().message, "", pass.cause());
  }
  batch.send();
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<StatefulSets>(shared);
}

}  // namespace kubus::controllers::statefulset
