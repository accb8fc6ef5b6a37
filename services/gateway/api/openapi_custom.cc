#include "services/gateway/api/openapi_custom.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr std::string_view kPreserveUnknown = "x-kubernetes-preserve-unknown-fields";

void add_object_properties(json::object* schema) {
  json::object& properties = make_object(*schema, "properties");
  for (auto& property : type_meta_properties()) properties[property.key()] = property.value();
  json::object reference{{"$ref", fmt::format("#/components/schemas/{}", kObjectMetaName)}};
  properties["metadata"] =
      json::object{{"description", "Standard object's metadata: name, labels, owners and so on."},
                   {"allOf", json::array{std::move(reference)}}};
}

void drop_nullable_from_required(json::object* schema) {
  json::array required;
  for (const json::value& name : array_in(*schema, "required")) {
    if (name.is_string() &&
        !flag_in(value_in(value_in(*schema, "properties"), name.get_string()), "nullable") &&
        !flag_in(value_in(*schema, "additionalProperties"), "nullable"))
      required.push_back(name);
  }
  schema->erase("required");
  if (!required.empty()) (*schema)["required"] = std::move(required);
}

// Clients of v2 reject null for a field that has a type, and fields that `properties` lacks.
void reduce_to_v2(json::object* schema) {
  drop_nullable_from_required(schema);
  bool open = flag_in(*schema, "nullable") || flag_in(*schema, kPreserveUnknown);
  std::string_view type = text_in(*schema, "type");
  if (flag_in(*schema, "nullable") || (open && (type == "object" || type == "array")))
    schema->erase("type");
  if (open) {
    schema->erase("items");
    schema->erase("properties");
  }
  for (const char* keyword : {"allOf", "oneOf", "anyOf", "not", "nullable", "default"})
    schema->erase(keyword);
}

void publish(json::object* schema, bool for_v2) {
  for (const char* keyword : {"example", "externalDocs"}) schema->erase(keyword);
  if (for_v2) {
    reduce_to_v2(schema);
  } else if (flag_in(*schema, "x-kubernetes-int-or-string") && !schema->contains("anyOf")) {
    (*schema)["anyOf"] =
        json::array{json::object{{"type", "integer"}}, json::object{{"type", "string"}}};
  }
  for (auto& [keyword, value] : *schema) {
    if (!value.is_object()) continue;
    if (keyword == "items" || keyword == "additionalProperties")
      publish(&value.get_object(), for_v2);
    if (keyword != "properties") continue;
    for (auto& property : value.get_object()) {
      if (!property.value().is_object()) property.value().emplace_object();
      publish(&property.value().get_object(), for_v2);
    }
  }
  if (!flag_in(*schema, "x-kubernetes-embedded-resource")) return;
  if (for_v2 && flag_in(*schema, kPreserveUnknown)) return;
  add_object_properties(schema);
  json::array& required = make_array(*schema, "required");
  for (const char* name : {"kind", "apiVersion"}) {
    if (std::ranges::find(required, json::value(name)) == required.end())
      required.emplace_back(name);
  }
}

}  // namespace

std::string custom_schema_name(const schema::KindInfo& kind, std::string_view name) {
  std::string out = fmt::format("{}.{}", kind.version, name);
  for (const std::string& part : split(kind.group, '.')) out = fmt::format("{}.{}", part, out);
  return out;
}

json::object type_meta_properties() {
  auto text = [](const char* description) {
    return json::object{{"type", "string"}, {"description", description}};
  };
  return {{"apiVersion", text("APIVersion defines the group and version of this object's kind.")},
          {"kind", text("What this object is.")}};
}

json::object published_schema(const json::value& version, bool for_v2) {
  json::object schema = object_in(value_in(version, "schema"), "openAPIV3Schema");
  if (schema.empty() || (for_v2 && flag_in(schema, kPreserveUnknown))) {
    schema = json::object{{"type", "object"}};
  } else {
    publish(&schema, for_v2);
    add_object_properties(&schema);
  }
  for (const json::value& field : array_in(version, "selectableFields")) {
    std::string_view path = text_in(field, "jsonPath");
    if (path.starts_with('.')) path.remove_prefix(1);
    make_array(schema, "x-kubernetes-selectable-fields")
        .push_back(json::object{{"fieldPath", path}});
  }
  return schema;
}

}  // namespace kubus::gateway
