// create, and the subresources that are created rather than updated: binding and eviction.
#include "services/common/kinds/admission/values.h"
#include "services/store/admission/phases.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/input.h"
#include "services/store/operation/kind_context.h"
#include "services/store/verbs/disruption.h"
#include "services/store/verbs/given_managers.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace {

using kinds::object_in;
using kinds::text_in;

// Removes and returns what a binding neither reads nor changes, most of the Pod.
json::object take_unbound(json::object& pod) {
  json::object& spec = kinds::make_object(pod, "spec");
  json::object rest = std::move(spec);
  spec = json::object(pod.storage());
  for (const char* key : {"nodeName", "schedulingGates"}) {
    auto at = rest.find(key);
    if (at == rest.end()) continue;
    spec.emplace(key, std::move(at->value()));
    rest.erase(at);
  }
  return rest;
}

Step run_binding(Scope& s, const json::object& binding) {
  Draft draft(s.memory);
  if (Step st = load(s, &draft); !st) return st;
  if (Status st = check_preconditions(s, *s.kind, s.name, draft.before, nullptr); !st) return st;
  // The rest is the same before and after, so it is neither copied nor compared.
  json::object rest = take_unbound(draft.old.get_object());
  draft.now = json::value(draft.old, s.memory);
  KindContext context(s, *s.kind, s.ns, s.name);
  if (Status st = kinds::bind(context, binding, draft.now.get_object()); !st) return st;
  own_fields(s, &draft);
  json::object& spec = kinds::make_object(draft.now.get_object(), "spec");
  for (auto& member : rest) spec.emplace(member.key(), std::move(member.value()));
  Step done = write_object(s, &draft);
  s.out->created = true;
  return done;
}

// Returns propagationPolicy, or the equivalent of the older field orphanDependents.
Result<wire::Propagation> propagation_in(const json::object& options) {
  std::string_view policy = text_in(options, "propagationPolicy");
  if (policy.empty() && kinds::has(options, "orphanDependents"))
    policy = kinds::flag_in(options, "orphanDependents") ? "Orphan" : "Background";
  if (policy.empty()) return wire::Propagation::Default;
  for (auto known :
       {wire::Propagation::Background, wire::Propagation::Foreground, wire::Propagation::Orphan}) {
    if (policy == wire::EnumNamePropagation(known)) return known;
  }
  return Error(Code::kBadRequest,
               "deleteOptions.propagationPolicy must be Background, Foreground or Orphan, not \"" +
                   std::string(policy) + "\"");
}

// Clients put delete options into the body: `kubectl drain --dry-run=server` requests the dry run
// only there.
Step run_eviction(Scope& s, const json::object& eviction) {
  Draft draft(s.memory);
  if (Step st = load(s, &draft); !st) return st;
  const json::object& options = object_in(eviction, "deleteOptions");
  json::value demanded(json::object{{"metadata", object_in(options, "preconditions")}});
  if (Status st = check_preconditions(s, *s.kind, s.name, draft.before, &demanded); !st) return st;
  auto propagation = propagation_in(options);
  if (!propagation) return propagation.error();
  RemoveOptions remove{.propagation = static_cast<uint8_t>(*propagation)};
  if (kinds::has(options, "gracePeriodSeconds"))
    remove.grace_seconds = kinds::number_in(options, "gracePeriodSeconds");
  bool dry_run = !kinds::array_in(options, "dryRun").empty();
  s.dry_run |= dry_run;
  RollbackPoint before(s.env, s.tx);
  Step done = spend_disruption(s, draft);
  if (done) done = mark_evicted(s, &draft);
  if (done) done = remove_gracefully(s, &draft, remove);
  if (dry_run) before.roll_back();
  s.out->created = true;
  return done;
}

Status check_place(const Scope& s, const json::object& object) {
  if (s.kind->namespaced && s.ns.empty())
    return Error(Code::kBadRequest, "a namespace is needed to create " + s.kind->resource);
  std::string_view name = text_in(object_in(object, "metadata"), "name");
  if (s.name.empty() || name.empty() || s.name == name) return {};
  return Error(Code::kBadRequest, "the name of the object (" + std::string(name) +
                                      ") is not that of the request (" + std::string(s.name) + ")");
}

}  // namespace

Step run_create(Scope& s) {
  auto body = body_kind(*s.kind, s.subresource);
  if (!body) return body.error();
  auto value = decode_and_judge(s, **body);
  if (!value) return value.error();
  if (s.kind->transient) return run_review(s, std::move(value->get_object()));
  if (Step st = s.subresource.empty() ? Step() : review_body(s, &*value); !st) return st;
  if (s.subresource == "binding") return run_binding(s, value->get_object());
  if (s.subresource == "eviction") return run_eviction(s, value->get_object());
  if (s.subresource == "token") return run_token(s, value->get_object());
  if (!s.subresource.empty())
    return Error(Code::kMethodNotAllowed, std::string(s.subresource) + " cannot be created");
  if (Status st = check_place(s, value->get_object()); !st) return st;
  json::object& meta = kinds::make_object(value->get_object(), "metadata");
  if (text_in(meta, "name").empty() && text_in(meta, "generateName").empty() && !s.name.empty())
    meta["name"] = s.name;
  Draft draft(s.memory);
  draft.kind = s.kind;
  draft.ns = s.ns;
  draft.now = *std::move(value);
  keep_given_managers(s, &draft);
  return write_proposed(s, &draft);
}

}  // namespace kubus::store
