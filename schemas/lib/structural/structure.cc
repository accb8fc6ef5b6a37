// What makes a schema structural: each field has one type, and junctors only restrict values.
#include <fmt/format.h>
#include <re2/re2.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

enum class Level : uint8_t { kRoot, kItem, kField };

constexpr std::string_view kJunctorLists[] = {"allOf", "anyOf", "oneOf"};

// The keywords that junctors must not contain, and the word for their absence.
constexpr std::pair<std::string_view, std::string_view> kNotInJunctors[] = {
    {"type", "empty"},           {"default", "undefined"},   {"title", "empty"},
    {"description", "empty"},    {"nullable", "false"},      {kPreserveKey, "false"},
    {kEmbeddedKey, "false"},     {kIntOrStringKey, "false"}, {kListKeysKey, "empty"},
    {kListTypeKey, "undefined"}, {kMapTypeKey, "undefined"}, {kRulesKey, "empty"},
};

bool sets(const json::value& schema, std::string_view keyword) {
  return !value_in(schema, keyword).is_null();
}

// The one use of types in junctors.
bool spells_int_or_string(const json::value& schema) {
  static const json::array kTypes = {json::object{{"type", "integer"}},
                                     json::object{{"type", "string"}}};
  return array_in(schema, "anyOf") == kTypes;
}

class StructureCheck {
 public:
  explicit StructureCheck(Report* report) : report_(*report) {}

  void node(const json::value& schema, Level level, const Path& path) {
    if (sets(schema, "items")) {
      node(value_in(schema, "items"), Level::kItem, path.child("items"));
    } else if (text_in(schema, "type") == "array") {
      report_.required(path.child("items"), "must be specified");
    }
    for (const auto& [name, property] : object_in(schema, "properties"))
      node(property, Level::kField, path.child("properties").key(name));
    const json::value& additional = value_in(schema, "additionalProperties");
    if (level == Level::kRoot && !additional.is_null())
      report_.forbidden(path.child("additionalProperties"), "must not be used at the root");
    if (additional.is_object()) node(additional, Level::kField, path.child("additionalProperties"));
    for (std::string_view other : {kPreserveKey, kEmbeddedKey}) {
      if (flag_in(schema, kIntOrStringKey) && flag_in(schema, other))
        report_.invalid(path.child(other), true,
                        "must be false if x-kubernetes-int-or-string is true");
    }
    junctors(schema, true, true, path);
    type(schema, level, path);
    if (level == Level::kRoot || flag_in(schema, kEmbeddedKey)) resource(schema, level, path);
  }

  // Reports fields that the junctors of `nested` mention, but `schema` doesn't declare.
  void complete(const json::value& nested, const json::value& schema, const Path& nested_path,
                const Path& path) {
    if (sets(nested, "not"))
      declared(value_in(nested, "not"), schema, nested_path.child("not"), path);
    for (std::string_view junctor : kJunctorLists) {
      const json::array& list = array_in(nested, junctor);
      for (size_t i = 0; i < list.size(); ++i)
        declared(list[i], schema, nested_path.child(junctor).index(i), path);
    }
  }

 private:
  void declared(const json::value& nested, const json::value& schema, const Path& nested_path,
                const Path& path) {
    if (schema.is_null())
      return report_.required(path, fmt::format("because it is defined in {}", nested_path.text()));
    complete(nested, schema, nested_path, path);
    if (sets(nested, "items")) {
      declared(value_in(nested, "items"), value_in(schema, "items"), nested_path.child("items"),
               path.child("items"));
    }
    for (const auto& [name, property] : object_in(nested, "properties")) {
      declared(property, value_in(object_in(schema, "properties"), name),
               nested_path.child("properties").key(name), path.child("properties").key(name));
    }
  }

  void type(const json::value& schema, Level level, const Path& path) {
    constexpr std::string_view kEmbeddedType =
        "must be object if x-kubernetes-embedded-resource is true";
    std::string_view type = text_in(schema, "type");
    Path at = path.child("type");
    if (flag_in(schema, kEmbeddedKey) && type.empty()) {
      report_.required(at, kEmbeddedType);
    } else if (flag_in(schema, kEmbeddedKey) && type != "object") {
      report_.invalid(at, json::value(type), kEmbeddedType);
    } else if (type.empty() && !flag_in(schema, kIntOrStringKey) &&
               !flag_in(schema, kPreserveKey)) {
      report_.required(at, level == Level::kRoot ? "must not be empty at the root"
                           : level == Level::kItem
                               ? "must not be empty for specified array items"
                               : "must not be empty for specified object fields");
    }
    if (level == Level::kRoot && !type.empty() && type != "object")
      report_.invalid(at, json::value(type), "must be object at the root");
  }

  void resource(const json::value& schema, Level level, const Path& path) {
    const json::object& properties = object_in(schema, "properties");
    Path at = path.child("properties");
    for (std::string_view name : {"apiVersion", "kind", "metadata"}) {
      std::string_view wanted = name == "metadata" ? "object" : "string";
      std::string_view type = text_in(value_in(properties, name), "type");
      if (properties.contains(name) && type != wanted)
        report_.invalid(at.key(name).child("type"), json::value(type),
                        fmt::format("must be {}", wanted));
    }
    if (level == Level::kRoot && !restricts_only_names(object_in(properties, "metadata"))) {
      report_.forbidden(at.key("metadata"),
                        "must not specify anything other than name and generateName, but metadata "
                        "is implicitly specified");
    }
    if (!flag_in(schema, kEmbeddedKey)) return;
    if (sets(schema, "additionalProperties")) {
      report_.forbidden(path.child("additionalProperties"),
                        "must not be used if x-kubernetes-embedded-resource is set");
    }
    if (properties.empty() && !flag_in(schema, kPreserveKey)) {
      report_.required(at,
                       "must not be empty if x-kubernetes-embedded-resource is true without "
                       "x-kubernetes-preserve-unknown-fields");
    }
  }

  static bool restricts_only_names(const json::object& metadata) {
    for (const auto& keyword : metadata) {
      if (keyword.key() != "type" && keyword.key() != "default" && keyword.key() != "properties")
        return false;
    }
    for (const auto& property : object_in(metadata, "properties")) {
      if (property.key() != "name" && property.key() != "generateName") return false;
    }
    return true;
  }

  // anyOf may spell out int-or-string `here`, and in the first of allOf if `in_all_of`.
  void junctors(const json::value& schema, bool here, bool in_all_of, const Path& path) {
    for (std::string_view junctor : kJunctorLists) {
      if (junctor == "anyOf" && here && spells_int_or_string(schema)) continue;
      const json::array& list = array_in(schema, junctor);
      for (size_t i = 0; i < list.size(); ++i)
        nested(list[i], in_all_of && junctor == "allOf" && i == 0, path.child(junctor).index(i));
    }
    if (sets(schema, "not")) nested(value_in(schema, "not"), false, path.child("not"));
    std::string pattern = string_in(schema, "pattern");
    if (pattern.empty()) return;
    auto [known, fresh] = pattern_errors_.try_emplace(pattern);
    if (fresh) known->second = compile_pattern(pattern)->error();
    if (known->second.empty()) return;
    report_.invalid(
        path.child("pattern"), json::value(pattern),
        fmt::format("must be a valid regular expression, but isn't: error parsing regexp: {}",
                    known->second));
  }

  void nested(const json::value& schema, bool may_spell_int_or_string, const Path& path) {
    junctors(schema, may_spell_int_or_string, false, path);
    if (sets(schema, "items")) nested(value_in(schema, "items"), false, path.child("items"));
    const json::object& properties = object_in(schema, "properties");
    for (const auto& [name, property] : properties)
      nested(property, false, path.child("properties").key(name));
    for (const auto& [keyword, absent] : kNotInJunctors) {
      if (sets(schema, keyword))
        report_.forbidden(path.child(keyword), fmt::format("must be {} to be structural", absent));
    }
    if (sets(schema, "additionalProperties") && flag_in(schema, "additionalProperties", true))
      report_.forbidden(path.child("additionalProperties"), "must be undefined to be structural");
    if (properties.contains("metadata"))
      report_.forbidden(path.child("properties").key("metadata"),
                        "must not be specified in a nested context");
  }

  Report& report_;
  std::map<std::string, std::string> pattern_errors_;  // "" for valid patterns
};

}  // namespace

void check_structure(const json::value& schema, const Path& path, Report* report) {
  StructureCheck check(report);
  check.node(schema, Level::kRoot, path);
  // Kubernetes checks this only for the junctors of the root.
  check.complete(schema, schema, path, path);
}

}  // namespace kubus::structural
