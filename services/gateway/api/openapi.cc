#include "services/gateway/api/openapi.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <functional>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/openapi_custom.h"
#include "services/gateway/api/openapi_v2.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using schema::FieldInfo;
using schema::KindInfo;
using schema::TypeInfo;
using schema::ValueKind;

std::string prefix_of(const KindInfo& kind) {
  return kind.group.empty() ? "api/" + kind.version : "apis/" + kind.group + "/" + kind.version;
}

// Returns "core.v1.PodSpec" for "kubus.core.v1.PodSpec".
std::string shown_name(const TypeInfo& type) {
  size_t dot = type.full_name.find('.');
  return dot == std::string::npos ? type.full_name : type.full_name.substr(dot + 1);
}

json::object reference(const TypeInfo& type) {
  return {{"$ref", "#/components/schemas/" + shown_name(type)}};
}

json::object scalar(const char* type, const char* format) {
  json::object o{{"type", type}};
  if (*format) o["format"] = format;
  return o;
}

json::object value_schema(const FieldInfo& field) {
  switch (field.kind) {
    case ValueKind::kBool:
      return scalar("boolean", "");
    case ValueKind::kInt32:
      return scalar("integer", "int32");
    case ValueKind::kInt64:
      return scalar("integer", "int64");
    case ValueKind::kDouble:
      return scalar("number", "double");
    case ValueKind::kString:
    case ValueKind::kDecimal:
      return scalar("string", "");
    case ValueKind::kTime:
    case ValueKind::kMicroTime:
      return scalar("string", "date-time");
    case ValueKind::kBytes:
      return scalar("string", "byte");
    case ValueKind::kQuantity:
      return {{"oneOf",
               json::array{json::object{{"type", "string"}}, json::object{{"type", "number"}}}}};
    case ValueKind::kIntOrString:
      return {{"oneOf",
               json::array{json::object{{"type", "integer"}}, json::object{{"type", "string"}}}},
              {"format", "int-or-string"}};
    case ValueKind::kRawJson:
    case ValueKind::kFieldSet:
      return scalar("object", "");
    case ValueKind::kTable:
      return reference(*field.type);
  }
  return {};
}

void add_list_extensions(const FieldInfo& field, json::object* o) {
  if (!field.is_list) {
    if (field.map_atomic) (*o)["x-kubernetes-map-type"] = "atomic";
  } else if (field.list_type == schema::ListType::kMap) {
    json::array keys;
    for (const std::string& k : field.list_keys) keys.emplace_back(k);
    (*o)["x-kubernetes-list-map-keys"] = std::move(keys);
    (*o)["x-kubernetes-list-type"] = "map";
  } else {
    (*o)["x-kubernetes-list-type"] = field.list_type == schema::ListType::kSet ? "set" : "atomic";
  }
  if (!field.patch_key.empty()) (*o)["x-kubernetes-patch-merge-key"] = field.patch_key;
  std::string strategy = field.patch_merge ? "merge" : "";
  if (field.patch_retain_keys) strategy += strategy.empty() ? "retainKeys" : ",retainKeys";
  if (!strategy.empty()) (*o)["x-kubernetes-patch-strategy"] = strategy;
}

json::object field_schema(const FieldInfo& field) {
  json::object o = value_schema(field);
  bool wrap = o.contains("$ref") && !field.is_list && !field.is_map;
  if (field.is_list) {
    o = {{"type", "array"}, {"items", std::move(o)}};
  } else if (field.is_map) {
    if (field.entry->fields[1].is_list) o = {{"type", "array"}, {"items", std::move(o)}};
    o = {{"type", "object"}, {"additionalProperties", std::move(o)}};
  } else if (wrap) {
    o = {{"allOf", json::array{std::move(o)}}};
  }
  if (!field.doc.empty()) o["description"] = field.doc;
  if (!field.default_value.is_null()) o["default"] = field.default_value;
  if (!field.enums.empty()) {
    json::array values;
    for (const std::string& v : field.enums) values.emplace_back(v);
    o["enum"] = std::move(values);
  }
  add_list_extensions(field, &o);
  return o;
}

json::object gvk(const KindInfo& kind, const std::string& name) {
  return {{"group", kind.group}, {"version", kind.version}, {"kind", name}};
}

// Adds a type and all types that it refers to.
void add_type(const TypeInfo& type, const KindInfo* root, json::object* schemas) {
  std::string name = shown_name(type);
  if (schemas->contains(name)) return;
  (*schemas)[name] = nullptr;  // ends cycles
  json::object properties = root ? type_meta_properties() : json::object();
  json::array required;
  for (const FieldInfo& field : type.fields) {
    properties[field.name] = field_schema(field);
    if (field.listed_required) required.emplace_back(field.name);
    if (field.type) add_type(*field.type, nullptr, schemas);
  }
  json::object o{{"type", "object"}, {"properties", std::move(properties)}};
  if (!type.doc.empty()) o["description"] = type.doc;
  if (!required.empty()) o["required"] = std::move(required);
  if (root) o["x-kubernetes-group-version-kind"] = json::array{gvk(*root, root->kind)};
  (*schemas)[name] = std::move(o);
}

std::string list_name(const KindInfo& kind) {
  return kind.custom ? custom_schema_name(kind, list_kind_of(kind))
                     : shown_name(*kind.type) + "List";
}

json::object reference(const KindInfo& kind) {
  if (!kind.custom) return reference(*kind.type);
  return {{"$ref", "#/components/schemas/" + custom_schema_name(kind, kind.kind)}};
}

void add_object_meta(json::object* schemas) {
  const TypeInfo& type = schema::builtin_type("kubus.meta.v1.ObjectMeta");
  add_type(type, nullptr, schemas);
  json::value copy = schemas->at(shown_name(type));
  (*schemas)[kObjectMetaName] = std::move(copy);
}

// Returns false if the definition no longer has the kind's version.
bool add_custom(const KindInfo& kind, const Object& definition, bool for_v2,
                json::object* schemas) {
  if (!definition) return false;
  json::value spec = codec::part_to_value(definition.kind(), definition.bytes(), "spec");
  for (const json::value& version : array_in(spec, "versions")) {
    if (text_in(version, "name") != kind.version) continue;
    json::object schema = published_schema(version, for_v2);
    schema["x-kubernetes-group-version-kind"] = json::array{gvk(kind, kind.kind)};
    (*schemas)[custom_schema_name(kind, kind.kind)] = std::move(schema);
    return true;
  }
  return false;
}

// PodList and the like: no schema file declares them.
void add_list(const KindInfo& kind, json::object* schemas) {
  const TypeInfo& metadata = schema::builtin_type("kubus.meta.v1.ListMeta");
  add_type(metadata, nullptr, schemas);
  json::object properties = type_meta_properties();
  properties["metadata"] = json::object{{"allOf", json::array{reference(metadata)}}};
  properties["items"] = json::object{{"type", "array"}, {"items", reference(kind)}};
  (*schemas)[list_name(kind)] =
      json::object{{"type", "object"},
                   {"description", "A list of objects of the kind " + kind.kind + "."},
                   {"properties", std::move(properties)},
                   {"required", json::array{"items"}},
                   {"x-kubernetes-group-version-kind", json::array{gvk(kind, list_kind_of(kind))}}};
}

json::object parameter(const char* name, const char* in, const char* type) {
  json::object o{{"name", name}, {"in", in}, {"schema", {{"type", type}, {"uniqueItems", true}}}};
  if (in == std::string_view("path")) o["required"] = true;
  return o;
}

json::object operation(const KindInfo& kind, const char* action, bool write) {
  json::object o{{"x-kubernetes-action", action},
                 {"x-kubernetes-group-version-kind", gvk(kind, kind.kind)}};
  json::object body{{"schema", reference(kind)}}, answer = body;
  if (action == std::string_view("list"))
    answer["schema"] = json::object{{"$ref", "#/components/schemas/" + list_name(kind)}};
  o["responses"] = {{"200", {{"description", "OK"}, {"content", {{"application/json", answer}}}}}};
  if (write) {
    o["parameters"] = json::array{
        parameter("dryRun", "query", "string"), parameter("fieldManager", "query", "string"),
        parameter("fieldValidation", "query", "string"), parameter("force", "query", "boolean")};
    o["requestBody"] = {{"content", {{"application/json", body}}}};
  }
  return o;
}

void add_paths(const KindInfo& kind, json::object* paths) {
  std::string base =
      "/" + prefix_of(kind) + (kind.namespaced ? "/namespaces/{namespace}/" : "/") + kind.resource;
  json::array of_list, of_object{parameter("name", "path", "string")};
  if (kind.namespaced) {
    of_list.push_back(parameter("namespace", "path", "string"));
    of_object.push_back(parameter("namespace", "path", "string"));
  }
  (*paths)[base] = json::object{{"get", operation(kind, "list", false)},
                                {"post", operation(kind, "post", true)},
                                {"parameters", std::move(of_list)}};
  (*paths)[base + "/{name}"] = json::object{{"get", operation(kind, "get", false)},
                                            {"put", operation(kind, "put", true)},
                                            {"patch", operation(kind, "patch", true)},
                                            {"delete", operation(kind, "delete", false)},
                                            {"parameters", std::move(of_object)}};
}

json::object v3_document(const std::vector<const KindInfo*>& kinds,
                         const std::map<uint16_t, Object>& definitions, bool for_v2) {
  json::object schemas, paths;
  add_object_meta(&schemas);
  for (const KindInfo* kind : kinds) {
    if (!kind->custom) {
      add_type(*kind->type, kind, &schemas);
    } else if (!add_custom(*kind, definitions.at(kind->number), for_v2, &schemas)) {
      continue;
    }
    add_list(*kind, &schemas);
    add_paths(*kind, &paths);
  }
  json::object document{{"openapi", "3.0.0"},
                        {"info", {{"title", "Kubus"}, {"version", "v1.38.0"}}}};
  document["paths"] = std::move(paths);
  make_object(document, "components")["schemas"] = std::move(schemas);
  return document;
}

std::map<std::string, std::vector<const KindInfo*>> by_prefix(
    const std::vector<const KindInfo*>& kinds) {
  std::map<std::string, std::vector<const KindInfo*>> out;
  for (const KindInfo* kind : kinds) out[prefix_of(*kind)].push_back(kind);
  return out;
}

}  // namespace

std::string_view content_type_of(OpenApiForm form) {
  return form == OpenApiForm::kV2Protobuf
             ? "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
             : "application/json";
}

std::optional<OpenApiRequest> openapi_request(const HttpRequest& request) {
  constexpr std::string_view kBase = "/openapi/v3/";
  if (request.path.starts_with(kBase) && request.path.size() > kBase.size())
    return OpenApiRequest{OpenApiForm::kV3, request.path.substr(kBase.size())};
  if (request.path != "/openapi/v2") return std::nullopt;
  // kubectl reads v2 only as protobuf. It writes the type with an "@", which a Content-Type can't
  // have.
  std::string accept = request.header("accept");
  std::ranges::replace(accept, '@', '.');
  bool protobuf = accept.find(content_type_of(OpenApiForm::kV2Protobuf)) != std::string::npos;
  return OpenApiRequest{protobuf ? OpenApiForm::kV2Protobuf : OpenApiForm::kV2, ""};
}

std::vector<const KindInfo*> kinds_below(std::string_view prefix, const schema::Registry& kinds) {
  std::vector<const KindInfo*> out = kinds.kinds();
  std::erase_if(out, [&](const KindInfo* kind) {
    return !kind->served() || (!prefix.empty() && prefix_of(*kind) != prefix);
  });
  return out;
}

std::string write_openapi(OpenApiForm form, const std::vector<const KindInfo*>& kinds,
                          const std::map<uint16_t, Object>& definitions,
                          const std::vector<std::string>& foreign) {
  if (form == OpenApiForm::kV3) return json::serialize(v3_document(kinds, definitions, false));
  OpenApiV2Writer writer(form == OpenApiForm::kV2Protobuf);
  for (const auto& [prefix, members] : by_prefix(kinds))
    writer.add(v3_document(members, definitions, true));
  for (const std::string& text : foreign) writer.add_foreign(text);
  return writer.finish();
}

const OpenApi::Document& OpenApi::builtin(const OpenApiRequest& wanted,
                                          std::vector<const KindInfo*> kinds) {
  std::erase_if(kinds, [](const KindInfo* kind) { return kind->custom != nullptr; });
  // Without built-in kinds, all prefixes have the same document.
  Document& document = documents_[{wanted.form, kinds.empty() ? "" : wanted.prefix}];
  if (document.text.empty() || document.kinds != kinds) {
    document.text = write_openapi(wanted.form, kinds, {});
    document.hash = std::hash<std::string>()(document.text);
    document.kinds = std::move(kinds);
  }
  return document;
}

std::string OpenApi::digest(const std::string& prefix, const std::vector<const KindInfo*>& kinds) {
  OpenApiForm form = prefix.empty() ? OpenApiForm::kV2Protobuf : OpenApiForm::kV3;
  std::string text = std::to_string(builtin({form, prefix}, kinds).hash);
  for (const KindInfo* kind : kinds) {
    if (kind->custom)
      text +=
          fmt::format(" {} {}", kind->custom->definition_uid, kind->custom->revision.get().value());
  }
  return std::to_string(std::hash<std::string>()(text));
}

std::string OpenApi::index(std::span<const ForeignVersion> foreign) {
  json::object paths;
  for (const auto& [prefix, kinds] : by_prefix(kinds_below("", kinds_))) {
    std::string url = fmt::format("/openapi/v3/{}?hash={}", prefix, digest(prefix, kinds));
    paths[prefix] = json::object{{"serverRelativeURL", url}};
  }
  for (const ForeignVersion& f : foreign) {
    std::string prefix = fmt::format("apis/{}/{}", f.group, f.version);
    if (!f.stale)
      paths[prefix] = json::object{{"serverRelativeURL", fmt::format("/openapi/v3/{}", prefix)}};
  }
  return json::serialize(json::object{{"paths", std::move(paths)}});
}

bool OpenApi::answer(Exchange& exchange, std::span<const ForeignVersion> foreign) {
  if (exchange.request().path == "/openapi/v3") {
    answer_cacheable(exchange, "application/json", index(foreign));
    return true;
  }
  std::optional<OpenApiRequest> wanted = openapi_request(exchange.request());
  if (!wanted) return false;
  std::vector<const KindInfo*> kinds = kinds_below(wanted->prefix, kinds_);
  if (kinds.empty()) return false;
  answer_cacheable(exchange, content_type_of(wanted->form),
                   builtin(*wanted, std::move(kinds)).text);
  return true;
}

}  // namespace kubus::gateway
