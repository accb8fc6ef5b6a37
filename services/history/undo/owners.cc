#include "services/history/undo/owners.h"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/past.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;

bool has_owner_in(const Object& object, const DeletedObjects& deleted) {
  const auto* owners = object.meta().owner_references();
  return std::any_of(owners->begin(), owners->end(),
                     [&](const auto* owner) { return deleted.contains(string_of(owner->uid())); });
}

// Returns the objects with owners in these namespaces; "" stands for the entire cluster.
Result<std::vector<Object>> owned_objects(inquiry::Source& source,
                                          const std::set<std::string>& namespaces, Revision at,
                                          std::vector<std::string>* unchecked) {
  std::vector<Object> out;
  for (const schema::KindInfo* kind : source.kinds().kinds()) {
    if (!kind->stored || is_record(kind->builtin_resource())) continue;
    for (const std::string& ns : namespaces) {
      // All Pods of a cluster are too many to read, and their controllers replace them.
      if (ns.empty() ? kind->builtin_resource() == "pods" : !kind->namespaced) continue;
      auto objects = inquiry::read_objects(source, {kind, ns, {}}, "", "", at);
      // An older store lacks some kinds.
      if (!objects && objects.error().code == Code::kNotFound) continue;
      if (objects) {
        std::ranges::copy_if(*objects, std::back_inserter(out), [](const Object& o) {
          return o.meta().owner_references() != nullptr && !o.terminating();
        });
      } else if (!lost_or_error({}, objects.error())) {
        return objects.error();
      } else if (unchecked->empty() || unchecked->back() != kind->resource) {
        unchecked->push_back(kind->resource);
      }
    }
  }
  return out;
}

// An object that outlived its owner may have been deleted on purpose.
Result<bool> was_deleted_from_outside(inquiry::Source& source, const ObjectKey& key) {
  inquiry::VersionRange range;
  range.limit = 1;
  auto versions = inquiry::versions_of(source, key, range);
  if (!versions) return versions.error();
  return !versions->empty() && versions->front()->type() == wire::EventType::Deleted &&
         inquiry::author_of(versions->front()) != inquiry::Author::kSystem;
}

// Returns the references whose owners exist, with their current uids.
Result<json::array> current_references(inquiry::Source& source, const UndoStep& step) {
  json::array out;
  for (const json::value& reference : step.owners) {
    const schema::KindInfo* kind =
        kind_of_owner(source.kinds(), text_in(reference, "apiVersion"), text_in(reference, "kind"));
    if (kind == nullptr || kind->resource.empty()) {
      out.push_back(reference);
      continue;
    }
    auto owner = inquiry::read_object(
        source, {kind, kind->namespaced ? step.key.ns : "", string_in(reference, "name")});
    if (!owner) {
      Code code = owner.error().code;
      if (code != Code::kNotFound && code != Code::kForbidden && code != Code::kBadRequest)
        return owner.error();
    } else if (!owner->terminating()) {
      out.push_back(reference);
      out.back().as_object()["uid"] = owner->uid();
    }
  }
  return out;
}

}  // namespace

Result<std::vector<UndoStep>> plan_dependents(inquiry::Source& source, DeletedObjects deleted,
                                              Revision at, std::vector<std::string>* unchecked) {
  std::set<std::string> namespaces;
  for (const auto& [uid, key] : deleted) namespaces.insert(key.ns);
  if (namespaces.contains("")) namespaces = {std::string()};
  auto candidates = owned_objects(source, namespaces, at, unchecked);
  if (!candidates) return candidates.error();
  std::vector<Object> dependents;
  for (size_t known = 0; known != deleted.size();) {
    known = deleted.size();
    for (Object& object : *candidates) {
      if (!object || !has_owner_in(object, deleted)) continue;
      Object found = std::exchange(object, {});
      if (returns_with_owner(found.kind(), codec::to_value(found.kind(), found.bytes()))) continue;
      auto on_purpose = was_deleted_from_outside(source, found.key());
      if (!on_purpose) return on_purpose.error();
      if (*on_purpose) continue;
      deleted.emplace(found.uid(), found.key());
      dependents.push_back(std::move(found));
    }
  }
  return plan_return(source, dependents);
}

Status link_owners(inquiry::Source& source, UndoStep* step) {
  if (step->owners.empty()) return {};
  auto references = current_references(source, *step);
  if (!references) return references.error();
  if (references->size() == step->owners.size()) step->owners.clear();
  if (references->empty()) return {};
  if (step->action == UndoStep::Action::kCreate) {
    make_object(step->body.as_object(), "metadata")["ownerReferences"] = *std::move(references);
    return {};
  }
  auto now = inquiry::current_value(source, step->key);
  if (!now) return now.error();
  if (now->is_null()) return {};
  json::array all = array_in(value_in(*now, "metadata"), "ownerReferences");
  for (const json::value& reference : *references) {
    auto* same = std::ranges::find_if(all, [&](const json::value& other) {
      return text_in(other, "kind") == text_in(reference, "kind") &&
             text_in(other, "name") == text_in(reference, "name");
    });
    if (same == all.end()) {
      all.push_back(reference);
    } else {
      same->as_object()["uid"] = text_in(reference, "uid");
    }
  }
  json::value target = *now;
  target.at("metadata").as_object()["ownerReferences"] = std::move(all);
  if (target != *now) set_patch(*now, target, step);
  return {};
}

}  // namespace kubus::undo
