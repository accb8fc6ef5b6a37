#include "services/store/write/snapshots.h"

#include <fmt/format.h>

#include "bus/actors.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/lookup_cache.h"

namespace kubus::store {
namespace {

using snapshots::RevertPhase;

Status check_not_reverted(const Scope& s, const Draft& draft, std::string_view claim) {
  for (const Object& object : s.env.lookups.in(s.view(), snapshots::revert_kind(), s.ns)) {
    const snapshots::Revert revert(object);
    if (revert.has_ended() || snapshots::find_claim(revert.volumes, claim) == nullptr) continue;
    return conflict(*draft.kind, draft.name,
                    fmt::format("volumerevert/{} reverts its claim {}", object.name(), claim));
  }
  return {};
}

bool is_from_its_node(const Scope& s, const Draft& draft) {
  return s.caller.identity == nullptr &&
         s.env.authorizer.node_of(s.caller.actor) ==
             draft.before.object(*draft.kind).field("spec.nodeName");
}

Status check_creator(const Scope& s, const Draft& draft) {
  if (*draft.kind == snapshots::revert_kind() && s.origin.actor == guards::kActor)
    return kinds::forbidden(*draft.kind, draft.name, "a Guard never reverts files");
  if (*draft.kind != snapshots::kind()) return {};
  const std::string_view node = s.env.authorizer.node_of(s.caller.actor);
  if (node.empty() || node == text_in(object_in(draft.now, "spec"), "nodeName")) return {};
  return kinds::forbidden(*draft.kind, draft.name, "its claim is on another node");
}

// Whether this writer may give that phase to a revert that hasn't ended.
bool may_advance(RevertPhase from, std::string_view to, bool is_node) {
  if (!is_node) {
    return to == name_of(from) ||
           (from == RevertPhase::kStopping && to == name_of(RevertPhase::kStopped));
  }
  if (to == name_of(RevertPhase::kSucceeded)) return from == RevertPhase::kReverting;
  return to == name_of(RevertPhase::kReverting) && from != RevertPhase::kStopping;
}

Status check_revert_status(const Scope& s, const Draft& draft) {
  const bus::ActorInfo* actor = bus::find_actor(s.caller.actor);
  const bool is_node = is_from_its_node(s, draft);
  const bool is_controller =
      s.caller.identity == nullptr && actor != nullptr && actor->name == "controllers";
  const json::object& before = object_in(draft.old, "status");
  json::object rest = object_in(draft.now, "status");
  const std::string phase(text_in(rest, "phase"));
  for (const char* field : {"phase", "message"}) kinds::carry(before, rest, field);
  if ((!is_node && !is_controller) || rest != before)
    return kinds::forbidden(*draft.kind, draft.name, "only the cluster carries out a revert");

  const snapshots::Revert revert(draft.before.object(*draft.kind));
  if (revert.has_ended()) return conflict(*draft.kind, draft.name, "it has ended");
  if (phase == name_of(RevertPhase::kFailed)) return {};
  const Object system = s.env.lookups.get(s.view(), backups::system_namespace()).value_or(Object());
  if (revert.restore != moves::restore_of(system))
    return conflict(*draft.kind, draft.name, "it is from before a restore");
  if (may_advance(revert.phase, phase, is_node)) return {};
  return conflict(*draft.kind, draft.name, "it is in another phase");
}

}  // namespace

Step check_snapshots(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  if (!draft->before) return check_creator(s, *draft);
  if (s.subresource == "binding" && kind.builtin_resource() == "pods") {
    for (const storage::PodClaim& used : storage::claims_of(draft->before.object(kind))) {
      if (Status st = check_not_reverted(s, *draft, used.name); !st) return st;
    }
  }
  if (s.subresource != "status") return {};
  if (kind == snapshots::revert_kind()) return check_revert_status(s, *draft);
  if (kind == snapshots::kind() && !is_from_its_node(s, *draft))
    return kinds::forbidden(kind, draft->name, "only its node writes the status of a snapshot");
  if (kind != moves::kind()) return {};
  const json::object& status = object_in(draft->now, "status");
  const std::string_view phase = text_in(status, "phase");
  if (phase != moves::kCopying && phase != moves::kStopping) return {};
  for (const json::value& volume : array_in(status, "volumes")) {
    if (Status st = check_not_reverted(s, *draft, text_in(volume, "claim")); !st) return st;
  }
  return {};
}

}  // namespace kubus::store
