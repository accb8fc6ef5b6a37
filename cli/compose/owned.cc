#include "cli/compose/owned.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "cli/apply/applying.h"
#include "cli/compose/selecting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

bool has_manager(const Object& object, bool of_compose, const std::string& field) {
  json::value metadata = codec::to_value(object.kind(), object.bytes()).at("metadata");
  return std::ranges::any_of(array_in(metadata, "managedFields"), [&](const json::value& entry) {
    return (text_in(entry, "manager") == kFieldManager) == of_compose &&
           !value_at(entry, "/fieldsV1" + field).is_null();
  });
}

}  // namespace

std::string selector_of(const Place& place, const std::string& service) {
  std::string out = std::string(kProjectLabel) + "=" + place.project;
  return service.empty() ? out : out + "," + kServiceLabel + "=" + service;
}

ObjectKey key_in(const Place& place, const json::object& manifest) {
  const schema::KindInfo* kind = schema::builtin_registry().by_api_version(
      text_in(manifest, "apiVersion"), text_in(manifest, "kind"));
  return {kind, kind->namespaced ? place.ns : "", string_in(manifest.at("metadata"), "name")};
}

json::object fields_in(const Object& object) {
  return object ? codec::to_value(object.kind(), object.bytes()).as_object() : json::object();
}

bool is_ours(const Object& object, const Place& place) {
  // Earlier releases labelled a claim that existed already. Its creator still manages its access
  // modes.
  if (object.kind().builtin_name() == "PersistentVolumeClaim" &&
      has_manager(object, false, "/f:spec/f:accessModes"))
    return false;
  return object.label(kProjectLabel) == place.project &&
         place.external.count({object.kind().kind, std::string(object.name())}) == 0;
}

Result<std::vector<Object>> objects_of(Session& session, const schema::KindInfo& kind,
                                       const Place& place) {
  auto page = session.list_all(kind, place.ns, selector_of(place), "");
  // A narrow role needs these kinds only if the project has such objects.
  bool optional = kind.builtin_resource() == "ingresses" || kind.builtin_resource() == "secrets" ||
                  kind.builtin_resource() == "cronjobs" || kind.builtin_resource() == "configmaps";
  if (!page && optional && page.error().code == Code::kForbidden) return std::vector<Object>();
  if (!page) return page.error();
  std::erase_if(page->items, [&](const Object& object) {
    return !is_ours(object, place) || !was_applied(object);
  });
  return std::move(page->items);
}

bool was_applied(const Object& object, const std::string& field) {
  return has_manager(object, true, field);
}

Result<std::vector<Object>> workloads_of(Session& session, const Place& place) {
  std::vector<Object> out;
  for (const auto& [group, resource] : kWorkloads) {
    auto objects = objects_of(session, schema::builtin_kind(group, resource), place);
    if (!objects) return objects;
    out.insert(out.end(), objects->begin(), objects->end());
  }
  return out;
}

Result<std::set<ObjectName>> sources_in_use(Session& session, const std::string& ns,
                                            const std::string& labels) {
  std::vector<const schema::KindInfo*> kinds{&schema::builtin_kind("", "pods"),
                                             &schema::builtin_kind("apps", "replicasets")};
  for (const auto& [group, resource] : kWorkloads)
    kinds.push_back(&schema::builtin_kind(group, resource));
  std::set<ObjectName> out;
  for (const schema::KindInfo* kind : kinds) {
    auto page = session.list_all(*kind, ns, labels, "");
    if (!page) return page.error();
    for (const Object& object : page->items)
      out.merge(sources_of(kind == kinds[0] ? as_workload(fields_in(object)) : fields_in(object)));
  }
  return out;
}

wire::RequestT apply_request(const Place& place, const json::object& manifest) {
  wire::RequestT out;
  out.operations.push_back(
      operation_of({.manifest = {place.project, key_in(place, manifest), manifest},
                    .field_manager = kFieldManager,
                    .force = true}));
  return out;
}

wire::RequestT annotate_request(const ObjectKey& key, json::object annotations) {
  json::object patch;
  make_object(patch, "metadata")["annotations"] = std::move(annotations);
  return kit::merge_patch_request(key, json::serialize(patch), {});
}

std::vector<Object> pods_among(std::vector<Object> pods, std::string_view service) {
  std::erase_if(pods, [&](const Object& pod) { return pod.label(kServiceLabel) != service; });
  return pods;
}

Result<std::vector<Object>> pods_of(Session& session, const Place& place,
                                    const std::vector<std::string>& services) {
  auto page = session.list_all(schema::builtin_kind("", "pods"), place.ns, selector_of(place), "");
  if (!page) return page.error();
  std::erase_if(page->items, [&](const Object& pod) {
    return !services.empty() && !is_among(services, pod.label(kServiceLabel).value_or(""));
  });
  return std::move(page->items);
}

}  // namespace kubus::cli::compose
