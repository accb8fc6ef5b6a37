// Binds PersistentVolumeClaims to PersistentVolumes, creates the volumes of kubus.io/local and the
// claims of ephemeral volumes, protects what is in use, and reclaims volumes. Loop thread only.
#include <boost/json/serialize.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/controllers/controller.h"
#include "services/controllers/pods.h"
#include "services/controllers/volumes/claim_plan.h"
#include "services/controllers/volumes/claim_users.h"
#include "services/controllers/volumes/provision.h"
#include "services/controllers/volumes/sender.h"
#include "services/controllers/volumes/volume_plan.h"
#include "services/controllers/volumesnapshots/caches.h"

namespace kubus::controllers::volumes {
namespace {

constexpr bus::Duration kCatchUp = std::chrono::milliseconds(50);

bus::LaneId pods_lane() {
  return {"", "pods", "", "", ""};
}

// Only this version is deleted: an undo may have attached the volume meanwhile.
wire::RequestT removal_of(const Object& volume, int64_t waiting_seconds) {
  kit::WriteOptions same;
  same.uid = volume.uid();
  same.revision = volume.revision();
  if (waiting_seconds == 0) return kit::delete_request(volume.key(), std::nullopt, same);
  boost::json::object mark;
  mark["metadata"].emplace_object()["annotations"].emplace_object()[storage::kWaitingSeconds] =
      std::to_string(waiting_seconds);
  wire::RequestT out = kit::merge_patch_request(volume.key(), boost::json::serialize(mark), same);
  out.operations.push_back(
      std::move(kit::delete_request(volume.key(), std::nullopt, {}).operations[0]));
  out.atomic = true;
  return out;
}

bool succeeded(const Result<kit::Answer>& answer) {
  return answer && kit::status_of(answer->outcome());
}

}  // namespace

class Volumes : public Controller {
 public:
  explicit Volumes(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override;

 private:
  void on_claim(const kit::Informer::Change& change);
  void on_volume(const kit::Informer::Change& change);
  void note_release(const kit::Informer::Change& change);
  void on_node(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void wake_unbound(const std::string* storage_class, Revision revision);

  void reconcile_claim(kit::Pass& pass);
  void release_claim(kit::Pass& pass, const Object& claim);
  void request_head(const std::string& claim);
  void reconcile_volume(kit::Pass& pass);
  void confirm(const Object& volume);
  void reconcile_pod(kit::Pass& pass);
  void reconcile_class(kit::Pass& pass);
  void act(kit::Pass& pass, const Object& about, const Plan& plan);

  int64_t monotonic_seconds() const {
    return bus::Duration(ports_.clock.now().ns) / std::chrono::seconds(1);
  }

  bus::Ports ports_;
  kit::Client& client_;
  std::chrono::seconds keep_;  // the files of deleted claims
  kit::Informer &claims_, &volumes_, &classes_, &nodes_, &pods_, &namespaces_;
  ClaimUsers users_;
  Shared& shared_;
  kit::Informer& snapshots_;  // only clones wait for it
  Sender sender_;
  std::map<std::string, std::string> binding_;  // claims by the volume that they are being bound to
  std::set<std::string> unbound_;               // claims
  std::map<std::string, std::string> gone_;     // uids of deleted claims, by their volume
  std::map<std::string, Revision> heads_;       // of the Pods' lane, by the claim to be released
  std::map<std::string, int64_t> released_;     // seconds of the monotonic clock, by volume
  std::map<std::string, PoolShare> promised_;   // by claim, until its next pass
  kit::Reconciler claim_reconciler_, volume_reconciler_, pod_reconciler_, class_reconciler_;
  Lifetime lifetime_;
};

Volumes::Volumes(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      keep_(shared.settings.keep_volumes),
      claims_(shared.informers.of("", "persistentvolumeclaims")),
      volumes_(shared.informers.of("", "persistentvolumes")),
      classes_(shared.informers.of("storage.k8s.io", "storageclasses")),
      nodes_(shared.informers.of("", "nodes")),
      pods_(shared.informers.of("", "pods")),
      namespaces_(shared.informers.of("", "namespaces")),
      users_(pods_),
      shared_(shared),
      snapshots_(shared.informers.of("kubus.io", "localsnapshots")),
      sender_(shared, "persistentvolume-controller"),
      claim_reconciler_(shared.ports, shared.client, {.name = "volumes-claims"},
                        {&claims_, &volumes_, &classes_, &nodes_, &pods_},
                        [this](kit::Pass& pass) { reconcile_claim(pass); }),
      volume_reconciler_(shared.ports, shared.client, {.name = "volumes"},
                         {&claims_, &volumes_, &nodes_, &namespaces_},
                         [this](kit::Pass& pass) { reconcile_volume(pass); }),
      pod_reconciler_(shared.ports, shared.client, {.name = "volumes-ephemeral"},
                      {&claims_, &pods_}, [this](kit::Pass& pass) { reconcile_pod(pass); }),
      class_reconciler_(shared.ports, shared.client, {.name = "volumes-class"},
                        {&classes_, &nodes_}, [this](kit::Pass& pass) { reconcile_class(pass); }) {
  claims_.on_change([this](const kit::Informer::Change& c) { on_claim(c); });
  volumes_.on_change([this](const kit::Informer::Change& c) { on_volume(c); });
  classes_.on_change([this](const kit::Informer::Change& c) {
    wake_unbound(nullptr, revision_of(c));
    if (!c.now) class_reconciler_.add(std::string(storage::kSnapshotClass), revision_of(c));
  });
  snapshots_.on_change([this](const kit::Informer::Change& c) {
    for (const std::string& key : unbound_) {
      if (Object claim = find(claims_, key); claim && snapshots::data_source_of(claim))
        claim_reconciler_.add(key, revision_of(c));
    }
  });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
}

void Volumes::set_fence(std::optional<kit::Fence> fence) {
  claim_reconciler_.set_fence(fence);
  volume_reconciler_.set_fence(fence);
  class_reconciler_.set_fence(fence);
  pod_reconciler_.set_fence(std::move(fence));
}

// ---- events ----

void Volumes::on_claim(const kit::Informer::Change& c) {
  const Object& claim = c.now ? c.now : c.before;
  std::string key = key_of(claim), volume = storage::volume_of(claim);
  if (c.now && !storage::is_bound(c.now)) {
    unbound_.insert(key);
  } else {
    unbound_.erase(key);
  }
  if (c.before && (!c.now || c.before.uid() != c.now.uid())) {
    sender_.forget(c.before);
    heads_.erase(key);
    if (std::string pod = controller_key(c.before, *pods_.options().kind); !pod.empty())
      pod_reconciler_.add(pod, revision_of(c));
    if (std::string old = storage::volume_of(c.before); !old.empty())
      volume_reconciler_.add("/" + old, revision_of(c));
  }
  if (!volume.empty()) volume_reconciler_.add("/" + volume, revision_of(c));
  claim_reconciler_.add(key, revision_of(c));
}

void Volumes::on_volume(const kit::Informer::Change& c) {
  const Object& volume = c.now ? c.now : c.before;
  std::string claim = storage::claim_key_of(volume);
  note_release(c);
  if (!c.now || !claim.empty()) binding_.erase(std::string(volume.name()));
  if (!c.now) {
    gone_.erase(key_of(volume));
    sender_.forget(volume);
  }
  volume_reconciler_.add(key_of(volume), revision_of(c));
  if (std::string old = c.before ? storage::claim_key_of(c.before) : ""; !old.empty())
    claim_reconciler_.add(old, revision_of(c));
  if (!claim.empty()) {
    claim_reconciler_.add(claim, revision_of(c));
  } else if (c.now) {
    std::string storage_class = storage::class_of_volume(volume);
    wake_unbound(&storage_class, revision_of(c));
  }
}

// Kept files expire by the monotonic clock, so that no jump of the wall clock deletes them. The
// age of a release that this process didn't observe is taken from its timestamp.
void Volumes::note_release(const kit::Informer::Change& c) {
  auto released = [](const Object& volume) {
    return volume && storage::phase_of(volume) == "Released";
  };
  if (!released(c.now)) {
    released_.erase(key_of(c.now ? c.now : c.before));
  } else if (!released(c.before) ||
             storage::claim_uid_of(c.before) != storage::claim_uid_of(c.now)) {
    int64_t age = c.before ? 0 : ports_.clock.wall_seconds() - storage::released_at(c.now);
    released_[key_of(c.now)] = monotonic_seconds() - std::max<int64_t>(age, 0);
  }
}

// Nobody deletes the directories of a deleted node.
void Volumes::on_node(const kit::Informer::Change& c) {
  if (!c.now || !c.before || !c.now.has_labels_of(c.before)) wake_unbound(nullptr, revision_of(c));
  if (storage::pool_bytes(c.now) > storage::pool_bytes(c.before))
    class_reconciler_.add(std::string(storage::kSnapshotClass), revision_of(c));
  if (c.now) return;
  for (const auto& [key, volume] : volumes_.all()) {
    if (volume.label(storage::kHostname) == c.before.name())
      volume_reconciler_.add(key_of(volume), revision_of(c));
  }
}

void Volumes::on_pod(const kit::Informer::Change& c) {
  if (c.before) {
    for (const std::string& claim : claim_keys_of(c.before)) {
      Object found = find(claims_, claim);
      if (found && found.terminating()) claim_reconciler_.add(claim, revision_of(c));
    }
  }
  if (!c.now) return;
  for (const storage::PodClaim& claim : storage::claims_of(c.now)) {
    if (claim.ephemeral) pod_reconciler_.add(key_of(c.now), revision_of(c));
    std::string key = std::string(c.now.ns()) + "/" + claim.name;
    if (unbound_.contains(key) && !node_of(c.now).empty())
      claim_reconciler_.add(key, revision_of(c));
  }
}

// nullptr: of all classes.
void Volumes::wake_unbound(const std::string* storage_class, Revision revision) {
  for (const std::string& key : unbound_) {
    Object claim = find(claims_, key);
    bool concerned = claim && (storage_class == nullptr ||
                               storage::class_of_claim(claim).value_or("") == *storage_class);
    if (concerned) claim_reconciler_.add(key, revision);
  }
}

// ---- claims ----

void Volumes::reconcile_claim(kit::Pass& pass) {
  promised_.erase(pass.key());  // the informers show the last pass's writes by now
  Object claim = find(claims_, pass.key());
  if (!claim) return;
  if (claim.terminating()) return release_claim(pass, claim);
  const Object its_class = classes_.find("", storage::class_of_claim(claim).value_or(""));
  if (!snapshots_.synced() && snapshots::is_clone(claim, its_class))
    return pass.again_after(kRetry);
  const CloneSources sources{snapshots_.all(),
                             volumesnapshots::cached(shared_, snapshots::kVolumeSnapshots)};
  auto is_free = [&](const Object& volume) {
    auto at = binding_.find(std::string(volume.name()));
    return at == binding_.end() || at->second == pass.key();
  };
  act(pass, claim,
      plan_claim({claim, volumes_.all(), classes_.all(), nodes_.all(), is_free,
                  ports_.clock.wall_seconds(), users_.node_of_any(pass.key()), promised_,
                  &sources}));
}

// Removes the protection of a terminating claim once no Pod uses it. The cache of Pods may be
// behind, so it must first have reached what the store knew meanwhile.
void Volumes::release_claim(kit::Pass& pass, const Object& claim) {
  if (!storage::has_finalizer(claim, storage::kClaimProtection) || users_.any_of(pass.key())) {
    heads_.erase(pass.key());
    return;
  }
  auto head = heads_.find(pass.key());
  if (head == heads_.end()) return request_head(pass.key());
  if (pods_.position() < head->second) return pass.again_after(kCatchUp);
  heads_.erase(head);
  act(pass, claim,
      {.writes = {
           patch(claim, storage::patch_removing_finalizer(claim, storage::kClaimProtection))}});
}

void Volumes::request_head(const std::string& claim) {
  client_.call(kit::events_after_request(pods_lane(), pods_.position()),
               lifetime_.bind([this, claim](const Result<kit::Answer>& answer) {
                 if (succeeded(answer)) heads_[claim] = Revision(answer->outcome().head());
                 claim_reconciler_.add(claim, {}, succeeded(answer) ? bus::Duration(0) : kRetry);
               }));
}

// ---- volumes ----

void Volumes::reconcile_volume(kit::Pass& pass) {
  Object volume = find(volumes_, pass.key());
  if (!volume) return;
  std::string claim_key = storage::claim_key_of(volume);
  Object claim = claim_key.empty() ? Object() : find(claims_, claim_key);
  auto gone = gone_.find(pass.key());
  auto released = released_.find(pass.key());
  auto node = volume.label(storage::kHostname);
  bool is_last_copy = false;
  if (Object moved = volumes_.find("", volume.annotation(moves::kOldFilesOf).value_or(""))) {
    Object holder = nodes_.find("", moved.label(storage::kHostname).value_or(""));
    is_last_copy =
        !holder || status_of_condition(holder.as<core::v1::Node>()->status(), "Ready") != "True";
  }
  VolumePlan plan = plan_volume(
      {volume, claim, gone != gone_.end() && gone->second == storage::claim_uid_of(volume),
       !node || nodes_.find("", *node), ports_.clock.wall_seconds(), keep_.count(),
       released == released_.end() ? 0 : monotonic_seconds() - released->second,
       backups::restored_at(namespaces_.find("", "kube-system")), is_last_copy});
  if (plan.kept_for > 0) pass.again_after(std::chrono::seconds(plan.kept_for));
  if (plan.confirm) confirm(volume);
  if (plan.remove) pass.send(removal_of(volume, plan.waiting_seconds), [](const auto&) {});
  act(pass, volume, plan);
}

// Asks the store whether the volume's claim exists: the cache of claims may be behind, and a volume
// without a claim can lose its data.
void Volumes::confirm(const Object& volume) {
  std::string claim = storage::claim_key_of(volume), uid = storage::claim_uid_of(volume);
  size_t slash = claim.find('/');
  client_.get({claims_.options().kind, claim.substr(0, slash), claim.substr(slash + 1)},
              lifetime_.bind([this, key = key_of(volume), uid](const Result<Object>& found) {
                bool gone = found ? found->uid() != uid : found.error().code == Code::kNotFound;
                if (gone) gone_[key] = uid;
                volume_reconciler_.add(key, {}, gone ? bus::Duration(0) : kRetry);
              }));
}

// ---- ephemeral volumes ----

void Volumes::reconcile_pod(kit::Pass& pass) {
  Object pod = find(pods_, pass.key());
  if (!pod || !active(pod)) return;
  for (const storage::PodClaim& claim : storage::claims_of(pod)) {
    if (claim.ephemeral && !claims_.find(pod.ns(), claim.name))
      pass.create(*claims_.options().kind, pod.ns(), ephemeral_claim(pod, claim));
  }
}

// ---- the class of pools ----

void Volumes::reconcile_class(kit::Pass& pass) {
  auto has_pool = [](const auto& node) { return storage::pool_bytes(node.second) > 0; };
  if (!classes_.find("", storage::kSnapshotClass) && std::ranges::any_of(nodes_.all(), has_pool))
    pass.create(*classes_.options().kind, "", snapshot_class());
}

// ---- actions ----

void Volumes::act(kit::Pass& pass, const Object& about, const Plan& plan) {
  if (plan.share) promised_[pass.key()] = *plan.share;
  if (!plan.volume.empty()) binding_[plan.volume] = pass.key();
  sender_.send(pass, about, plan, [this, volume = plan.volume] { binding_.erase(volume); });
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Volumes>(shared);
}

}  // namespace kubus::controllers::volumes
