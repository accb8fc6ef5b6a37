#include "services/common/undo/content.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/inquiry/events.h"
#include "services/common/inquiry/object_reads.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;
using codec::member;

// Returns the last revision before the Namespace became terminating.
Result<Revision> before_deletion(Source& source, const ObjectKey& ns, Revision deletion) {
  VersionRange range;
  range.to = deletion;
  auto versions = versions_of(source, ns, range);
  if (!versions) return versions.error();
  for (const kit::EventView& e : *versions) {
    auto object = e.object();
    if (e->type() != wire::EventType::Deleted && object && !object->terminating()) break;
    deletion = e.revision();
  }
  return Revision(deletion.value() - 1);
}

UndoStep lost_step(ObjectKey key, std::string why) {
  UndoStep step;
  step.key = std::move(key);
  step.note = std::move(why);
  step.lost = true;
  return step;
}

// Controllers derive Endpoints from the Service of the same name if that has a selector.
bool is_derived(const Object& object, const std::vector<Object>& all) {
  return object.kind().resource == "endpoints" &&
         std::any_of(all.begin(), all.end(), [&](const Object& o) {
           if (o.kind().resource != "services" || o.name() != object.name()) return false;
           json::value spec = codec::part_to_value(o.kind(), o.bytes(), "spec");
           return member(&spec, "selector") != nullptr;
         });
}

// Returns the resource that holds the rollout history of the workload that `step` creates, or "".
std::string_view rollout_resource(const UndoStep& step) {
  const schema::KindInfo& kind = *step.key.kind;
  if (step.action != UndoStep::Action::kCreate || kind.group != "apps") return "";
  if (kind.resource == "deployments") return "replicasets";
  bool revisions = kind.resource == "statefulsets" || kind.resource == "daemonsets";
  return revisions ? "controllerrevisions" : "";
}

// Returns the kind and name of the object's controller; both are empty if it has none.
std::pair<std::string, std::string> controlling_workload(const Object& object) {
  const auto* owners = object.meta().owner_references();
  if (owners == nullptr) return {};
  for (const auto* owner : *owners) {
    if (owner->controller().value_or(false))
      return {string_of(owner->kind()), string_of(owner->name())};
  }
  return {};
}

}  // namespace

Result<std::vector<UndoStep>> plan_content(Source& source, const ObjectKey& ns, Revision deletion) {
  auto at = before_deletion(source, ns, deletion);
  if (!at) return at.error();
  std::vector<UndoStep> out;
  std::vector<Object> all;
  for (const schema::KindInfo* kind : source.kinds().kinds()) {
    if (!kind->stored || !kind->namespaced) continue;
    if (kind->resource == "events" || kind->resource == "leases") continue;
    auto objects = read_objects(source, {kind, ns.name, {}}, "", "", *at);
    if (objects) {
      all.insert(all.end(), objects->begin(), objects->end());
    } else if (objects.error().code == Code::kExpired) {
      out.push_back(lost_step({kind, ns.name, "*"}, objects.error().message));
    } else {
      return objects.error();
    }
  }
  for (const Object& object : all) {
    json::value before = codec::to_value(object.kind(), object.bytes());
    if (object.terminating() || returns_with_owner(object.kind(), before) ||
        is_derived(object, all))
      continue;
    auto now = current_value(source, object.key());
    if (!now) return now.error();
    bool finished = has_finished(object.kind(), before);
    UndoStep step = plan_step({object.key(), std::move(before), nullptr, *std::move(now)});
    if (finished && step.action == UndoStep::Action::kCreate)
      step = lost_step(object.key(), "it had finished, and would run again");
    out.push_back(std::move(step));
  }
  return out;
}

Result<std::vector<UndoStep>> plan_rollouts(Source& source, const ObjectKey& ns, Revision deletion,
                                            bool whole, const std::vector<UndoStep>& steps) {
  std::set<std::string_view> resources;
  std::set<std::pair<std::string, std::string>> workloads;
  for (const UndoStep& step : steps) {
    if (step.key.ns != ns.name || rollout_resource(step).empty()) continue;
    resources.insert(rollout_resource(step));
    workloads.emplace(step.key.kind->kind, step.key.name);
  }
  std::vector<UndoStep> out;
  if (resources.empty()) return out;
  Result<Revision> at = Revision(deletion.value() - 1);
  if (whole) at = before_deletion(source, ns, deletion);
  if (!at) return at.error();
  for (std::string_view resource : resources) {
    const schema::KindInfo* kind = &schema::builtin_kind("apps", resource);
    auto objects = read_objects(source, {kind, ns.name, {}}, "", "", *at);
    if (!objects && objects.error().code != Code::kExpired) return objects.error();
    if (!objects) {
      // plan_content() reports it for an entire Namespace.
      if (!whole) out.push_back(without_rollouts({kind, ns.name, "*"}, objects.error().message));
      continue;
    }
    for (const Object& object : *objects) {
      if (object.terminating() || !workloads.contains(controlling_workload(object))) continue;
      auto now = current_value(source, object.key());
      if (!now) return now.error();
      if (!now->is_null()) continue;
      out.push_back(
          plan_step({object.key(), codec::to_value(*kind, object.bytes()), nullptr, nullptr}));
    }
  }
  return out;
}

UndoStep without_rollouts(ObjectKey key, const std::string& why) {
  UndoStep step;
  step.key = std::move(key);
  step.note = fmt::format("the rollout history doesn't return: {}", why);
  return step;
}

}  // namespace kubus::inquiry
