#include "services/history/undo/content.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/past.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;
using codec::member;

// Controllers derive Endpoints from the Service of the same name if that has a selector.
bool is_derived(const Object& object, const std::vector<Object>& all) {
  return object.kind().builtin_resource() == "endpoints" &&
         std::any_of(all.begin(), all.end(), [&](const Object& o) {
           if (o.kind().builtin_resource() != "services" || o.name() != object.name()) return false;
           json::value spec = codec::part_to_value(o.kind(), o.bytes(), "spec");
           return member(&spec, "selector") != nullptr;
         });
}

// Returns the resource that holds the rollout history of the workload that `step` creates, or "".
std::string_view rollout_resource(const UndoStep& step) {
  const schema::KindInfo& kind = *step.key.kind;
  if (step.action != UndoStep::Action::kCreate || kind.group != "apps") return "";
  if (kind.builtin_resource() == "deployments") return "replicasets";
  bool revisions =
      kind.builtin_resource() == "statefulsets" || kind.builtin_resource() == "daemonsets";
  return revisions ? "controllerrevisions" : "";
}

// Returns the kind and name of the object's controller; both are empty if it has none.
std::pair<std::string, std::string> controlling_workload(const Object& object) {
  const auto* owner = controller_reference(object);
  if (owner == nullptr) return {};
  return {string_of(owner->kind()), string_of(owner->name())};
}

// The controller creates a workload's only ControllerRevision again, and the role edit may not.
void drop_only_revisions(std::vector<Object>* revisions) {
  std::map<std::pair<std::string, std::string>, size_t> counts;
  for (const Object& o : *revisions) ++counts[controlling_workload(o)];
  std::erase_if(*revisions, [&](const Object& o) { return counts[controlling_workload(o)] == 1; });
}

// Returns the objects of a Namespace at `at` (0: now) that no controller would create again.
Result<std::vector<Object>> content_of(inquiry::Source& source, const std::string& ns, Revision at,
                                       std::vector<UndoStep>* unreadable) {
  std::vector<Object> all, wanted;
  for (const schema::KindInfo* kind : source.kinds().kinds()) {
    if (!kind->stored || !kind->namespaced || is_record(kind->builtin_resource())) continue;
    auto objects = inquiry::read_objects(source, {kind, ns, {}}, "", "", at);
    if (objects) {
      all.insert(all.end(), objects->begin(), objects->end());
      continue;
    }
    if (objects.error().code == Code::kNotFound) continue;  // an older store lacks the kind
    auto lost = lost_or_error({kind, ns, "*"}, objects.error());
    if (!lost) return lost.error();
    unreadable->push_back(*std::move(lost));
  }
  std::ranges::copy_if(all, std::back_inserter(wanted), [&](const Object& o) {
    return !o.terminating() && !is_derived(o, all) && !snapshots::is_automatic_snapshot(o) &&
           !returns_with_owner(o.kind(), codec::to_value(o.kind(), o.bytes()));
  });
  return wanted;
}

}  // namespace

Result<std::vector<UndoStep>> plan_content(inquiry::Source& source, const std::string& ns,
                                           Revision at) {
  if (is_compacted(source, at)) {
    return std::vector{lost_step(
        {&schema::builtin_kind("", "namespaces"), "", "*"},
        fmt::format("the content of {} doesn't return, because its state was compacted", ns))};
  }
  std::vector<UndoStep> unreadable;
  auto content = content_of(source, ns, at, &unreadable);
  if (!content) return content.error();
  auto out = plan_return(source, *content);
  if (out) out->insert(out->end(), unreadable.begin(), unreadable.end());
  return out;
}

Status spare_namespaces(inquiry::Source& source, std::vector<UndoStep>* steps) {
  std::set<ObjectKey> deleted;
  for (const UndoStep& step : *steps) {
    if (step.action == UndoStep::Action::kDelete) deleted.insert(step.key);
  }
  for (UndoStep& ns : *steps) {
    if (ns.key.kind->builtin_resource() != "namespaces" || !deleted.contains(ns.key)) continue;
    std::vector<UndoStep> unreadable;
    auto content = content_of(source, ns.key.name, Revision(), &unreadable);
    if (!content) return content.error();
    auto later = std::ranges::find_if(*content, [&](const Object& o) {
      return !deleted.contains(o.key()) && !comes_with_namespace(o.key()) &&
             o.meta().owner_references() == nullptr;
    });
    if (later == content->end() && unreadable.empty()) continue;
    ns = lost_step(ns.key, later == content->end()
                               ? fmt::format("it stays: {}", unreadable.front().note)
                               : fmt::format("it stays, because {} came into it later",
                                             inquiry::display_name(later->kind(), later->name())));
    for (UndoStep& step : *steps) {
      if (step.key.ns == ns.key.name && comes_with_namespace(step.key))
        step = nothing(std::move(step), "it stays with its namespace");
    }
  }
  return {};
}

Result<std::vector<Object>> instances_of(inquiry::Source& source, const ObjectKey& definition,
                                         Revision at) {
  std::string_view name = definition.name;
  size_t dot = std::min(name.find('.'), name.size() - 1);
  const auto* kind = source.kinds().ever_by_resource(name.substr(dot + 1), name.substr(0, dot));
  if (kind == nullptr) return std::vector<Object>();  // its names were never accepted
  auto objects = inquiry::read_objects(source, {kind, "", {}}, "", "", at);
  if (!objects && objects.error().code == Code::kNotFound) return std::vector<Object>();
  if (objects) std::erase_if(*objects, [](const Object& o) { return o.terminating(); });
  return objects;
}

Status spare_definitions(inquiry::Source& source, std::vector<UndoStep>* steps) {
  std::set<ObjectKey> deleted;
  std::set<std::string> namespaces;
  for (const UndoStep& step : *steps) {
    if (step.action != UndoStep::Action::kDelete) continue;
    deleted.insert(step.key);
    if (step.key.kind->builtin_resource() == "namespaces") namespaces.insert(step.key.name);
  }
  for (UndoStep& step : *steps) {
    if (!is_definition(step.key) || !deleted.contains(step.key)) continue;
    auto objects = instances_of(source, step.key, Revision());
    if (!objects) {
      auto lost = lost_or_error(step.key, objects.error());
      if (!lost) return lost.error();
      step = lost_step(step.key, fmt::format("it stays: {}", lost->note));
      continue;
    }
    auto later = std::ranges::find_if(*objects, [&](const Object& o) {
      return !deleted.contains(o.key()) && !namespaces.contains(std::string(o.ns()));
    });
    if (later == objects->end()) continue;
    step = lost_step(step.key, fmt::format("it stays, because {} would be deleted with it",
                                           inquiry::display_name(later->kind(), later->name())));
  }
  return {};
}

Result<std::vector<UndoStep>> plan_rollouts(inquiry::Source& source, const std::string& ns,
                                            Revision at, const std::vector<UndoStep>& steps) {
  std::set<std::string_view> resources;
  std::set<std::pair<std::string, std::string>> workloads;
  for (const UndoStep& step : steps) {
    if (step.key.ns != ns || rollout_resource(step).empty()) continue;
    resources.insert(rollout_resource(step));
    workloads.emplace(step.key.kind->kind, step.key.name);
  }
  std::vector<UndoStep> out;
  if (!resources.empty() && is_compacted(source, at)) return out;
  for (std::string_view resource : resources) {
    const schema::KindInfo* kind = &schema::builtin_kind("apps", resource);
    auto objects = inquiry::read_objects(source, {kind, ns, {}}, "", "", at);
    if (!objects) {
      auto lost = lost_or_error({kind, ns, "*"}, objects.error());
      if (!lost) return lost.error();
      lost->note = fmt::format("the rollout history doesn't return: {}", lost->note);
      out.push_back(*std::move(lost));
      continue;
    }
    std::erase_if(*objects, [&](const Object& o) {
      return o.terminating() || !workloads.contains(controlling_workload(o));
    });
    if (resource == "controllerrevisions") drop_only_revisions(&*objects);
    auto returning = plan_return(source, *objects);
    if (!returning) return returning.error();
    std::ranges::copy_if(*returning, std::back_inserter(out), [](const UndoStep& step) {
      return step.action == UndoStep::Action::kCreate;
    });
  }
  return out;
}

}  // namespace kubus::undo
