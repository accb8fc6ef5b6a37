// Takes VolumeMoves through the phases of kinds/storage/moves.h. Each step is one transaction, and
// holds only for the version of the move that it has read. Loop thread only.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/nodes/shutdown.h"
#include "services/common/kinds/pods/eviction.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/fenced_pods.h"
#include "services/common/kinds/storage/last_copy.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"
#include "services/controllers/volumemoves/survey.h"

namespace kubus::controllers::volumemoves {
namespace {

namespace json = boost::json;

// Of a move that has evicted Pods, until they can run again.
constexpr std::string_view kFinalizer = "kubus.io/evicted-pods";
constexpr int kMaxAttempts = 3;
constexpr int64_t kMaxPauseSeconds = 600, kRetrySeconds = 30, kKeepSeconds = 7 * 86'400;
// Moves are few and depend on many kinds, so they are checked periodically.
constexpr std::chrono::milliseconds kCheck{1000}, kCheckInPause{200};

// What the leader remembers of a move. The next one can start without it.
struct Memory {
  std::string refusal;  // of the last eviction or switch
  bus::Instant refused_at;
  int64_t pods_ending_at = 0;  // when it last saw an evicted Pod
};

std::string success_message(const moves::Move& move) {
  const moves::Volume& first = move.volumes.front();
  std::string out = fmt::format("moved from {} to {}", move.source, move.target);
  if (move.failover) {
    return fmt::format("failed over from {} to {}, whose copy has the writes until {}", move.source,
                       move.target, time_text(move.copy.time));
  }
  if (move.source == move.target) out = "converted on " + move.source;
  if (!first.new_class.empty())
    out += fmt::format("; pvc/{} now has the class {}", first.claim, first.new_class);
  // A standby has copies of the recent ones.
  if (move.standby.empty() && std::ranges::any_of(move.volumes, &moves::Volume::from_pool))
    out += "; snapshots stay in the pool of " + move.source +
           ", where they can be cloned but not reverted to";
  return out;
}

// One step of one move.
class MoveStep {
 public:
  MoveStep(Shared& shared, kit::Pass& pass, const Object& object, Memory& memory)
      : pass_(pass),
        object_(object),
        memory_(memory),
        survey_(shared.informers, object),
        move_(object),
        spec_(part_of(object, "spec")),
        now_(shared.ports.clock.wall_seconds()),
        held_(!memory.refusal.empty() &&
              shared.ports.clock.now() - memory.refused_at < pods::kEvictionRetry) {}

  Result<wire::RequestT> plan() {
    decide();
    request_.atomic = true;
    if (!status_) return status_.error();
    return std::move(request_);
  }

 private:
  void decide() {
    if (move_.has_ended()) return clean_up();
    pass_.again_after(move_.phase == moves::kStopping ? kCheckInPause : kCheck);
    if (move_.restore != moves::restore_of(survey_.find("namespaces", "kube-system")))
      return fail("Restored", "the cluster was restored, and no move from before that continues");
    if (object_.terminating()) return fail("Cancelled", "the move was deleted");
    if (!move_.is_active()) return begin();
    if (!move_.failover && !survey_.find("nodes", move_.source))
      return fail(
          moves::kSourceRemoved,
          fmt::format("node {} was removed; `kubus doctor` on {} names what had been copied",
                      move_.source, move_.target));
    if (std::string gone = missing_object(); !gone.empty())
      return fail("Cancelled", gone + " was deleted or replaced");
    if (move_.copy.state == moves::kFailed) return fail("CopyFailed", move_.copy.message);
    if (move_.failover) return await_promotion();
    move_.phase == moves::kCopying ? await_copy() : await_stop();
  }

  std::string missing_object() const {
    if (!survey_.find("nodes", move_.target)) return "node " + move_.target;
    for (const moves::Volume& one : move_.volumes) {
      Object claim = survey_.find("persistentvolumeclaims", one.claim);
      Object volume = survey_.find("persistentvolumes", one.name);
      if (!claim || claim.terminating()) return "pvc/" + one.claim;
      if (moves::node_of_movable(volume) != move_.source || volume.uid() != one.uid ||
          storage::claim_uid_of(volume) != claim.uid())
        return "the volume of pvc/" + one.claim;
    }
    if (!move_.standby.empty() && (!standby() || standby().uid() != move_.standby))
      return "the standby";
    return "";
  }

  Object standby() const { return survey_.standby_of(move_.volumes.front().claim); }

  // The cluster notices a little late that a machine has booted.
  bool awaits_standby() const {
    constexpr int64_t kNoticeSeconds = 10;
    return move_.failover && !move_.target.empty() && !survey_.is_ready(move_.target) &&
           now_ - object_.meta().creation_timestamp().value_or(0) < kNoticeSeconds;
  }

  // ---- phases ----

  void begin() {
    if (flag_in(spec_, "handled"))
      return fail("Refused", "it is a copy of an earlier move, as spec.handled shows");
    const std::string why = survey_.choose(&move_);
    if (awaits_standby()) return pass_.again_after(kCheckInPause);
    if (!why.empty()) return fail("Refused", why);
    json::array volumes;
    for (const moves::Volume& v : move_.volumes) volumes.push_back(moves::value_of(v));
    json::object status{
        {"source", move_.source}, {"target", move_.target}, {"volumes", volumes}, {"attempt", 1}};
    if (!move_.standby.empty()) status["standby"] = move_.standby;
    if (!move_.failover) return enter(moves::kCopying, "", copying_text(), std::move(status));
    // They would wait for the source without end.
    if (const std::vector<Object> rivals = survey_.rivals_of(move_); !rivals.empty()) {
      const Object& rival = rivals.front();
      if (rival.kind() == moves::kind() && moves::Move(rival).failover)
        return fail("Refused", fmt::format("volumemove/{} fails over already", rival.name()));
      return pass_.remove(rival.key(), rival.uid());
    }
    status["stopTime"] = time_text(now_);
    enter(moves::kStopping, "", "preparing the standby's copy", std::move(status));
  }

  // The source's Pods go in the switch, so that a failover that fails changes nothing.
  void await_promotion() {
    constexpr int64_t kPatienceSeconds = 120;
    if (held_) return fail("Refused", memory_.refusal);
    if (awaits_standby()) return;
    if (!survey_.is_ready(move_.target))
      return fail("CopyFailed", "node " + move_.target + " isn't ready");
    if (move_.copy.state != moves::kVerified) {
      if (now_ - move_.stop_time > kPatienceSeconds) return fail("CopyFailed", move_.message);
      return wait("", with_report("preparing the standby's copy"));
    }
    json::object status;
    for (const Object& pod : survey_.pods_of(move_)) {
      if (node_of(pod) != move_.source) continue;
      add(kit::delete_request(pod.key(), 0, {.uid = std::string(pod.uid())}));
      json::array addresses;
      for (ip::Family family : ip::kFamilies) {
        const std::string address = pods::address_of(pod, family);
        if (address.empty()) continue;
        addresses.emplace_back(address);
        make_array(status, "oldAddresses").emplace_back(address);
      }
      if (addresses.empty()) continue;
      add(kit::create_request(schema::builtin_kind("kubus.io", "addresssets"),
                              policy::kFencedNamespace,
                              policy::new_fenced_set(pod, move_.standby, addresses), {}));
    }
    switch_over(std::move(status));
  }

  void await_copy() {
    if (move_.attempt > 1 && (return_pods() || now_ - move_.phase_time < kRetrySeconds)) return;
    for (const std::string& node : {move_.source, move_.target}) {
      if (!survey_.is_ready(node)) return wait("NodeNotReady", "node " + node + " isn't ready");
    }
    if (!move_.standby.empty() && now_ - move_.phase_time > kRetrySeconds) {
      const standbys::State state = standbys::Standby(standby()).state;
      if (!state.has_copy() && !state.message.empty())
        return fail("CopyFailed", "the standby has no copy: " + state.message);
    }
    if (move_.copy.state == moves::kInterrupted) return wait("CopyError", move_.copy.message);
    if (move_.copy.state != moves::kCopied) return wait("", with_report(copying_text()));
    if (held_) return wait("Blocked", "the Pods can't be evicted: " + memory_.refusal);
    if (std::string why = survey_.check(move_); !why.empty()) return fail("Refused", why);
    enter(moves::kStopping, "", "stopping the Pods", json::object{{"stopTime", time_text(now_)}});
    if (!storage::has_finalizer(object_, kFinalizer))
      patch(object_.key(), storage::patch_adding_finalizer(object_, kFinalizer));
    evict();
  }

  void await_stop() {
    int64_t limit = number_in(spec_, "maxPauseSeconds", kMaxPauseSeconds);
    // Without the source, a failure would start no Pod, and delete the only copy in reach.
    if (now_ - move_.stop_time > limit && survey_.is_ready(move_.source))
      return fail("PauseTooLong", fmt::format("no switch within {} s: {}", limit, move_.message));
    if (!survey_.is_ready(move_.target))
      return retry("NodeNotReady", "node " + move_.target + " isn't ready");
    if (move_.copy.state == moves::kInterrupted) return retry("CopyError", move_.copy.message);
    bool verified = move_.copy.state == moves::kVerified, occupied = false, runs = false;
    for (const Object& pod : survey_.pods_of(move_)) {
      occupied |= node_of(pod) == move_.source;
      runs |= node_of(pod) == move_.source && !pod.terminating();
    }
    if (!verified && !survey_.is_ready(move_.source))
      return wait("NodeNotReady", "node " + move_.source +
                                      " isn't ready, and only it can prove that nothing writes");
    if (occupied && !runs) return wait("", "stopping the Pods");
    if (!occupied && !verified) return wait("", with_report("copying the last differences"));
    if (held_) return retry("Blocked", memory_.refusal);
    if (std::string why = survey_.check(move_); !why.empty()) return fail("Refused", why);
    runs ? evict() : switch_over();
  }

  void clean_up() {
    if (storage::has_finalizer(object_, kFinalizer)) {
      if (return_pods()) return pass_.again_after(kCheck);
      return patch(object_, storage::patch_removing_finalizer(object_, kFinalizer));
    }
    // A move with a name of its own stays, or applying its manifest again would repeat it.
    if (object_.meta().generate_name() == nullptr || object_.terminating()) return;
    int64_t left = move_.phase_time + kKeepSeconds - now_;
    if (left > 0) return pass_.again_after(std::chrono::seconds(left));
    pass_.remove(object_.key(), object_.uid());
  }

  // ---- Pods and volumes ----

  void evict() {
    // A shutdown stops the Pods in any case, so a disruption budget could only prolong their pause.
    const bool ignores_budgets =
        object_.annotation(nodes::kShutdownOf) == move_.source &&
        nodes::announced_shutdown(survey_.find("nodes", move_.source)) != nodes::Shutdown::kNone;
    for (const Object& pod : survey_.pods_of(move_)) {
      if (node_of(pod) != move_.source || pod.terminating()) continue;
      if (ignores_budgets) {
        add(kit::delete_request(pod.key(), std::nullopt, {.uid = std::string(pod.uid())}));
      } else {
        add(pods::eviction_of(pod, number_in(spec_, "gracePeriodSeconds", -1)));
      }
    }
  }

  // Binds the replacements of evicted Pods to a cordoned source, which no scheduler would do.
  // Returns whether more of them may come.
  bool return_pods() {
    Object source = survey_.find("nodes", move_.source);
    if (!source || source.field("spec.unschedulable") != "true") return false;
    for (const moves::Volume& one : move_.volumes) {
      if (moves::node_of_movable(survey_.find("persistentvolumes", one.name)) != move_.source)
        return false;
    }
    for (const Object& pod : survey_.pods_of(move_)) {
      if (pod.terminating()) memory_.pods_ending_at = now_;
      if (pod.terminating() || !node_of(pod).empty() || !survey_.is_ready(move_.source)) continue;
      json::object binding{{"metadata", json::object{{"name", pod.name()}, {"uid", pod.uid()}}},
                           {"target", json::object{{"kind", "Node"}, {"name", move_.source}}}};
      auto request = kit::create_request(pod.kind(), pod.ns(), binding, {.subresource = "binding"});
      if (request) pass_.send(*std::move(request));
    }
    if (memory_.pods_ending_at == 0 || !survey_.is_ready(move_.source))
      memory_.pods_ending_at = now_;
    return now_ - std::max(memory_.pods_ending_at, move_.phase_time) < kRetrySeconds;
  }

  void switch_over(json::object status = {}) {
    Object target = survey_.find("nodes", move_.target);
    if (control_plane::has_own_taint(target)) {
      json::object body;
      make_object(body, "spec")["taints"] = control_plane::taints_with(target, "PreferNoSchedule");
      patch(target, body);
    }
    for (const moves::Volume& one : move_.volumes) {
      // The node of a volume can't be changed. Without finalizers, its deletion leaves the files.
      Object volume = survey_.find("persistentvolumes", one.name);
      json::object leaves = annotated({}, moves::kMovedTo, move_.target);
      make_object(leaves, "metadata")["finalizers"] = nullptr;
      patch(volume, leaves);
      add(kit::delete_request(volume.key(), std::nullopt, {}));
      json::object moved =
          annotated(switched_volume(volume, one, target), moves::kMovedBy, object_.uid());
      if (!move_.standby.empty()) {
        moved = annotated(std::move(moved), standbys::kLeft,
                          standbys::left_after_switch(volume, move_.source, move_.standby));
      }
      add(kit::create_request(volume.kind(), "", moved, {}));
      patch(volume.key(), json::object{{"status", json::object{{"phase", "Bound"}}}},
            {.subresource = "status"});
      if (move_.standby.empty())
        add(kit::create_request(volume.kind(), "", kept_volume(volume, one.kept_as), {}));
      json::object claim = annotated({}, storage::kSelectedNode, move_.target);
      if (!one.new_class.empty()) {
        claim = annotated(std::move(claim), moves::kConvertedBy, object_.uid());
        make_object(claim, "spec")["storageClassName"] = one.new_class;
      }
      patch(survey_.find("persistentvolumeclaims", one.claim), claim);
    }
    if (!move_.standby.empty())
      add(kit::delete_request(standby().key(), std::nullopt, {.uid = move_.standby}));
    enter(moves::kSucceeded, "", success_message(move_), std::move(status));
    for (auto& operation : request_.operations) operation->field_manager = moves::kSwitchManager;
  }

  json::object kept_volume(const Object& volume, const std::string& name) const {
    json::object out = storage::moved_volume(volume, survey_.find("nodes", move_.source));
    json::object& meta = make_object(out, "metadata");
    meta["name"] = name;
    meta["finalizers"] = json::array{storage::kVolumeProtection, storage::kDirectoryFinalizer};
    meta.erase("ownerReferences");
    make_object(meta, "annotations").erase(moves::kMovedBy);
    json::object& spec = make_object(out, "spec");
    std::string path = string_in(object_in(spec, "local"), "path");
    make_object(spec, "local")["path"] = path.substr(0, path.rfind('/') + 1) + name;
    make_object(spec, "claimRef")["uid"] = object_.uid();
    spec["persistentVolumeReclaimPolicy"] = "Delete";
    return annotated(std::move(out), moves::kOldFilesOf, volume.name());
  }

  // ---- writes ----

  static json::object annotated(json::object object, std::string_view key, std::string_view value) {
    make_object(make_object(object, "metadata"), "annotations")[key] = value;
    return object;
  }
  const char* copying_text() const {
    return move_.standby.empty() ? "copying the files" : "updating the standby";
  }
  std::string with_report(const std::string& text) const {
    return move_.copy.message.empty() ? text : text + ": " + move_.copy.message;
  }

  void fail(const char* reason, const std::string& why) { enter(moves::kFailed, reason, why); }
  void wait(const char* reason, const std::string& why) {
    if (move_.reason != reason || move_.message != why) enter(move_.phase, reason, why);
  }
  void retry(const char* reason, const std::string& why) {
    if (move_.attempt >= kMaxAttempts) return fail("CopyFailed", why);
    enter(moves::kCopying, reason, why, json::object{{"attempt", move_.attempt + 1}});
  }

  void enter(std::string_view phase, const char* reason, const std::string& message,
             json::object status = {}) {
    status["phase"] = phase;
    status["reason"] = reason;
    status["message"] = message;
    if (phase != move_.phase) status["phaseTime"] = time_text(now_);
    patch(object_, json::object{{"status", std::move(status)}}, "status");
    if (!flag_in(spec_, "handled"))
      patch(object_.key(), json::object{{"spec", json::object{{"handled", true}}}});
  }

  // Only for this version of the object.
  void patch(const Object& object, const json::object& body, const char* subresource = "") {
    patch(object.key(), body,
          {.subresource = subresource,
           .uid = std::string(object.uid()),
           .revision = object.revision()});
  }
  void patch(const ObjectKey& key, const json::object& body,
             const kit::WriteOptions& options = {}) {
    add(kit::merge_patch_request(key, json::serialize(body), options));
  }
  void add(Result<wire::RequestT> one) {
    if (one) return request_.operations.push_back(std::move(one->operations[0]));
    status_ = one.error();
  }

  kit::Pass& pass_;
  const Object& object_;
  Memory& memory_;
  Survey survey_;
  moves::Move move_;
  json::object spec_;
  int64_t now_;
  bool held_;  // the store has just refused a step
  wire::RequestT request_;
  Status status_;
};

class VolumeMoves final : public Controller {
 public:
  explicit VolumeMoves(Shared& shared)
      : shared_(shared),
        moves_(shared.informers.of("kubus.io", "volumemoves")),
        reconciler_(shared.ports, shared.client, {.name = "volumemoves", .backoff_most = kCheck},
                    Survey::caches(shared.informers),
                    [this](kit::Pass& pass) { reconcile(pass); }) {
    moves_.on_change([this](const kit::Informer::Change& c) {
      reconciler_.add(key_of(c.now ? c.now : c.before), revision_of(c));
    });
  }
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void reconcile(kit::Pass& pass) {
    Object move = find(moves_, pass.key());
    if (!move) return void(memories_.erase(pass.key()));
    auto request = MoveStep(shared_, pass, move, memories_[pass.key()]).plan();
    if (!request) return shared_.ports.log.error(pass.key() + ": " + request.error().message);
    pass.send(*std::move(request), [this, key = pass.key()](const Result<kit::Answer>& answer) {
      Status s = answer ? kit::status_of(answer->outcome()) : Status();
      if (s || s.error().code == Code::kConflict || s.error().code == Code::kNotFound) return;
      memories_[key].refusal =
          s.error().causes.empty() ? s.error().message : s.error().causes[0].message;
      memories_[key].refused_at = shared_.ports.clock.now();
    });
  }

  Shared shared_;
  kit::Informer& moves_;
  std::map<std::string, Memory> memories_;  // by key
  kit::Reconciler reconciler_;
};

}  // namespace

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<VolumeMoves>(shared);
}

}  // namespace kubus::controllers::volumemoves
