#include "services/history/undo/step.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"
#include "schemas/lib/patch/ownership.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/join.h"
#include "services/common/kinds/kept/purges.h"
#include "services/common/kinds/releases/compose_names.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/revert.h"

namespace kubus::undo {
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

// Turns the creation of such an object into a patch with what users added to it. `now`: the new
// object, if it exists already.
UndoStep after_namespace(UndoStep step, const json::value& now) {
  erase_members(&step.body, {"metadata"}, {"name", "namespace"});
  erase_members(&step.body, {}, {"data"});
  step.managers = nullptr;
  step.owners.clear();
  if (inquiry::unmet_fields(step.body, now).empty())
    return nothing(std::move(step), "it is created with its namespace");
  inquiry::Fields added = inquiry::fields_of(*step.key.kind->type, step.body);
  added.erase("metadata");
  step.action = UndoStep::Action::kPatch;
  step.changes = inquiry::compare({}, added);
  return step;
}

std::vector<patch::Manager> managers_in(const json::value& object) {
  auto managers = patch::managers_of(object);
  return managers ? *std::move(managers) : std::vector<patch::Manager>();
}

json::value managers_value(std::vector<patch::Manager> managers) {
  std::erase_if(managers, [](const patch::Manager& m) { return m.fields.empty(); });
  if (managers.empty()) return {};
  std::ranges::stable_sort(
      managers, {}, [](const patch::Manager& m) { return std::tuple(!m.apply, m.time, m.name); });
  json::value holder = json::object{{"metadata", json::object()}};
  patch::set_managers(holder, managers);
  return holder.at("metadata").at("managedFields");
}

// Restored fields return to their former managers, whose next apply would conflict otherwise.
json::value restored_managers(const ChangedObject& t, const json::value& target) {
  patch::Difference made = patch::difference(*t.key.kind->type, t.now, target);
  std::vector<patch::Manager> managers = managers_in(t.now);
  for (patch::Manager& m : managers) m.fields.take_away(made.changed.united(made.removed));
  for (patch::Manager& was : managers_in(t.before)) {
    patch::FieldSet share = was.fields.set().common(made.changed);
    auto same = std::ranges::find_if(managers, [&](const patch::Manager& m) {
      return m.name == was.name && m.apply == was.apply && m.subresource == was.subresource;
    });
    if (same != managers.end()) {
      same->fields.add(share);
    } else {
      was.fields = std::move(share);
      managers.push_back(std::move(was));
    }
  }
  return managers_value(std::move(managers));
}

bool is_terminating(const json::value& object) {
  return !metadata_text(object, "deletionTimestamp").empty();
}

UndoStep as_lost(UndoStep step, std::string why) {
  step.lost = true;
  step.owners.clear();
  return nothing(std::move(step), std::move(why));
}

bool admits_machine(const UndoStep& step) {
  return step.key.kind->builtin_resource() == "nodecredentials";
}

// A removed guest doesn't return, and so neither does what was deleted with it.
void leave_guests_removed(std::vector<UndoStep>* steps) {
  std::set<ObjectKey> parts;
  for (UndoStep& s : *steps) {
    if (s.action != UndoStep::Action::kCreate || s.key.kind->builtin_resource() != "guestnodes")
      continue;
    parts.insert({&schema::builtin_kind("", "nodes"), "", s.key.name});
    parts.insert({&schema::builtin_kind("storage.k8s.io", "csinodes"), "", s.key.name});
    parts.insert({&schema::builtin_kind("", "secrets"), "kube-system",
                  token::secret_name_of(text_in(member(&s.body, "spec"), "tokenId"))});
    s = as_lost(std::move(s), "a removed guest needs a new `kubus node invite`");
  }
  for (UndoStep& s : *steps) {
    if (s.action == UndoStep::Action::kCreate && parts.contains(s.key))
      s = nothing(std::move(s), "it belongs to a removed guest");
  }
}

UndoStep undo_creation(const ChangedObject& t, UndoStep step) {
  if (t.now.is_null()) return nothing(std::move(step), "it doesn't exist any more");
  if (t.after.is_null() || (step.uid != metadata_text(t.after, "uid") && !t.restored))
    return nothing(std::move(step), "another object has its name now");
  if (is_terminating(t.now)) return nothing(std::move(step), "it is being deleted already");
  step.action = UndoStep::Action::kDelete;
  return step;
}

// Returns what was deleted together with the object and isn't part of it, or "".
std::string lost_with(const schema::KindInfo& kind, const json::value& object) {
  if (kind.builtin_resource() == "queues" &&
      !text_in(member(&object, "status"), "secretName").empty())
    return "its messages don't return";
  if (kind.builtin_resource() == "images" && member(member(&object, "spec"), "nodes") != nullptr)
    return "the nodes have removed its files; import it again";
  if (kind == snapshots::kind()) {
    const auto reason = snapshots::reason_named(text_in(member(&object, "spec"), "reason"));
    if (reason && is_automatic(*reason)) return "the files of an automatic snapshot aren't kept";
  }
  return "";
}

// Whether somebody has written the spec who didn't set the owners: operators also adopt objects
// that people create.
bool has_other_author(const json::value& object) {
  return std::ranges::any_of(managers_in(object), [](const patch::Manager& manager) {
    const auto& fields = manager.fields.set().steps;
    auto meta = fields.find("f:metadata");
    return manager.subresource.empty() && fields.contains("f:spec") &&
           (meta == fields.end() || !meta->second.steps.contains("f:ownerReferences"));
  });
}

UndoStep undo_deletion(const ChangedObject& t, UndoStep step) {
  const schema::KindInfo& kind = *t.key.kind;
  step.body = recreated(t.before, kind);
  if (!returns_with_owner(kind, t.before))
    step.owners = array_in(value_in(t.before, "metadata"), "ownerReferences");
  std::string loss = lost_with(kind, t.before);
  if (!loss.empty() && (kind.builtin_resource() != "queues" || !t.now.is_null()))
    return as_lost(std::move(step), std::move(loss));
  if (t.now.is_null()) {
    std::vector<patch::Manager> managers = managers_in(t.before);
    std::erase_if(managers, [](const patch::Manager& m) { return m.subresource == "status"; });
    step.managers = managers_value(std::move(managers));
    step.action = UndoStep::Action::kCreate;
    step.lost = !loss.empty();
    step.note = std::move(loss);
    if (has_finished(kind, t.before)) step.note = "it had finished, and runs again";
    if (kind.builtin_resource() == "services" &&
        text_in(member(&t.before, "spec"), "type") == "LoadBalancer")
      step.note = "its external address may change";
    if (kind == snapshots::kind()) step.note = "it fails unless its node still keeps its files";
    const json::value* status = member(&t.before, "status");
    if (kind.number < schema::kFirstCustomNumber || status == nullptr) return step;
    // Without that subresource, the status is a field like the others.
    if (kind.has_status) {
      step.note = "without its status, which its operator must write again";
    } else {
      step.body.as_object()["status"] = *status;
    }
    return step;
  }
  if (comes_with_namespace(t.key)) return after_namespace(std::move(step), t.now);
  bool replaced_by_owner = has_controller(t.before) && has_controller(t.now);
  if (!t.restored && !replaced_by_owner && step.uid != metadata_text(t.before, "uid") &&
      step.body != recreated(t.now, kind))
    return as_lost(std::move(step), "another object has its name now");
  // A resumed undo must still report what the first part couldn't restore.
  for (const char* field : {"volumeName", "clusterIP"}) {
    std::string_view was = text_in(member(&t.before, "spec"), field);
    if (!was.empty() && was != text_in(member(&t.now, "spec"), field))
      return as_lost(std::move(step),
                     fmt::format("it exists again, but not with {} {}", field, was));
  }
  return nothing(std::move(step), "it exists again");
}

UndoStep undo_edit(const ChangedObject& t, UndoStep step) {
  if (t.now.is_null()) return as_lost(std::move(step), "it was deleted later; undo that first");
  // No patch can turn a Job into the one that it has replaced.
  if (t.key.kind->builtin_resource() == "jobs" &&
      metadata_text(t.before, "uid") != metadata_text(t.after, "uid")) {
    return has_finished(*t.key.kind, t.before)
               ? nothing(std::move(step), "it ran again, and no undo reverts its work")
               : as_lost(std::move(step), "it replaced a running Job; create that one again");
  }
  if (step.uid != metadata_text(t.after, "uid") && !t.restored)
    return as_lost(std::move(step), "another object has its name now");
  inquiry::Reverted reverted = inquiry::revert(*t.key.kind->type, t.before, t.after, t.now);
  step.conflicts = std::move(reverted.conflicts);
  if (reverted.value == t.now && step.conflicts.empty())
    return nothing(std::move(step), "it is in its earlier state already");
  std::string loss = lost_with(*t.key.kind, t.before);
  if (t.key.kind->builtin_resource() == "images" && !loss.empty() &&
      text_in(member(&t.before, "spec"), "digest") != text_in(member(&t.now, "spec"), "digest")) {
    step.conflicts.clear();
    return as_lost(std::move(step), std::move(loss));
  }
  set_patch(t.now, reverted.value, &step);
  step.managers = restored_managers(t, reverted.value);
  return step;
}

// What an object needs comes before it, also if the undo takes several requests.
int rank_of(const UndoStep& s) {
  std::string_view resource = s.key.kind->builtin_resource();
  auto is = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, resource) != names.end();
  };
  switch (s.action) {
    case UndoStep::Action::kCreate:
      if (is_definition(s.key)) return -1;
      if (s.key.ns.empty()) return 0;
      // Limits must not refuse what was there before them.
      if (is({"resourcequotas", "limitranges"})) return 5;
      // A controller would create its own claims and rollout history.
      if (is({"deployments", "statefulsets", "daemonsets", "jobs", "cronjobs", "pods",
              "replicationcontrollers"}))
        return 4;
      return is({"replicasets", "controllerrevisions"}) ? 3 : 2;
    case UndoStep::Action::kPatch:
      return resource == "persistentvolumes" || comes_with_namespace(s.key) ? 1 : 6;
    case UndoStep::Action::kDelete:
      return is_definition(s.key) ? 9 : s.key.ns.empty() ? 8 : 7;
    case UndoStep::Action::kNothing:
      break;
  }
  return 10;
}

}  // namespace

json::value object_or_metadata(const kit::EventView& e) {
  const auto* bytes = e->metadata();
  auto metadata = bytes ? Object::from(*e.kind(), e.payload().part({bytes->data(), bytes->size()}))
                        : std::nullopt;
  return metadata ? codec::to_value(*e.kind(), metadata->bytes()) : inquiry::value_of(e, true);
}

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

UndoStep lost_step(ObjectKey key, std::string why) {
  UndoStep step;
  step.key = std::move(key);
  return as_lost(std::move(step), std::move(why));
}

Revision revision_in(const json::value& object) {
  return Revision(leading_integer<uint64_t>(metadata_text(object, "resourceVersion")));
}

json::value recreated(const json::value& before, const schema::KindInfo& kind) {
  json::value out = inquiry::user_part_of(before);
  erase_members(&out, {"metadata"}, {"ownerReferences"});
  if (kind.builtin_resource() == "pods")
    erase_members(&out, {"spec"}, {"nodeName", "ephemeralContainers"});
  const json::value* manual = member(member(&out, "spec"), "manualSelector");
  if (kind.builtin_resource() == "jobs" && (manual == nullptr || *manual == false)) {
    constexpr std::string_view kUid = "batch.kubernetes.io/controller-uid",
                               kOldUid = "controller-uid";
    erase_members(&out, {"spec"}, {"selector"});
    erase_members(&out, {"metadata", "labels"}, {kUid, kOldUid});
    erase_members(&out, {"spec", "template", "metadata", "labels"}, {kUid, kOldUid});
  }
  // Its token named the uid of the account, and gets replaced.
  if (kind.builtin_resource() == "secrets" && text_in(out, "type") == token::kSecretType)
    erase_members(&out, {"metadata", "annotations"}, {token::kAccountUid});
  return out;
}

void set_patch(const json::value& now, const json::value& target, UndoStep* step) {
  const schema::KindInfo& kind = *step->key.kind;
  step->action = UndoStep::Action::kPatch;
  step->note.clear();
  step->uid = metadata_text(now, "uid");
  step->revision = revision_in(now);
  step->bytes = json::serialize(now).size();
  step->body = inquiry::merge_patch(now.as_object(), target.as_object());
  step->changes =
      inquiry::compare(inquiry::fields_of(*kind.type, now), inquiry::fields_of(*kind.type, target));
  if (!kind.confidential) return;
  // Annotations can have copies of the values.
  for (inquiry::FieldChange& change : step->changes) change.before = change.after = std::nullopt;
}

static bool is_part_of_move(const kit::EventView& e) {
  auto volume = e.builtin_resource() == "persistentvolumes" ? e.object() : std::nullopt;
  return e.builtin_resource() == "volumemoves" || text_of(e->manager()) == moves::kSwitchManager ||
         (volume && volume->annotation(moves::kMovedTo));
}

std::string handled_elsewhere(const kit::EventView& e, bool direct) {
  std::string_view resource = e.builtin_resource(), subresource = text_of(e->subresource());
  bool derived = is_record(resource) || resource == "endpoints" || resource == "endpointslices";
  if (is_push(e)) return "a pushed image stays; `kubus image remove` removes it";
  if (resource == "revocations") return "a revocation is permanent";
  if (is_part_of_move(e)) return "no undo moves files; use `kubus volume move`";
  if (resource == "volumestandbys") return "it follows the annotation of its claim";
  if (resource == "volumereverts") return "only `kubus undo --with-data` reverts files";
  if (resource == "localsnapshots" && e->type() == wire::EventType::Added &&
      inquiry::author_of(e) == inquiry::Author::kSystem)
    return "the snapshot stays";
  // People can write Leases and Events, too.
  if (direct ? is_record(resource) && resource != "leases" && resource != "events" : derived)
    return "controllers maintain it";
  if (kept::is_purges_object(resource, text_of(e->namespace_()), text_of(e->name())))
    return "a purge is permanent";
  if (direct && subresource == "approval") return "";
  if (subresource == "status" ||
      all_changed(e, [](std::string_view p) { return begins(p, "status"); }))
    return "status follows the spec";
  if (subresource == "binding") return "Pods stay on their node";
  json::value object = object_or_metadata(e);
  if (direct) {
    bool ends = e->type() == wire::EventType::Deleted || is_terminating(object);
    return ends && returns_with_owner(*e.kind(), object) ? "its owner manages it" : "";
  }
  // plan_dependents() finds those that their owner doesn't create again.
  if (has_controller(object)) return "its owner manages it";
  if (snapshots::is_content(*e.kind()) && snapshots::Content(object).is_dynamic)
    return "it follows its VolumeSnapshot";
  if (inquiry::author_of(e) != inquiry::Author::kSystem) return "a user changed it later";
  bool added = e->type() == wire::EventType::Added;
  if (added && resource == "persistentvolumeclaims") return "it stays, with its data";
  if (added && resource == "persistentvolumes") return "it follows its claim";
  // The owner of a pruned version is unknown, but it was an effect of the request.
  if (e->type() == wire::EventType::Modified || inquiry::is_pruned(e))
    return "controllers manage it";
  return "";
}

UndoStep plan_step(const ChangedObject& t) {
  UndoStep step;
  step.key = t.key;
  step.uid = metadata_text(t.now, "uid");
  step.revision = revision_in(t.now);
  step.by_compose =
      kubus::object_in(value_in(t.now.is_null() ? t.before : t.now, "metadata"), "labels")
          .contains(compose_names::kProjectLabel);
  if (t.before.is_null()) return undo_creation(t, std::move(step));
  bool was_active = !is_terminating(t.before);
  if (was_active && is_terminating(t.now))
    return as_lost(std::move(step), "it is being deleted; undo this again once it is gone");
  // A request may only start a deletion, which others finish.
  if (t.after.is_null() || (was_active && is_terminating(t.after)))
    return undo_deletion(t, std::move(step));
  return undo_edit(t, std::move(step));
}

bool comes_with_namespace(const ObjectKey& key) {
  return (key.kind->builtin_resource() == "serviceaccounts" && key.name == "default") ||
         (key.kind->builtin_resource() == "configmaps" && key.name == "kube-root-ca.crt");
}

bool is_definition(const ObjectKey& key) {
  return key.kind->builtin_resource() == "customresourcedefinitions";
}

bool is_record(std::string_view resource) {
  return resource == "events" || resource == "leases" || resource == "problems" ||
         resource == "clusterproblems" || resource == "lastoutputs" || resource == "addresssets" ||
         resource == "loadbalanceraddresses" || resource == "customkinds" || resource == "guards" ||
         resource == "revocations" || resource == "logins" || resource == "volumemoves" ||
         resource == "volumereverts" || resource == "volumestandbys" || resource == "releases" ||
         resource == "stagedmanifests";
}

bool is_push(const kit::EventView& e) {
  return e.builtin_resource() == "pushedimages" && e->type() != wire::EventType::Deleted &&
         text_of(e->manager()) != patch::kUndoManager;
}

bool has_finished(const schema::KindInfo& kind, const json::value& object) {
  const json::value* status = member(&object, "status");
  std::string phase = string_in(status, "phase");
  if (kind.builtin_resource() == "pods") return phase == "Succeeded" || phase == "Failed";
  const json::value* conditions = member(status, "conditions");
  if (kind.builtin_resource() != "jobs" || conditions == nullptr) return false;
  return std::any_of(
      conditions->as_array().begin(), conditions->as_array().end(), [](const json::value& c) {
        std::string type = string_in(&c, "type");
        return (type == "Complete" || type == "Failed") && string_in(&c, "status") == "True";
      });
}

bool returns_with_owner(const schema::KindInfo& kind, const json::value& object) {
  if (kind.number >= schema::kFirstCustomNumber)
    return has_controller(object) && !has_other_author(object);
  for (const char* resource :
       {"pods", "replicasets", "jobs", "controllerrevisions", "endpointslices", "resourceclaims"}) {
    if (kind.builtin_resource() == resource) return has_controller(object);
  }
  // The claim of an ephemeral volume.
  return kind.builtin_resource() == "persistentvolumeclaims" &&
         std::ranges::any_of(array_in(value_in(object, "metadata"), "ownerReferences"),
                             [](const json::value& o) { return text_in(o, "kind") == "Pod"; });
}

std::vector<UndoStep> ordered(std::vector<UndoStep> steps) {
  using Action = UndoStep::Action;
  leave_guests_removed(&steps);
  std::set<std::string> deleted, created, machines;
  for (const UndoStep& s : steps) {
    if (admits_machine(s) && s.action == Action::kCreate) machines.insert(s.key.name);
    if (s.key.kind->builtin_resource() != "namespaces") continue;
    if (s.action == Action::kDelete) deleted.insert(s.key.name);
    if (s.action == Action::kCreate) created.insert(s.key.name);
  }
  for (UndoStep& s : steps) {
    // Its Node would keep it from joining.
    bool of_machine = s.key.kind->builtin_resource() == "nodes" || admits_machine(s);
    if (s.action == Action::kCreate && of_machine && machines.contains(s.key.name))
      s = as_lost(std::move(s), "a removed machine must join again");
    if (s.action == Action::kDelete && deleted.contains(s.key.ns))
      s = nothing(std::move(s), phrase::kDeletedWithNamespace);
    if (s.action == Action::kCreate && created.contains(s.key.ns) && comes_with_namespace(s.key))
      s = after_namespace(std::move(s), nullptr);
  }
  std::ranges::stable_sort(steps, {}, rank_of);
  return steps;
}

}  // namespace kubus::undo
