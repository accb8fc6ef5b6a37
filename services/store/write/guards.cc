// The stages that refuse an encoded object, whoever has made it.
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/backups/names.h"
#include "services/store/admission/phases.h"
#include "services/store/auth/escalation.h"
#include "services/store/auth/guests.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/open_kinds.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

// The ledger counts the objects of a kind only once its definition is committed.
Status check_count_of_new_kind(const Scope& s, const Draft& draft) {
  static const schema::KindInfo& kQuotas = schema::builtin_kind("", "resourcequotas");
  const schema::KindInfo& kind = *draft.kind;
  for (const Object& object : s.env.lookups.in(s.view(), kQuotas, draft.ns)) {
    Quota quota(object, registry_of(s, kind));
    if (quota.has_scopes()) continue;
    std::vector<Quantity> added;
    for (Quota::Limit& limit : quota.limits()) {
      bool counts = *limit.kind == kind;
      added.push_back(Quantity::of(counts ? 1 : 0));
      if (counts)
        limit.used =
            Quantity::of(static_cast<int64_t>(s.view().count(kind, std::string(draft.ns))));
    }
    if (std::string why = quota.refusal(added); !why.empty())
      return kinds::forbidden(kind, draft.name, why);
  }
  return {};
}

// Returns an annotation for backups that is added, changed or removed; "" if there is none.
std::string_view changed_backup_hook(const json::value& old, const json::value& now) {
  const json::object &before = kubus::object_in(kubus::object_in(old, "metadata"), "annotations"),
                     &after = kubus::object_in(kubus::object_in(now, "metadata"), "annotations");
  for (const json::object* annotations : {&before, &after}) {
    for (const auto& entry : *annotations) {
      std::string_view key = entry.key();
      if (key.starts_with(backups::kHookPrefix) && !kinds::same(before, after, key)) return key;
    }
  }
  return "";
}

}  // namespace

Step check_sizes(Scope&, Draft* draft) {
  std::string_view node = kinds::node_of(*draft->kind, draft->name, draft->now.get_object());
  if (draft->bytes.size() > kMaxObjectBytes) {
    return Error(Code::kTooLarge, draft->kind->kind + " \"" + std::string(draft->name) + "\" has " +
                                      std::to_string(draft->bytes.size()) +
                                      " bytes; the limit is 1572864");
  }
  if (node.size() <= kMaxName && draft->name.size() <= kMaxName && draft->ns.size() <= kMaxNs)
    return {};
  validation::FieldErrors errors;
  errors.too_long(node.size() > kMaxName ? "spec.nodeName" : "metadata.name", kMaxName);
  return errors.error(draft->kind->kind, utf8_prefix(draft->name, kMaxName));
}

// Refuses what readers would refuse. An object that an earlier release stored in that state can
// still be changed, because its deletion may need updates.
Step check_readable(Scope&, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  if (codec::verify(kind, draft->bytes) ||
      (draft->before && !codec::verify(kind, draft->before.bytes.view())))
    return {};
  std::string name = printable(draft->name);
  if (valid_utf8(draft->name)) {
    return Error(Code::kBadRequest,
                 kind.kind + " \"" + name +
                     "\" can't be stored: it is nested too deeply, or has a key that isn't UTF-8");
  }
  validation::FieldErrors errors;
  errors.invalid("metadata.name", json::value(name), "must be valid UTF-8");
  return errors.error(kind.kind, name);
}

// Users can't grant permissions that they don't hold. Components can.
Step check_grants(Scope& s, Draft* draft) {
  if (s.caller.identity == nullptr || draft->type == ChangeType::kDeleted) return {};
  Object now = Object::trusted(*draft->kind, Payload(draft->bytes, nullptr));
  return check_escalation(*s.caller.identity, draft->before, now, s.env.roles, s.view());
}

// Backups run the commands of these annotations, so changing one is as much as an exec. Whoever
// creates a Pod chooses its commands anyway.
Step check_backup_hooks(Scope& s, Draft* draft) {
  if (draft->kind->builtin_resource() != "pods" || draft->type != ChangeType::kModified) return {};
  std::string_view changed = changed_backup_hook(draft->old, draft->now);
  if (changed.empty()) return {};
  Access exec{s.caller.actor, s.caller.identity, wire::Verb::Create,
              draft->kind,    draft->ns,         draft->name,
              "exec"};
  if (s.env.authorizer.authorize(exec, s.view())) return {};
  return kinds::forbidden(*draft->kind, draft->name,
                          "changing the annotation " + printable(changed) +
                              " needs the permission to create pods/exec");
}

Step check_node_restriction(Scope& s, Draft* draft) {
  std::string_view node = s.caller.identity == nullptr ? s.env.authorizer.node_of(s.caller.actor)
                                                       : node_of_user(*s.caller.identity);
  if (node.empty()) return {};
  return check_node_write({node, *draft->kind, draft->name, draft->old.if_object(),
                           draft->now.get_object(), s.subresource == "status",
                           !guest_of(s.caller.identity).empty()});
}

Step charge_quotas(Scope& s, Draft* draft) {
  if (!draft->kind->namespaced) return {};
  if (!draft->before && is_uncommitted(*draft->kind)) {
    if (Status st = check_count_of_new_kind(s, *draft); !st) return st;
  }
  bool deleted = draft->type == ChangeType::kDeleted;
  return s.env.quotas.charge(*s.tx, {.kind = *draft->kind,
                                     .ns = draft->ns,
                                     .name = draft->name,
                                     .before = draft->before.bytes.view(),
                                     .after = deleted ? ByteView() : ByteView(draft->bytes),
                                     .of_status = s.subresource == "status"});
}

// Counts only the writer's own changes, and only in the run that makes them.
Step heed_brake(Scope& s, Draft* draft) {
  if (s.dry_run || is_provisional(s) || s.aggregates || s.caller.actor == "store") return {};
  Object object = Object::trusted(*draft->kind, Payload(draft->bytes, nullptr));
  Brake::Write write{.object = object,
                     .type = draft->type,
                     .deletes = draft->type == ChangeType::kDeleted ||
                                s.op.verb() == wire::Verb::Delete ||
                                s.op.verb() == wire::Verb::DeleteCollection,
                     .actor = s.caller.actor,
                     .user = s.origin.user,
                     .request_id = s.origin.request_id};
  return s.env.brake.admit(write, s.view(), s.env.ports);
}

}  // namespace kubus::store
