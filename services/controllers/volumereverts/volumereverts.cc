// Takes VolumeReverts to the phase Stopped (kinds/storage/snapshots.h). Each step is one
// transaction, and holds only for the version of the revert that it has read. Loop thread only.
#include <fmt/format.h>

#include <ranges>

#include "bus/kit/requests.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/values.h"
#include "services/controllers/volumereverts/writers.h"

namespace kubus::controllers::volumereverts {
namespace {

using snapshots::RevertPhase;

constexpr int64_t kKeepSeconds = 7 * 86'400;
constexpr size_t kMaxEnded = 256;  // a transaction has up to 512 operations
// Reverts are few and depend on many kinds, so they are checked periodically.
constexpr std::chrono::milliseconds kCheck{200};

// Returns the transaction that reports the phase and ends the writers; empty if nothing changes.
wire::RequestT step_to(RevertPhase phase, const std::string& message, const Object& object,
                       const Writers& writers = {}) {
  wire::RequestT out;
  out.atomic = true;
  auto add = [&](wire::RequestT one) { out.operations.push_back(std::move(one.operations[0])); };
  for (const Object& one : writers.ending | std::views::take(kMaxEnded)) {
    const kit::WriteOptions same{.uid = std::string(one.uid())};
    if (one.terminating()) continue;
    if (one.kind().builtin_resource() != "replicasets") {
      add(kit::delete_request(one.key(), std::nullopt, same));
      out.operations.back()->propagation = wire::Propagation::Background;
    } else if (int_in(part_of(one, "spec"), "replicas") != 0) {
      add(kit::merge_patch_request(one.key(), R"({"spec":{"replicas":0}})", same));
    }
  }
  const snapshots::Revert revert(object);
  if (out.operations.empty() && phase == revert.phase && message == revert.message) return out;
  // The caches may have the revert, but not yet the templates from the same transaction.
  for (const Object& one : writers.templates)
    add(kit::merge_patch_request(one.key(), "{}",
                                 {.subresource = "status", .revision = one.revision()}));
  boost::json::object patch;
  patch["status"] = boost::json::object{{"phase", name_of(phase)}, {"message", message}};
  add(kit::merge_patch_request(object.key(), boost::json::serialize(patch),
                               {.subresource = "status", .revision = object.revision()}));
  return out;
}

std::vector<kit::Informer*> caches(Informers& informers) {
  std::vector<kit::Informer*> out = caches_of_writers(informers);
  out.push_back(&informers.of("kubus.io", "volumereverts"));
  for (const char* resource : {"nodes", "namespaces", "persistentvolumeclaims"})
    out.push_back(&informers.of("", resource));
  return out;
}

class VolumeReverts final : public Controller {
 public:
  explicit VolumeReverts(Shared& shared)
      : shared_(shared),
        reverts_(shared.informers.of("kubus.io", "volumereverts")),
        reconciler_(shared.ports, shared.client,
                    {.name = "volumereverts", .backoff_most = std::chrono::seconds(1)},
                    caches(shared.informers), [this](kit::Pass& pass) { reconcile(pass); }),
        snapshots_(shared.informers.of("kubus.io", "localsnapshots")),
        nodes_(shared.informers.of("", "nodes")),
        orphans_(shared.ports, shared.client, {.name = "localsnapshots"}, {&snapshots_, &nodes_},
                 [this](kit::Pass& pass) { delete_if_orphan(pass); }) {
    snapshots_.on_change([this](const kit::Informer::Change& c) {
      if (c.now) orphans_.add(key_of(c.now));
    });
    nodes_.on_change([this](const kit::Informer::Change& c) {
      if (c.now) return;
      // A deleted node may return.
      for (const auto& one : snapshots_.all())
        orphans_.add(key_of(one.second), {}, shared_.settings.node_grace);
    });
    reverts_.on_change([this](const kit::Informer::Change& c) {
      reconciler_.add(key_of(c.now ? c.now : c.before), revision_of(c));
    });
  }
  void set_fence(std::optional<kit::Fence> fence) override {
    reconciler_.set_fence(fence);
    orphans_.set_fence(fence);
  }

 private:
  // Otherwise only its node prunes an automatic snapshot.
  void delete_if_orphan(kit::Pass& pass) const {
    const Object object = find(snapshots_, pass.key());
    if (!object || object.terminating() || !snapshots::is_automatic_snapshot(object)) return;
    if (!nodes_.find("", snapshots::Snapshot(object).node)) pass.remove(object.key(), object.uid());
  }

  void reconcile(kit::Pass& pass) {
    const Object object = find(reverts_, pass.key());
    if (!object) return;
    const snapshots::Revert revert(object);
    if (revert.phase == RevertPhase::kSucceeded && replace_stranded(pass, object)) return;
    if (revert.has_ended()) return expire(pass, object);
    pass.again_after(kCheck);
    if (Status s = check(revert, object.ns()); !s)
      return pass.send(step_to(RevertPhase::kFailed, s.error().message, object));
    if (revert.phase == RevertPhase::kReverting) return;
    const auto writers =
        find_writers(shared_.informers, object, shared_.ports.clock.wall_seconds());
    if (!writers) return pass.send(step_to(RevertPhase::kFailed, writers.error().message, object));
    if (writers->ending.empty()) {
      return pass.send(
          step_to(RevertPhase::kStopped, "waiting for node " + revert.node, object, *writers));
    }
    const Object& last = writers->ending.back();
    const auto message = fmt::format("waiting for {}/{} to end", last.kind().singular, last.name());
    pass.send(step_to(revert.phase, message, object, *writers));
  }

  // Returns false once the time for that is over.
  bool replace_stranded(kit::Pass& pass, const Object& object) const {
    constexpr int64_t kWatchSeconds = 300;
    const snapshots::Revert revert(object);
    int64_t reverted_at = object.meta().creation_timestamp().value_or(0);
    if (const Object aside = snapshots_.find(object.ns(), revert.set_aside))
      reverted_at = std::max(reverted_at, snapshots::Snapshot(aside).time);
    const int64_t now = shared_.ports.clock.wall_seconds();
    if (revert.workloads.empty() || now > reverted_at + kWatchSeconds) return false;
    for (const Object& pod : find_stranded(shared_.informers, object, reverted_at, now))
      pass.remove(pod.key(), pod.uid());
    pass.again_after(std::chrono::seconds(1));
    return true;
  }

  Status check(const snapshots::Revert& revert, std::string_view ns) const {
    Informers& all = shared_.informers;
    if (revert.restore != moves::restore_of(all.of("", "namespaces").find("", "kube-system")))
      return Error(Code::kConflict, "the cluster was restored, and no earlier revert continues");
    if (!all.of("", "nodes").find("", revert.node))
      return Error(Code::kNotFound, "node " + revert.node + " was removed");
    for (const snapshots::Volume& volume : revert.volumes) {
      const Object claim = all.of("", "persistentvolumeclaims").find(ns, volume.claim);
      if (!claim || claim.terminating() || storage::volume_of(claim) != volume.name)
        return Error(Code::kNotFound, "pvc/" + volume.claim + " was deleted or replaced");
    }
    return {};
  }

  void expire(kit::Pass& pass, const Object& object) const {
    // A revert with a name of its own stays, or applying its manifest again would repeat it.
    if (object.meta().generate_name() == nullptr || object.terminating()) return;
    const int64_t left = object.meta().creation_timestamp().value_or(0) + kKeepSeconds -
                         shared_.ports.clock.wall_seconds();
    if (left > 0) return pass.again_after(std::chrono::seconds(left));
    pass.remove(object.key(), object.uid());
  }

  Shared shared_;
  kit::Informer& reverts_;
  kit::Reconciler reconciler_;
  kit::Informer &snapshots_, &nodes_;
  kit::Reconciler orphans_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<VolumeReverts>(shared);
}

}  // namespace kubus::controllers::volumereverts
