#include "services/store/write/moves.h"

#include "bus/actors.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/lookup_cache.h"

namespace kubus::store {
namespace {

Object find_for_move(const Scope& s, const char* resource, std::string_view ns,
                     std::string_view name) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  Stored stored = name.empty() || name.size() > kMaxName ? Stored() : s.find(kind, ns, name);
  return stored ? stored.object(kind) : Object();
}

bool precedes_restore(const Scope& s, const moves::Move& move) {
  return move.restore != moves::restore_of(find_for_move(s, "namespaces", "", "kube-system"));
}

// Returns the phase of the claim's active move; "" if it has none.
std::string phase_of_move(const Scope& s, std::string_view claim) {
  for (const Object& object : s.env.lookups.in(s.view(), moves::kind(), s.ns)) {
    if (moves::Move move(object); move.is_active() && move.has_claim(claim)) return move.phase;
  }
  return "";
}

// A Pod that got to the source after the eviction would wait there for good.
Status check_binding_in_move(const Scope& s, const Draft& pod) {
  for (const storage::PodClaim& used : storage::claims_of(pod.before.object(*pod.kind))) {
    Object claim = find_for_move(s, "persistentvolumeclaims", s.ns, used.name);
    if (!claim) continue;
    Object volume = find_for_move(s, "persistentvolumes", "", storage::volume_of(claim));
    bool has_left =
        volume && volume.annotation(moves::kMovedBy) &&
        volume.label(storage::kHostname) != text_in(object_in(pod.now, "spec"), "nodeName");
    if (has_left || phase_of_move(s, used.name) == moves::kStopping)
      return conflict(*pod.kind, pod.name, "its claim " + used.name + " moves to another node");
  }
  return {};
}

Status check_copy_report(const Scope& s, const Draft& draft) {
  auto object = move_of_caller(s);
  if (!object) return object.error();
  json::object rest = object_in(draft.now, "status");
  kinds::carry(object_in(draft.old, "status"), rest, "copy");
  if (rest != object_in(draft.old, "status") ||
      !kinds::same(object_in(draft.old, "metadata"), object_in(draft.now, "metadata"),
                   "finalizers"))
    return kinds::forbidden(*draft.kind, draft.name, "a node can change only status.copy");
  moves::Move move(*object);
  const json::object& report = object_in(object_in(draft.now, "status"), "copy");
  if (number_in(report, "attempt") != move.attempt ||
      (text_in(report, "state") == moves::kVerified && move.phase != moves::kStopping))
    return conflict(*draft.kind, draft.name, "the report is about another attempt or phase");
  return {};
}

bool has_switched(const Scope& s, const moves::Volume& planned) {
  const Object volume = find_for_move(s, "persistentvolumes", "", planned.name);
  return volume && storage::is_pooled(volume) == planned.to_pool() &&
         (planned.new_class.empty() || storage::class_of_volume(volume) == planned.new_class);
}

// Whether the standby's source has no waiver in the store, and still wants an automatic failover.
bool has_only_lease(const Scope& s, std::string_view uid) {
  for (const Object& object : s.env.lookups.in(s.view(), standbys::kind(), s.ns)) {
    const standbys::Standby standby(object);
    if (object.uid() == uid) return standby.is_automatic && !standby.is_alone;
  }
  return false;
}

// Returns why the move can't get that status; "" if it can.
std::string obstacle_to_phase(const Scope& s, const moves::Move& move, const json::object& status) {
  std::string_view phase = text_in(status, "phase");
  if (move.has_ended()) return "it has ended";
  if (phase == moves::kFailed) return "";
  if (precedes_restore(s, move)) return "it is from before a restore";
  if (phase == moves::kStopping && move.failover && move.failover->is_automatic &&
      !has_only_lease(s, text_in(status, "standby")))
    return "its source runs without a lease";
  if (phase == moves::kSucceeded && move.copy.state != moves::kVerified)
    return "its copy isn't verified";
  for (const moves::Volume& volume : move.volumes) {
    // A controller of release 0.3.0 would switch to a plain directory, and keep the class.
    if (phase == moves::kSucceeded && !has_switched(s, volume)) return "its switch is incomplete";
  }
  for (const json::value& volume : array_in(status, "volumes")) {
    if (!move.is_active() && !phase_of_move(s, text_in(volume, "claim")).empty())
      return "another move has one of its claims";
  }
  return "";
}

bool is_from_controllers(const Scope& s) {
  const bus::ActorInfo* actor = bus::find_actor(s.caller.actor);
  return s.caller.identity == nullptr && actor != nullptr && actor->name == "controllers";
}

Status check_standby_volume(const Scope& s, std::string_view name, const std::string& volume,
                            std::string_view uid) {
  const Object found = find_for_move(s, "persistentvolumes", "", volume);
  if (found && found.uid() == uid) return {};
  return conflict(standbys::kind(), name, "its volume " + volume + " was moved or deleted");
}

// A waiver and a failover exclude each other, so the order of their writes decides between them.
Status check_lease_report(const Scope& s, const Draft& draft) {
  json::object rest = object_in(draft.now, "status");
  kinds::carry(object_in(draft.old, "status"), rest, "lease");
  if (rest != object_in(draft.old, "status") ||
      !kinds::same(object_in(draft.old, "metadata"), object_in(draft.now, "metadata"),
                   "finalizers"))
    return kinds::forbidden(*draft.kind, draft.name, "a node can change only status.lease");
  const Object standby = draft.before.object(*draft.kind);
  for (const Object& object : s.env.lookups.in(s.view(), moves::kind(), s.ns)) {
    const moves::Move move(object);
    if (move.failover && move.is_active() && move.standby == standby.uid())
      return conflict(*draft.kind, draft.name, "a failover is under way");
  }
  return {};
}

bool is_from_source(const Scope& s, const Draft& draft) {
  return draft.before && s.subresource == "status" && s.caller.identity == nullptr &&
         s.caller.actor == "kubelet:" + standbys::Standby(draft.before.object(*draft.kind)).source;
}

// Its writer decides which node gets the files. Others can only label or delete it.
Status check_standby(const Scope& s, const Draft& draft) {
  if (draft.type == ChangeType::kDeleted) return {};
  if (is_from_source(s, draft)) return check_lease_report(s, draft);
  auto keeps = [&](const char* part) {
    return object_in(draft.old, part) == object_in(draft.now, part);
  };
  const bool is_same = draft.before && keeps("spec") && keeps("status");
  if (!is_same && !is_from_controllers(s)) {
    return kinds::forbidden(*draft.kind, draft.name,
                            "only the cluster writes it; give the claim the annotation " +
                                std::string(standbys::kWanted) + "=true");
  }
  if (draft.before) return {};
  for (const json::value& one : array_in(object_in(draft.now, "spec"), "volumes")) {
    Status st = check_standby_volume(s, draft.name, string_in(one, "name"), text_in(one, "uid"));
    if (!st) return st;
  }
  return {};
}

}  // namespace

Result<Object> standby_of_caller(const Scope& s) {
  const schema::KindInfo& kind = standbys::kind();
  const bool has_key = s.name.size() <= kMaxName && s.ns.size() <= kMaxNs;
  const Stored stored = has_key ? s.find(kind, s.ns, s.name) : Stored();
  if (!stored) return not_found(kind, s.name);
  const standbys::Standby standby(stored.object(kind));
  if (s.caller.identity != nullptr || s.caller.actor != "kubelet:" + standby.source)
    return kinds::forbidden(kind, s.name, "only the node of its claims sends copies");
  if (Status st = check_preconditions(s, kind, s.name, stored, nullptr); !st) return st.error();
  for (const moves::Volume& one : standby.volumes) {
    if (Status st = check_standby_volume(s, s.name, one.name, one.uid); !st) return st.error();
  }
  if (standby.target.empty()) return conflict(kind, s.name, "it has no node yet");
  return stored.object(kind);
}

Result<Object> move_of_caller(const Scope& s) {
  bool has_key = s.name.size() <= kMaxName && s.ns.size() <= kMaxNs;
  Stored stored = has_key ? s.find(moves::kind(), s.ns, s.name) : Stored();
  if (!stored) return not_found(moves::kind(), s.name);
  Object object = stored.object(moves::kind());
  moves::Move move(object);
  if (s.caller.identity != nullptr || s.caller.actor != "kubelet:" + move.reporter())
    return kinds::forbidden(moves::kind(), s.name, "only the cluster carries out a move");
  if (Status st = check_preconditions(s, moves::kind(), s.name, stored, nullptr); !st)
    return st.error();
  if (!move.is_active() || precedes_restore(s, move))
    return conflict(moves::kind(), s.name, "it has ended");
  return object;
}

Step check_moves(Scope& s, Draft* draft) {
  if (*draft->kind == standbys::kind()) return check_standby(s, *draft);
  if (!draft->before) return {};
  if (s.subresource == "binding" && draft->kind->builtin_resource() == "pods")
    return check_binding_in_move(s, *draft);
  if (*draft->kind != moves::kind() || s.subresource != "status") return {};
  if (!is_from_controllers(s)) return check_copy_report(s, *draft);
  std::string why = obstacle_to_phase(s, moves::Move(draft->before.object(moves::kind())),
                                      object_in(draft->now, "status"));
  if (why.empty()) return {};
  return conflict(moves::kind(), draft->name, why);
}

}  // namespace kubus::store
