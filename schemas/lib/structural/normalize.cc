// The canonical form of the schemas in a definition.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr size_t kMaxUnknownKeywords = 100;

enum class Holds : uint8_t {
  kText,          // dropped if empty
  kOptionalText,  // kept if empty
  kFlag,          // dropped if false
  kOptionalFlag,
  kNumber,
  kInteger,
  kAnything,
  kSchema,
  kSchemaOrFlag,
  kSchemaOrSchemas,
  kSchemasByName,
  kDocs,
  // Lists.
  kValues,
  kTexts,
  kSchemas,
  kRuleList,
};

struct Keyword {
  std::string_view name;
  Holds holds;
};

// In the order in which Kubernetes returns them.
constexpr Keyword kSchemaKeywords[] = {
    {"id", Holds::kText},
    {"$schema", Holds::kText},
    {"$ref", Holds::kOptionalText},
    {"description", Holds::kText},
    {"type", Holds::kText},
    {"format", Holds::kText},
    {"title", Holds::kText},
    {"default", Holds::kAnything},
    {"maximum", Holds::kNumber},
    {"exclusiveMaximum", Holds::kFlag},
    {"minimum", Holds::kNumber},
    {"exclusiveMinimum", Holds::kFlag},
    {"maxLength", Holds::kInteger},
    {"minLength", Holds::kInteger},
    {"pattern", Holds::kText},
    {"maxItems", Holds::kInteger},
    {"minItems", Holds::kInteger},
    {"uniqueItems", Holds::kFlag},
    {"multipleOf", Holds::kNumber},
    {"enum", Holds::kValues},
    {"maxProperties", Holds::kInteger},
    {"minProperties", Holds::kInteger},
    {"required", Holds::kTexts},
    {"items", Holds::kSchemaOrSchemas},
    {"allOf", Holds::kSchemas},
    {"oneOf", Holds::kSchemas},
    {"anyOf", Holds::kSchemas},
    {"not", Holds::kSchema},
    {"properties", Holds::kSchemasByName},
    {"additionalProperties", Holds::kSchemaOrFlag},
    {"patternProperties", Holds::kSchemasByName},
    {"dependencies", Holds::kAnything},
    {"additionalItems", Holds::kSchemaOrFlag},
    {"definitions", Holds::kSchemasByName},
    {"externalDocs", Holds::kDocs},
    {"example", Holds::kAnything},
    {"nullable", Holds::kFlag},
    {kPreserveKey, Holds::kOptionalFlag},
    {kEmbeddedKey, Holds::kFlag},
    {kIntOrStringKey, Holds::kFlag},
    {kListKeysKey, Holds::kTexts},
    {kListTypeKey, Holds::kOptionalText},
    {kMapTypeKey, Holds::kOptionalText},
    {kRulesKey, Holds::kRuleList},
};
constexpr Keyword kRuleKeywords[] = {
    {"rule", Holds::kOptionalText},      {"message", Holds::kText},
    {"messageExpression", Holds::kText}, {"reason", Holds::kOptionalText},
    {"fieldPath", Holds::kText},         {"optionalOldSelf", Holds::kOptionalFlag},
};
constexpr Keyword kDocsKeywords[] = {{"description", Holds::kText}, {"url", Holds::kText}};

void sort_members(json::object& object) {
  auto by_key = [](const auto& a, const auto& b) { return a.key() < b.key(); };
  if (std::is_sorted(object.begin(), object.end(), by_key)) return;
  std::vector<json::key_value_pair*> members;
  for (auto& member : object) members.push_back(&member);
  std::ranges::sort(members, [&](auto* a, auto* b) { return by_key(*a, *b); });
  json::object sorted(object.size(), object.storage());
  for (auto* member : members) sorted.emplace(member->key(), std::move(member->value()));
  object = std::move(sorted);
}

void sort_all_members(json::value& value) {
  if (json::object* object = value.if_object()) {
    sort_members(*object);
    for (auto& member : *object) sort_all_members(member.value());
  } else if (json::array* list = value.if_array()) {
    for (json::value& item : *list) sort_all_members(item);
  }
}

class Normalizer {
 public:
  explicit Normalizer(std::vector<codec::Problem>* problems) : problems_(problems) {}

  void keywords(std::span<const Keyword> known, json::value& value, const Path& path) {
    if (value.is_null()) value.emplace_object();
    if (!expect(value.is_object(), "an object", value, path)) return;
    std::vector<std::pair<const Keyword*, json::value*>> kept;
    for (auto& member : value.get_object()) {
      std::string_view name = member.key();
      auto keyword = std::ranges::find(known, name, &Keyword::name);
      if (keyword == known.end()) {
        if (problems_ != nullptr && problems_->size() < kMaxUnknownKeywords)
          problems_->push_back(codec::unknown_field(path.child(name).text(), ""));
      } else if (!member.value().is_null() &&
                 keep(keyword->holds, member.value(), path.child(name))) {
        kept.emplace_back(&*keyword, &member.value());
      }
    }
    if (kept.size() == value.get_object().size() && std::ranges::is_sorted(kept)) return;
    std::ranges::sort(kept);
    json::object sorted(kept.size(), value.storage());
    for (auto [keyword, member] : kept) sorted.emplace(keyword->name, std::move(*member));
    value = std::move(sorted);
  }

  Status status() && { return std::move(status_); }

 private:
  bool expect(bool good, std::string_view what, const json::value& value, const Path& path) {
    if (!good && status_) {
      status_ = Error(Code::kBadRequest,
                      fmt::format("{}: expected {}, got {}", path.text(), what, shown(value)));
    }
    return good;
  }

  bool keep_list(Holds holds, json::value& value, const Path& path) {
    if (!expect(value.is_array(), "a list", value, path)) return false;
    json::array& list = value.get_array();
    for (size_t i = 0; i < list.size(); ++i) {
      if (holds == Holds::kValues) keep(Holds::kAnything, list[i], path.index(i));
      if (holds == Holds::kTexts) keep(Holds::kText, list[i], path.index(i));
      if (holds == Holds::kSchemas) keywords(kSchemaKeywords, list[i], path.index(i));
      if (holds == Holds::kRuleList) keywords(kRuleKeywords, list[i], path.index(i));
    }
    return !list.empty();
  }

  // Kubernetes doesn't report unknown keywords below items and additionalProperties, so published
  // definitions may have them.
  bool keep_quietly(Holds holds, json::value& value, const Path& path) {
    std::vector<codec::Problem>* problems = std::exchange(problems_, nullptr);
    bool kept = keep(holds, value, path);
    problems_ = problems;
    return kept;
  }

  // Normalizes the value of a keyword, and returns whether it has any meaning.
  bool keep(Holds holds, json::value& value, const Path& path) {
    switch (holds) {
      case Holds::kText:
      case Holds::kOptionalText:
        return expect(value.is_string(), "a string", value, path) &&
               (holds == Holds::kOptionalText || !value.get_string().empty());
      case Holds::kFlag:
      case Holds::kOptionalFlag:
        return expect(value.is_bool(), "true or false", value, path) &&
               (holds == Holds::kOptionalFlag || value.get_bool());
      case Holds::kNumber:
        normalize_numbers(value);
        return expect(value.is_number(), "a number", value, path);
      case Holds::kInteger:
        normalize_numbers(value);
        return expect(value.is_int64(), "an integer", value, path);
      case Holds::kAnything:
        normalize_numbers(value);
        sort_all_members(value);
        return true;
      case Holds::kSchemaOrSchemas:
        return keep_quietly(value.is_array() ? Holds::kSchemas : Holds::kSchema, value, path);
      case Holds::kSchemaOrFlag:
        return value.is_bool() || keep_quietly(Holds::kSchema, value, path);
      case Holds::kSchema:
        keywords(kSchemaKeywords, value, path);
        return true;
      case Holds::kDocs:
        keywords(kDocsKeywords, value, path);
        return true;
      case Holds::kSchemasByName:
        if (!expect(value.is_object(), "an object", value, path)) return false;
        sort_members(value.get_object());
        for (auto& member : value.get_object())
          keywords(kSchemaKeywords, member.value(), path.child(member.key()));
        return !value.get_object().empty();
      default:
        return keep_list(holds, value, path);
    }
  }

  std::vector<codec::Problem>* problems_;
  Status status_;
};

json::value* member_of(json::value* value, std::string_view key) {
  return value && value->is_object() ? value->get_object().if_contains(key) : nullptr;
}

}  // namespace

Status normalize_definition(json::value& definition, std::vector<codec::Problem>* problems) {
  json::value* versions = member_of(member_of(&definition, "spec"), "versions");
  if (versions == nullptr || !versions->is_array()) return {};
  Normalizer normalizer(problems);
  for (size_t i = 0; i < versions->get_array().size(); ++i) {
    json::value* schema =
        member_of(member_of(&versions->get_array()[i], "schema"), "openAPIV3Schema");
    if (schema == nullptr || schema->is_null()) continue;
    normalizer.keywords(kSchemaKeywords, *schema,
                        Path().child("spec.versions").index(i).child("schema.openAPIV3Schema"));
  }
  return std::move(normalizer).status();
}

}  // namespace kubus::structural
