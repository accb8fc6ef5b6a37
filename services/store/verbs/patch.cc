// JSON, merge and strategic merge patches. They are applied to the latest version, so none
// conflicts.
#include "schemas/lib/patch/patch.h"

#include <algorithm>
#include <array>

#include "bus/actors.h"
#include "schemas/bus/table_patches.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/admission/phases.h"
#include "services/store/admission/without_phase.h"
#include "services/store/intake/incoming.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/input.h"
#include "services/store/verbs/given_managers.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace {

Status apply_patch(wire::PatchType type, const schema::KindInfo& kind, json::value& doc,
                   const json::value& patch) {
  switch (type) {
    case wire::PatchType::Json:
      return patch::json_patch(doc, patch);
    case wire::PatchType::Merge:
    case wire::PatchType::Strategic:
      break;
    default:
      return Error(Code::kBadRequest, "the type of a patch must be json, merge or strategic");
  }
  if (!patch.is_object()) return Error(Code::kBadRequest, "the patch must be an object");
  if (type == wire::PatchType::Strategic) return patch::strategic_merge(*kind.type, doc, patch);
  patch::merge_patch(doc, patch);
  return {};
}

// Returns what the patch applies to: the object or its scale. JSON
// patches can test fields that they don't change.
Result<json::value> document(Scope& s, const Draft& draft) {
  json::value out(json::object_kind, s.memory);
  if (s.subresource == "status" && s.op.patch_type() != wire::PatchType::Json && !s.form) {
    for (const char* key : {"metadata", "status"})
      kinds::carry(draft.old.get_object(), out.get_object(), key);
  } else if (s.subresource != "scale") {
    out = draft.old;
  } else {
    auto scale = kinds::scale_of(*s.kind, draft.old.get_object());
    if (!scale) return scale.error();
    out = json::value(*std::move(scale), s.memory);
  }
  return out;
}

// Returns the patched document in canonical form. The old object has it, so only the fields that
// the patch names are converted.
Result<json::value> canonical_after(Scope& s, const schema::KindInfo& body, json::value doc,
                                    const json::value& patch,
                                    std::vector<codec::Problem>* problems) {
  // JSON patches, and directives such as "$patch", also change fields that are no keys of the
  // patch.
  bool names_all =
      patch.is_object() && std::none_of(patch.get_object().begin(), patch.get_object().end(),
                                        [](const auto& m) { return m.key().starts_with('$'); });
  if (!names_all || !doc.is_object() || s.form != nullptr) return canonical(s, body, doc, problems);
  json::object& all = doc.get_object();
  json::value part(json::object_kind, s.memory);
  for (const auto& member : patch.get_object()) {
    auto at = all.find(member.key());
    if (at == all.end()) continue;
    part.get_object().emplace(member.key(), std::move(at->value()));
    all.erase(at);
  }
  auto converted = canonical(s, body, part, problems);
  if (!converted) return converted.error();
  for (const char* key : {"apiVersion", "kind"}) all.erase(key);
  for (auto& member : converted->get_object()) all.emplace(member.key(), std::move(member.value()));
  return doc;
}

// Ansible patches a scale with the apiVersion and kind of its workload, which Kubernetes ignores.
void drop_type_of(const schema::KindInfo& workload, json::value* patch) {
  json::object* members = patch->if_object();
  if (members == nullptr || kinds::text_in(*members, "kind") != workload.kind) return;
  for (const char* key : {"apiVersion", "kind"}) members->erase(key);
}

// If the patch makes the object invalid, reports the patch as invalid, not the input as malformed.
Error blame_patch(const Scope& s, const Error& e) {
  if (e.code != Code::kBadRequest) return e;
  return Error(Code::kInvalid, s.kind->kind + " is invalid: patch: Invalid value: " + e.message,
               {{"FieldValueInvalid", "Invalid value: " + e.message, "patch"}});
}

// For a status of these kinds, no stage reads the tables, lists and maps of the spec. Reviewers do.
bool can_keep_spec(const Scope& s) {
  constexpr std::array<std::string_view, 5> kResources = {"pods", "replicasets", "deployments",
                                                          "statefulsets", "daemonsets"};
  return s.subresource == "status" && wire::has_table_patch(s.op) &&
         std::ranges::count(kResources, s.kind->builtin_resource()) != 0 &&
         !is_reviewed(s, "UPDATE");
}

Step load_for_patch(Scope& s, Draft* draft, patch::FieldsForm fields) {
  if (can_keep_spec(s)) {
    draft->kept_spec = s.kind->type->find("spec");
    if (Step st = load(s, draft); !st || !has_subscribers_patches(s, *draft)) return st;
    draft->kept_spec = nullptr;
  }
  return load(s, draft, fields);
}

// Kubus' own encoder writes canonical values. Other programs can write "1000m" for "1".
bool has_canonical_values(const Scope& s) {
  return wire::has_table_patch(s.op) && s.caller.identity == nullptr &&
         bus::find_actor(s.caller.actor) != nullptr && !bus::is_person(s.caller.actor);
}

// Returns the patched object or scale, in canonical form.
Result<json::value> patched(Scope& s, const Draft& draft, const schema::KindInfo& body,
                            const json::value& patch, std::vector<codec::Problem>* problems) {
  auto doc = document(s, draft);
  if (!doc) return doc;
  if (has_canonical_values(s) && body == *s.kind &&
      patch::keeps_canonical(*body.type, doc->get_object(), patch.get_object())) {
    patch::merge_patch(*doc, patch);
    return doc;
  }
  doc->get_object()["apiVersion"] = body.api_version();
  doc->get_object()["kind"] = body.kind;
  if (Status st = apply_patch(s.op.patch_type(), body, *doc, patch); !st) return st.error();
  auto now = canonical_after(s, body, *std::move(doc), patch, problems);
  if (!now) return blame_patch(s, now.error());
  return now;
}

}  // namespace

Step run_patch(Scope& s) {
  auto body = body_kind(*s.kind, s.subresource);
  if (!body) return body.error();
  std::vector<codec::Problem> problems;
  std::string_view text = as_text(bytes_of(s.op.patch()));
  auto patch = patch_in(s, &problems);
  if (!patch) return patch.error();
  if (s.subresource == "scale") drop_type_of(*s.kind, &*patch);
  Draft draft(s.memory);
  bool owners = text.find("managedFields") != std::string_view::npos;
  auto fields = owners ? patch::FieldsForm::kShown : patch::FieldsForm::kOpaque;
  if (Step st = load_for_patch(s, &draft, fields); !st) return st;
  // From here on an error can quote the object, which the audit tells by the revision.
  if (s.kind->confidential) s.out->revision = draft.before.revision;
  auto now = patched(s, draft, **body, *patch, &problems);
  if (!now) return now.error();
  if (Status st = judge(s, problems); !st) return blame_patch(s, st.error());
  draft.now = *std::move(now);
  if (s.op.patch_type() == wire::PatchType::Json && patch::is_rollback(*patch)) {
    draft.rollback = true;
    patch::update_last_applied(*s.kind, draft.old, &draft.now);
  } else {
    draft.rollback = text_of(s.op.field_manager()) == patch::kUndoManager;
    if (owners) keep_given_managers(s, &draft);
  }
  return write_proposed(s, &draft);
}

}  // namespace kubus::store
