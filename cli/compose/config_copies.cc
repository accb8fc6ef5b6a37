#include "cli/compose/config_copies.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "cli/compose/selecting.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

using compose_names::kOriginalAnnotation;

// Returns the data as the API stores it.
json::object stored_content(const json::object& object) {
  json::object out{{"data", kubus::object_in(object, "data")},
                   {"binaryData", kubus::object_in(object, "binaryData")}};
  for (const auto& [key, text] : kubus::object_in(object, "stringData"))
    make_object(out, "data")[key] = codec::base64(as_bytes(std::string(text.as_string())));
  return out;
}

void rename_source(const ObjectName& source, const std::string& name, json::object* workload) {
  auto rename = [&](json::value& in, const char* kind, const char* pointer) {
    json::error_code code;
    json::value* found = in.find_pointer(pointer, code);
    if (found != nullptr && source == ObjectName(kind, found->as_string().c_str())) *found = name;
  };
  json::object& pod = pod_spec_in(*workload);
  for (json::object* container : containers_in(pod)) {
    if (!container->contains("env")) continue;
    for (json::value& variable : make_array(*container, "env"))
      rename(variable, "Secret", "/valueFrom/secretKeyRef/name");
  }
  if (!pod.contains("volumes")) return;
  for (json::value& volume : make_array(pod, "volumes")) {
    rename(volume, "Secret", "/secret/secretName");
    rename(volume, "ConfigMap", "/configMap/name");
  }
}

void keep_unchanged_variables(const json::object& original, const std::vector<json::object>& copies,
                              const json::object& running, json::object* container) {
  if (!container->contains("env")) return;
  std::map<std::string, json::value> before;
  const json::value earlier = container_named(running, text_in(*container, "name"));
  for (const json::value& variable : array_in(earlier, "env"))
    before[string_in(variable, "name")] = variable;
  auto secret_of = [](const json::value& variable) {
    return ObjectName("Secret", line_at(variable, "/valueFrom/secretKeyRef/name"));
  };
  for (json::value& variable : make_array(*container, "env")) {
    const json::value& old = before[string_in(variable, "name")];
    const std::string key = line_at(variable, "/valueFrom/secretKeyRef/key");
    auto copy = std::ranges::find(copies, secret_of(old), name_of_manifest);
    if (secret_of(variable) == name_of_manifest(original) && copy != copies.end() &&
        text_in(value_in(*copy, "data"), key) == text_in(value_in(original, "data"), key))
      variable = old;
  }
}

}  // namespace

Result<ConfigCopies> ConfigCopies::read(Session& session, const Place& place) {
  ConfigCopies out(session, place);
  for (const char* resource : {"configmaps", "secrets"}) {
    auto objects = objects_of(session, schema::builtin_kind("", resource), place);
    if (!objects) return objects.error();
    std::ranges::sort(*objects,
                      [](const Object& a, const Object& b) { return b.revision() < a.revision(); });
    for (const Object& object : *objects) {
      auto original = object.annotation(kOriginalAnnotation);
      if (!original) continue;
      json::object copy = fields_in(object);
      copy["kind"] = object.kind().kind;
      out.by_original_[{object.kind().kind, std::string(*original)}].push_back(std::move(copy));
    }
  }
  return out;
}

std::optional<json::object> ConfigCopies::use(const json::object& original,
                                              const json::object& running, json::object* workload) {
  const ObjectName source = name_of_manifest(original);
  std::vector<json::object>& copies = by_original_[source];
  for (json::object* container : containers_in(pod_spec_in(*workload)))
    keep_unchanged_variables(original, copies, running, container);
  if (!sources_of(*workload).contains(source)) return std::nullopt;
  if (auto same = std::ranges::find(copies, stored_content(original), stored_content);
      same != copies.end()) {
    rename_source(source, name_of_manifest(*same).second, workload);
    return std::nullopt;
  }
  // A digest instead of random letters would let the readers of a workload guess passwords.
  const std::string name =
      source.second + "." + session_->host().ports().random.suffix(compose_names::kCopySuffixSize);
  json::object copy = original;
  copy["immutable"] = true;
  make_object(copy, "metadata")["name"] = name;
  make_object(make_object(copy, "metadata"), "annotations")[kOriginalAnnotation] = source.second;
  rename_source(source, name, workload);
  copies.insert(copies.begin(), copy);
  return copy;
}

Status ConfigCopies::collect_garbage() {
  constexpr size_t kKept = 5;
  std::vector<ObjectKey> old;
  for (const auto& [original, copies] : by_original_) {
    for (size_t i = kKept; i < copies.size(); ++i)
      old.push_back({&schema::builtin_kind("", original.first), place_->ns,
                     name_of_manifest(copies[i]).second});
  }
  if (old.empty()) return {};
  auto used = sources_in_use(*session_, place_->ns, "");
  if (!used) return used.error();
  for (const ObjectKey& key : old) {
    if (used->contains({key.kind->kind, key.name})) continue;
    if (auto sent = call_without_undo(*session_, kit::delete_request(key, std::nullopt, {})); !sent)
      return sent.error();
  }
  return {};
}

}  // namespace kubus::cli::compose
