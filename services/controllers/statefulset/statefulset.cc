// Maintains the Pods of each StatefulSet: numbered ones with stable names and claims, which are
// created, updated and deleted in order. Loop thread only.
#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/storage/v1/storage_generated.h"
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

constexpr bus::Duration kGrowthDelay =
    std::chrono::milliseconds(100);  // many claims change at once

class StatefulSets : public Controller {
 public:
  explicit StatefulSets(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(fence);
    growth_.set_fence(std::move(fence));
  }

 private:
  void on_claim(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  void grow_claims(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& set, const Plan& plan);
  void create_claims(kit::Pass& pass, const Object& set, const std::vector<json::object>& claims);

  bus::Ports ports_;
  kit::Informer& sets_;
  kit::Informer& pods_;
  kit::Informer& claims_;
  kit::Informer& classes_;
  kit::Informer& revisions_;
  PodOwners owners_;
  revisions::Cache revision_cache_;
  kit::Recorder recorder_;
  PodControl pod_control_;
  FailureDelays delays_;
  kit::Reconciler reconciler_;
  kit::Reconciler growth_;  // of claims; its failures must not delay Pods
};

StatefulSets::StatefulSets(Shared& shared)
    : ports_(shared.ports),
      sets_(shared.informers.of("apps", "statefulsets")),
      pods_(shared.informers.of("", "pods")),
      claims_(shared.informers.of("", "persistentvolumeclaims")),
      classes_(shared.informers.of("storage.k8s.io", "storageclasses")),
      revisions_(shared.informers.of("apps", "controllerrevisions")),
      owners_(shared, sets_,
              [this](const std::string& key, const PodOwners::News& news) {
                reconciler_.add(key, news.revision, news.delay);
              }),
      revision_cache_(
          shared, *sets_.options().kind,
          [this](const std::string& key, Revision revision) { reconciler_.add(key, revision); }),
      recorder_(shared.ports, shared.client, {.component = "statefulset-controller"}),
      pod_control_(shared, recorder_, [this](const std::string& key) { reconciler_.add(key); }),
      reconciler_(shared.ports, shared.client, {.name = "statefulset"},
                  {&sets_, &pods_, &claims_, &revisions_},
                  [this](kit::Pass& pass) { reconcile(pass); }),
      growth_(shared.ports, shared.client, {.name = "statefulset-claims"},
              {&sets_, &claims_, &classes_}, [this](kit::Pass& pass) { grow_claims(pass); }) {
  classes_.on_change([this](const kit::Informer::Change& c) {
    for (const auto& [name, set] : sets_.all()) growth_.add(key_of(set), revision_of(c));
  });
  sets_.on_change([this](const kit::Informer::Change& c) {
    bool same = c.before && c.now && c.before.uid() == c.now.uid() &&
                c.before.generation() == c.now.generation();
    if (c.now && !same) growth_.add(key_of(c.now), revision_of(c));
    if (c.now || !c.before) return;
    pod_control_.forget(key_of(c.before));
    delays_.forget(c.before);
  });
  claims_.on_change([this](const kit::Informer::Change& c) { on_claim(c); });
}

void StatefulSets::on_claim(const kit::Informer::Change& change) {
  bool same = change.before && change.now && same_lifecycle(change.before, change.now);
  for (const std::string& key : possible_sets(change.now ? change.now : change.before)) {
    if (!find(sets_, key)) continue;
    if (!same) reconciler_.add(key, revision_of(change));
    growth_.add(key, revision_of(change), kGrowthDelay);
  }
}

void StatefulSets::grow_claims(kit::Pass& pass) {
  Object set = find(sets_, pass.key());
  if (!set || set.terminating()) return;
  json::value whole = codec::to_value(set.kind(), set.bytes(), {}, patch::FieldsForm::kOpaque);
  for (const ClaimChange& c : undersized_claims(set, whole.as_object(), claims_.all())) {
    auto warn = [this, set, claim = c.claim, cause = pass.cause()](const std::string& why) {
      recorder_.warning(set, "FailedResize",
                        "Claim " + std::string(claim.name()) + " keeps its size: " + why, "",
                        cause);
    };
    Object of = classes_.find("", storage::class_of_claim(c.claim).value_or(""));
    if (!of || !of.as<storage::v1::StorageClass>()->allow_volume_expansion().value_or(false)) {
      warn("it needs a StorageClass with allowVolumeExpansion");
      continue;
    }
    kit::WriteOptions options;
    options.uid = c.claim.uid();
    options.revision = c.claim.revision();
    pass.send(kit::merge_patch_request(c.claim.key(), c.patch, options),
              [warn](const Result<kit::Answer>& answer) {
                Status ok = answer ? kit::status_of(answer->outcome()) : Status();
                if (!ok && ok.error().code != Code::kConflict) warn(ok.error().message);
              });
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
  if (!history.present() && revision_cache_.has_predecessor(set)) return;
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
