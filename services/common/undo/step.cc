#include "services/common/undo/step.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/member.h"
#include "services/common/inquiry/events.h"
#include "services/common/undo/revert.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;
using codec::member;

bool has_controller(const json::value& object) {
  return std::ranges::any_of(array_in(value_in(object, "metadata"), "ownerReferences"),
                             [](const json::value& owner) { return flag_in(owner, "controller"); });
}

bool begins(std::string_view path, std::string_view with) {
  return path == with || (path.starts_with(with) && path[with.size()] == '.');
}

template <class F>
bool all_changed(const kit::EventView& e, F&& f) {
  if (e->type() != wire::EventType::Modified || e->changed() == nullptr ||
      e->changed()->size() == 0)
    return false;
  return std::all_of(e->changed()->begin(), e->changed()->end(),
                     [&](const auto* path) { return f(text_of(path)); });
}

// The store creates them with each namespace.
bool comes_with_namespace(const ObjectKey& key) {
  return (key.kind->resource == "serviceaccounts" && key.name == "default") ||
         (key.kind->resource == "configmaps" && key.name == "kube-root-ca.crt");
}

// Replaces the creation of such an object by a patch with what users added to it.
UndoStep after_namespace(UndoStep step) {
  erase_members(&step.body, {"metadata"}, {"name", "namespace"});
  erase_members(&step.body, {}, {"data"});
  Fields added = fields_of(*step.key.kind->type, step.body);
  added.erase("metadata");
  if (added.empty()) return nothing(std::move(step), "it is created with its namespace");
  step.action = UndoStep::Action::kPatch;
  step.changes = compare({}, added);
  return step;
}

// Removes what belongs to the deleted object: its owners, its node, and labels with its uid.
json::value recreated(const json::value& before, const schema::KindInfo& kind) {
  json::value out = user_part_of(before);
  erase_members(&out, {"metadata"}, {"ownerReferences"});
  if (kind.resource == "pods") erase_members(&out, {"spec"}, {"nodeName", "ephemeralContainers"});
  const json::value* manual = member(member(&out, "spec"), "manualSelector");
  if (kind.resource == "jobs" && (manual == nullptr || *manual == false)) {
    constexpr std::string_view kUid = "batch.kubernetes.io/controller-uid",
                               kOldUid = "controller-uid";
    erase_members(&out, {"spec"}, {"selector"});
    erase_members(&out, {"metadata", "labels"}, {kUid, kOldUid});
    erase_members(&out, {"spec", "template", "metadata", "labels"}, {kUid, kOldUid});
  }
  return out;
}

}  // namespace

std::string metadata_text(const json::value& v, std::string_view key) {
  return string_in(member(&v, "metadata"), key);
}

void erase_members(json::value* v, std::initializer_list<std::string_view> path,
                   std::initializer_list<std::string_view> keys) {
  for (std::string_view step : path)
    v = v && v->is_object() ? v->get_object().if_contains(step) : nullptr;
  if (v == nullptr || !v->is_object()) return;
  for (std::string_view key : keys) v->get_object().erase(key);
}

UndoStep nothing(UndoStep step, std::string why) {
  step.action = UndoStep::Action::kNothing;
  step.note = std::move(why);
  return step;
}

std::string handled_elsewhere(const kit::EventView& e, bool direct) {
  std::string_view resource = text_of(e->resource());
  for (const char* record : {"events", "leases", "endpoints", "endpointslices"}) {
    if (resource == record && !direct) return "controllers maintain it";
  }
  bool status = text_of(e->subresource()) == "status" ||
                all_changed(e, [](std::string_view p) { return begins(p, "status"); });
  if (status) return "status follows the spec";
  if (text_of(e->subresource()) == "binding") return "Pods stay on their node";
  bool ends = e->type() == wire::EventType::Deleted || all_changed(e, [](std::string_view p) {
                return p == "metadata.deletionTimestamp" ||
                       p == "metadata.deletionGracePeriodSeconds" || begins(p, "status");
              });
  bool owned = has_controller(value_of(e, true));
  if (owned && (!direct || ends)) return "its owner manages it";
  bool by_user = !text_of(e->user()).empty() ||
                 (e->cause() != nullptr && e->cause()->trigger() == wire::Trigger::User);
  if (!direct && by_user) return "a user changed it later";
  // The owner of a pruned version is unknown, but it was an effect of the request.
  if (!direct && (e->type() == wire::EventType::Modified || is_pruned(e)))
    return "controllers manage it";
  return "";
}

UndoStep plan_step(const ChangedObject& t) {
  UndoStep step;
  step.key = t.key;
  step.uid = metadata_text(t.now, "uid");
  std::string revision = metadata_text(t.now, "resourceVersion");
  uint64_t number = 0;
  std::from_chars(revision.data(), revision.data() + revision.size(), number);
  step.revision = Revision(number);
  bool ends = !metadata_text(t.now, "deletionTimestamp").empty();
  if (t.before.is_null()) {  // the request created it
    if (t.now.is_null()) return nothing(std::move(step), "it doesn't exist any more");
    if (!t.after.is_null() && step.uid != metadata_text(t.after, "uid"))
      return nothing(std::move(step), "another object has its name now");
    if (ends) return nothing(std::move(step), "it is being deleted already");
    step.action = UndoStep::Action::kDelete;
    return step;
  }
  if (ends && metadata_text(t.before, "deletionTimestamp").empty()) {
    step.lost = true;
    return nothing(std::move(step), "it is being deleted; undo this again once it is gone");
  }
  if (t.now.is_null()) {
    // The request only started the deletion; others finished it.
    bool request_deleted = !metadata_text(t.after, "deletionTimestamp").empty() &&
                           metadata_text(t.before, "deletionTimestamp").empty();
    if (!t.after.is_null() && !request_deleted)
      return nothing(std::move(step), "it was deleted later");
    step.action = UndoStep::Action::kCreate;
    step.body = recreated(t.before, *t.key.kind);
    return step;
  }
  if (t.after.is_null()) return nothing(std::move(step), "it exists again");
  if (step.uid != metadata_text(t.before, "uid"))
    return nothing(std::move(step), "another object has its name now");
  Reverted reverted = revert(*t.key.kind->type, t.before, t.after, t.now);
  step.conflicts = std::move(reverted.conflicts);
  step.body = merge_patch(t.now.as_object(), reverted.value.as_object());
  step.changes =
      compare(fields_of(*t.key.kind->type, t.now), fields_of(*t.key.kind->type, reverted.value));
  if (step.body.as_object().empty() && step.conflicts.empty())
    return nothing(std::move(step), "it is in its earlier state already");
  step.action = UndoStep::Action::kPatch;
  return step;
}

bool has_finished(const schema::KindInfo& kind, const json::value& object) {
  const json::value* status = member(&object, "status");
  std::string phase = string_in(status, "phase");
  if (kind.resource == "pods") return phase == "Succeeded" || phase == "Failed";
  const json::value* conditions = member(status, "conditions");
  if (kind.resource != "jobs" || conditions == nullptr) return false;
  return std::any_of(
      conditions->as_array().begin(), conditions->as_array().end(), [](const json::value& c) {
        std::string type = string_in(&c, "type");
        return (type == "Complete" || type == "Failed") && string_in(&c, "status") == "True";
      });
}

bool returns_with_owner(const schema::KindInfo& kind, const json::value& object) {
  for (const char* resource :
       {"pods", "replicasets", "jobs", "controllerrevisions", "endpointslices", "resourceclaims"}) {
    if (kind.resource == resource) return has_controller(object);
  }
  return false;
}

std::vector<UndoStep> ordered(std::vector<UndoStep> steps) {
  using Action = UndoStep::Action;
  std::set<std::string> deleted, created;
  for (const UndoStep& s : steps) {
    if (s.key.kind->resource != "namespaces") continue;
    if (s.action == Action::kDelete) deleted.insert(s.key.name);
    if (s.action == Action::kCreate) created.insert(s.key.name);
  }
  for (UndoStep& s : steps) {
    if (s.action == Action::kDelete && deleted.contains(s.key.ns))
      s = nothing(std::move(s), "it is deleted with its namespace");
    if (s.action == Action::kCreate && created.contains(s.key.ns) && comes_with_namespace(s.key))
      s = after_namespace(std::move(s));
  }
  auto rank = [](const UndoStep& s) {
    bool cluster = s.key.ns.empty();
    const std::string& resource = s.key.kind->resource;
    switch (s.action) {
      case Action::kCreate:
        // Pods need their service accounts. Limits must not refuse what was there before them.
        if (resource == "resourcequotas" || resource == "limitranges") return 3;
        return cluster ? 0 : resource == "pods" ? 2 : 1;
      case Action::kPatch:
        return 4;
      case Action::kDelete:
        return cluster ? 6 : 5;
      case Action::kNothing:
        break;
    }
    return 7;
  };
  std::stable_sort(steps.begin(), steps.end(),
                   [&](const UndoStep& a, const UndoStep& b) { return rank(a) < rank(b); });
  return steps;
}

}  // namespace kubus::inquiry
