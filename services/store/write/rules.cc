// The stages that judge and complete a proposed object, by the rules of its kind.
#include <algorithm>

#include "bus/actors.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/guards/standing.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/settings/contradictions.h"
#include "services/store/admission/without_phase.h"
#include "services/store/allocator/added_ranges.h"
#include "services/store/auth/roles.h"
#include "services/store/errors/errors.h"
#include "services/store/guards/rights.h"
#include "services/store/guards/standing.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/pod_security.h"
#include "services/store/kinds/pod_update.h"
#include "services/store/kinds/warnings_of_routes.h"
#include "services/store/operation/kind_context.h"
#include "services/store/operation/kind_form.h"
#include "services/store/releases/admission.h"
#include "services/store/subscriptions/rights.h"
#include "services/store/write/new_kinds.h"
#include "services/store/write/stages.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace {

// An apply can differ from the object only until it is normalized, as `stringData` does. New times
// would make that a change.
void keep_times(Draft* draft) {
  auto before = patch::managers_of(draft->old);
  if (!before) return;
  for (patch::Manager& now : draft->managers) {
    for (const patch::Manager& was : *before) {
      if (now.apply && was.apply && now.name == was.name && now.subresource == was.subresource)
        now.time = was.time;
    }
  }
  auto order = [](const patch::Manager& m) { return std::tuple(!m.apply, m.time, m.name); };
  std::ranges::stable_sort(draft->managers, {}, order);
}

// Returns the managers in the request, or else the stored ones. A list with one empty entry removes
// all.
std::vector<patch::Manager> managers_before(const Draft& draft) {
  const json::array& given =
      array_in(object_in(draft.now.get_object(), "metadata"), "managedFields");
  bool reset = given.size() == 1 && text_in(kinds::object_of(given[0]), "operation").empty();
  if (reset) return {};
  if (!given.empty()) {
    auto managers = patch::managers_of(draft.now);
    if (managers && !managers->empty()) return *std::move(managers);
  }
  if (draft.old.is_null()) return {};
  auto managers = patch::managers_of(draft.old);
  return managers ? *std::move(managers) : std::vector<patch::Manager>();
}

// Removes and returns what a write of the status leaves alone: all but metadata and status.
json::object take_rest(json::value* object) {
  json::object rest(object->storage());
  json::object& all = object->get_object();
  for (size_t i = all.size(); i > 0; --i) {
    auto member = all.begin() + (i - 1);
    if (member->key() == "metadata" || member->key() == "status") continue;
    rest.emplace(member->key(), std::move(member->value()));
    all.erase(member);
  }
  return rest;
}

void give_back(json::object rest, json::value* object) {
  for (auto& member : rest) object->get_object()[member.key()] = std::move(member.value());
}

Status admit_by_subresource(Scope& s, Draft* draft) {
  KindContext context(s, *draft->kind, draft->ns, draft->before ? draft->name : "");
  if (!draft->before) return kinds::admit_create(context, draft->now.get_object());
  const json::object& old = draft->old.get_object();
  if (s.subresource == "scale") {
    json::value whole(draft->old, s.memory);
    Status set = kinds::set_scale(*draft->kind, draft->now.get_object(), whole.get_object());
    if (!set) return set;
    draft->now = std::move(whole);
  }
  json::object& now = draft->now.get_object();
  if (s.writes_status()) {
    take_rest(&draft->now);
    return s.subresource == "status" ? kinds::admit_status(context, old, now)
                                     : admit_approval(s, context, old, now);
  }
  if (s.subresource == "finalize") return kinds::admit_finalize(old, now);
  if (s.subresource == "ephemeralcontainers") {
    json::value whole(draft->old, s.memory);
    kinds::carry(object_in(now, "spec"), make_object(whole.get_object(), "spec"),
                 "ephemeralContainers");
    draft->now = std::move(whole);
    return kinds::admit_ephemeral_containers(context, old, draft->now.get_object());
  }
  if (s.subresource == "resize") return kinds::admit_resize(context, old, now);
  return kinds::admit_update(context, old, now);
}

ObjectWrite object_write(const Scope& s, Draft* draft) {
  return {draft->kind,
          draft->ns,
          draft->name,
          draft->old,
          draft->now,
          s.caller.actor,
          s.caller.identity,
          s.caller.impersonator,
          s.tx->next_revision(),
          s.caller.delegation ? &s.caller.delegation->recorded() : nullptr};
}

}  // namespace

Step apply_kind_rules(Scope& s, Draft* draft) {
  draft->claims = s.env.allocator.savepoint();
  Status verdict = admit_by_subresource(s, draft);
  if (form_of(s, *draft->kind).awaits_worker()) return Wait::kWorker;
  return verdict;
}

Step take_subscribers_patches(Scope& s, Draft* draft) {
  if (!has_subscribers_patches(s, *draft)) return {};
  s.env.allocator.rollback(draft->claims);
  if (s.writes_status()) {
    json::value whole(draft->old, s.memory);
    give_back(take_rest(&whole), &draft->now);
  }
  if (Status st = apply_subscribers_patches(s, draft); !st) return st;
  return apply_kind_rules(s, draft);
}

Step claim_name(Scope& s, Draft* draft) {
  draft->name = draft->new_name = text_in(object_in(draft->now, "metadata"), "name");
  if (s.find(*draft->kind, draft->ns, draft->name))
    return already_exists(*draft->kind, draft->name);
  return {};
}

void own_fields(Scope& s, Draft* draft) {
  // Nobody applies the Events of components, half of a busy cluster's writes.
  if (kinds::is_aged(*draft->kind) && s.caller.identity == nullptr) {
    draft->manager = writer_of(s, *draft->kind).name;
    return;
  }
  patch::Difference made = patch::difference(type_of(s, *draft->kind), draft->old, draft->now);
  if (draft->before) draft->made = made;
  if (!draft->owned) {
    if (!draft->mutated.changed.empty())
      made.changed = made.changed.without(draft->mutated.changed);
    draft->managers = managers_before(*draft);
    patch::Manager who = writer_of(s, *draft->kind);
    auto note = draft->rollback ? patch::note_rollback : patch::note_update;
    note(*draft->kind, std::move(made), who, &draft->managers);
    draft->manager = who.name;
  } else if (draft->before && made.changed.empty() && made.removed.empty()) {
    keep_times(draft);
  }
  patch::set_managers(draft->now, draft->managers, patch::FieldsForm::kOpaque);
}

Step record_owners(Scope& s, Draft* draft) {
  // The rest is the same before and after, so it is neither copied nor compared.
  json::object rest = s.writes_status() ? take_rest(&draft->old) : json::object();
  own_fields(s, draft);
  give_back(std::move(rest), &draft->now);
  return {};
}

bool has_all_rights(const Scope& s) {
  if (s.caller.identity == nullptr) {
    const bus::ActorInfo* actor = bus::find_actor(s.caller.actor);
    return actor != nullptr && actor->role == bus::Role::kAdmin;
  }
  Subject user = subject_of(*s.caller.identity);
  Attributes all{"*"};
  all.group = all.resource = "*";
  return user.in_group("system:masters") || s.env.roles.allows(user, all, s.view());
}

Step check_upgrade_order(Scope& s, Draft* draft) {
  constexpr std::string_view kOrder = "kubus.io/upgrade";
  if (draft->kind->builtin_resource() != "nodes") return {};
  const json::object &old = object_in(object_in(draft->old, "metadata"), "annotations"),
                     &now = object_in(object_in(draft->now, "metadata"), "annotations");
  if (kinds::same(old, now, kOrder)) return {};
  if (now.contains(kOrder) && text_of(s.op.field_manager()) == patch::kUndoManager) {
    json::object& metadata = make_object(draft->now.get_object(), "metadata");
    kinds::carry(old, make_object(metadata, "annotations"), kOrder);
    return {};
  }
  bool finishes = !now.contains(kOrder) && s.caller.identity == nullptr &&
                  bus::node_of_agent(s.caller.actor) == draft->name;
  if (finishes || has_all_rights(s)) return {};
  return kinds::forbidden(
      *draft->kind, draft->name,
      "only somebody with all rights can change the annotation kubus.io/upgrade");
}

Step check_settings_range(Scope& s, Draft* draft) {
  if (draft->kind->builtin_resource() != "clustersettings") return {};
  std::string used, range = string_in(object_in(draft->now, "spec"), "loadBalancerRange");
  if (range == text_in(object_in(draft->old, "spec"), "loadBalancerRange")) return {};
  for (ip::Family family : {ip::Family::kV4, ip::Family::kV6}) {
    used += ip::cidrs_of(s.env.allocator.pod_ranges().of(family)) + ",";
    used += s.env.allocator.cluster_ip_range(family) + ",";
  }
  std::string wrong = settings::check_load_balancer_range(range, used);
  if (wrong.empty()) return {};
  validation::FieldErrors errors;
  errors.forbidden("spec.loadBalancerRange", wrong);
  return errors.error(draft->kind->kind, draft->name);
}

Step check_image_folder(Scope& s, Draft* draft) {
  if (*draft->kind != pushed::kind() || !s.subresource.empty()) return {};
  std::string_view folder = text_in(object_in(draft->now, "spec"), "folder");
  if (folder == text_in(object_in(draft->old, "spec"), "folder")) return {};
  const schema::KindInfo& namespaces = schema::builtin_kind("", "namespaces");
  Stored ns = s.find(namespaces, "", draft->ns);
  if ((ns && folder == pushed::folder_of(ns.object(namespaces))) || has_all_rights(s)) return {};
  return kinds::forbidden(*draft->kind, draft->name,
                          "spec.folder belongs to an earlier namespace, which needs all rights");
}

Step check_pod_ranges(Scope& s, Draft* draft) {
  if (draft->name != "kube-system" || draft->kind->builtin_resource() != "namespaces") return {};
  auto list_in = [](const json::value& ns) {
    return text_in(object_in(object_in(ns, "metadata"), "annotations"),
                   pod_network::kAddedRangesAnnotation);
  };
  std::string_view before = list_in(draft->old), now = list_in(draft->now);
  if (before == now) return {};
  if (!has_all_rights(s))
    return kinds::forbidden(*draft->kind, draft->name,
                            "only somebody with all rights can change the Pod ranges");
  std::string wrong = check_added_ranges(before, now, s.env.allocator, s.view());
  // Selections came with the same release.
  if (wrong.empty() && !members_write_selections(s.env))
    wrong = "machines of the control plane run an earlier release; run `kubus upgrade` first";
  if (wrong.empty()) return {};
  std::string field =
      std::string("metadata.annotations[") + pod_network::kAddedRangesAnnotation + "]";
  return Error(Code::kInvalid, "Namespace \"kube-system\" is invalid: " + field + ": " + wrong,
               {{"FieldValueInvalid", wrong, field}});
}

Step check_subscription(Scope& s, Draft* draft) {
  if (!s.subresource.empty()) return {};
  return admit_for_subscriptions(object_write(s, draft), s.env.authorizer, s.env.roles, s.view());
}

Step check_delegator(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  if (kind != guards::kind() && kind != guards::standing_kind() && kind != releasing::kind())
    return {};
  const DelegatorWrite write{object_write(s, draft),
                             s.op.verb(),
                             s.subresource,
                             draft->proposed,
                             s.env.request_start,
                             s.env.ports.clock.wall_seconds(),
                             s.origin,
                             s.caller.delegation};
  if (kind == releasing::kind())
    return admit_release(write, s.env.authorizer, s.env.roles, s.view());
  if (kind == guards::kind()) return admit_guard(write, s.env.authorizer, s.env.roles, s.view());
  return admit_standing_guard(write, s.env.authorizer, s.env.roles, s.view());
}

Step check_reverted_values(Scope& s, Draft* draft) {
  if (!s.subresource.empty() || !guards::is_revertible(*draft->kind) ||
      s.env.lookups.in(s.view(), guards::standing_kind(), draft->ns).empty())
    return {};
  const bool deletes = draft->type == ChangeType::kDeleted;
  return refuse_reverted_values(
      {.write = object_write(s, draft),
       .before = draft->before ? draft->before.object(*draft->kind) : Object(),
       .after = deletes ? Object() : Object::trusted(*draft->kind, Payload(draft->bytes, nullptr)),
       .manager = text_of(s.op.field_manager()),
       .dry_run = s.dry_run,
       .delegation = s.caller.delegation},
      s.env.lookups.in(s.view(), guards::kind(), draft->ns), s.env.authorizer, s.env.roles,
      s.view());
}

Step add_warnings(Scope& s, Draft* draft) {
  if (!s.subresource.empty()) return {};
  const json::object* before = draft->before ? &draft->old.get_object() : nullptr;
  for (std::string& w : kinds::warnings(*draft->kind, before, draft->now.get_object()))
    s.out->warnings.push_back(std::move(w));
  KindContext context(s, *draft->kind, draft->ns, draft->name);
  for (std::string& w : kinds::route_warnings(context, draft->now.get_object()))
    s.out->warnings.push_back(std::move(w));
  kinds::SecurityNotes notes = kinds::security_notes(context, before, draft->now.get_object());
  if (!notes.warning.empty()) s.out->warnings.push_back(std::move(notes.warning));
  draft->violation = std::move(notes.audit);
  return {};
}

}  // namespace kubus::store
