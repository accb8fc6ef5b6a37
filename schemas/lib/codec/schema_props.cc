#include "schemas/lib/codec/schema_props.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace kubus::codec {
namespace {

struct PropsTypes {
  enum Shape : uint8_t { kOne, kList, kMap };
  struct Row {
    const char* name;
    schema::ValueKind kind;
    Shape shape = kOne;
    const schema::TypeInfo* type = nullptr;
  };

  // Fields are numbered from 1, in the order of the rows.
  void describe(schema::TypeInfo* type, std::initializer_list<Row> rows) {
    for (const Row& row : rows) {
      schema::FieldInfo& field = type->fields.emplace_back();
      field.name = row.name;
      field.kind = row.kind;
      field.is_list = row.shape == kList;
      field.is_map = row.shape == kMap;
      field.type = row.type;
      field.entry = &entry;
      field.proto_number = static_cast<uint32_t>(type->fields.size());
    }
  }

  PropsTypes() {
    using enum schema::ValueKind;
    // clang-format off
    describe(&entry, {{"key", kString}, {"value", kTable}});
    describe(&or_array, {{"schema", kTable, kOne, &props}, {"other", kTable, kList, &props}});
    describe(&or_bool, {{"other", kBool}, {"schema", kTable, kOne, &props}});
    describe(&or_names, {{"schema", kTable, kOne, &props}, {"other", kString, kList}});
    describe(&docs, {{"description", kString}, {"url", kString}});
    describe(&rule, {{"rule", kString}, {"message", kString}, {"messageExpression", kString},
                     {"reason", kString}, {"fieldPath", kString}, {"optionalOldSelf", kBool}});
    describe(&props, {
        {"id", kString}, {"$schema", kString}, {"$ref", kString}, {"description", kString},
        {"type", kString}, {"format", kString}, {"title", kString}, {"default", kRawJson},
        {"maximum", kDouble}, {"exclusiveMaximum", kBool}, {"minimum", kDouble},
        {"exclusiveMinimum", kBool}, {"maxLength", kInt64}, {"minLength", kInt64},
        {"pattern", kString}, {"maxItems", kInt64}, {"minItems", kInt64}, {"uniqueItems", kBool},
        {"multipleOf", kDouble}, {"enum", kRawJson, kList}, {"maxProperties", kInt64},
        {"minProperties", kInt64}, {"required", kString, kList}, {"items", kTable, kOne, &or_array},
        {"allOf", kTable, kList, &props}, {"oneOf", kTable, kList, &props},
        {"anyOf", kTable, kList, &props}, {"not", kTable, kOne, &props},
        {"properties", kTable, kMap, &props}, {"additionalProperties", kTable, kOne, &or_bool},
        {"patternProperties", kTable, kMap, &props}, {"dependencies", kTable, kMap, &or_names},
        {"additionalItems", kTable, kOne, &or_bool}, {"definitions", kTable, kMap, &props},
        {"externalDocs", kTable, kOne, &docs}, {"example", kRawJson}, {"nullable", kBool},
        {"x-kubernetes-preserve-unknown-fields", kBool}, {"x-kubernetes-embedded-resource", kBool},
        {"x-kubernetes-int-or-string", kBool}, {"x-kubernetes-list-map-keys", kString, kList},
        {"x-kubernetes-list-type", kString}, {"x-kubernetes-map-type", kString},
        {"x-kubernetes-validations", kTable, kList, &rule}});
    // clang-format on
  }

  schema::TypeInfo entry, props, or_array, or_bool, or_names, docs, rule;
};

// Replaces a wrapper by its schema, or else by its other value.
void unwrap_choice(boost::json::value& wrapper) {
  boost::json::object* choice = wrapper.if_object();
  if (choice == nullptr) return;
  boost::json::value chosen = std::move((*choice)[choice->contains("schema") ? "schema" : "other"]);
  wrapper = std::move(chosen);
}

}  // namespace

const schema::TypeInfo& schema_props_type() {
  static const PropsTypes types;
  return types.props;
}

void unwrap_schema_props(boost::json::value& props) {
  if (boost::json::array* list = props.if_array()) {
    for (boost::json::value& each : *list) unwrap_schema_props(each);
  }
  if (!props.is_object()) return;
  for (auto& member : props.get_object()) {
    std::string_view key = member.key();
    boost::json::value& value = member.value();
    if (key == "items" || key == "additionalProperties" || key == "additionalItems") {
      unwrap_choice(value);
      unwrap_schema_props(value);
    } else if (key == "allOf" || key == "oneOf" || key == "anyOf" || key == "not") {
      unwrap_schema_props(value);
    } else if (key == "properties" || key == "patternProperties" || key == "definitions" ||
               key == "dependencies") {
      for (auto& named : value.as_object()) {
        if (key == "dependencies") unwrap_choice(named.value());
        unwrap_schema_props(named.value());
      }
    }
  }
}

}  // namespace kubus::codec
