// The checks of a definition's schema: keywords, list types, defaults and rules.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr uint64_t kMaxRuleCost = 10'000'000;
constexpr uint64_t kMaxSchemaCost = 100'000'000;
constexpr uint64_t kMaxRequestBytes = 3 * 1024 * 1024;
constexpr size_t kNamedCostlyRules = 4;

constexpr std::string_view kUnsupportedKeywords[] = {
    "id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref"};
constexpr std::string_view kRootKeywordsWithStatus[] = {
    "description",      "type",     "format",           "title",        "maximum",
    "exclusiveMaximum", "minimum",  "exclusiveMinimum", "maxLength",    "minLength",
    "pattern",          "maxItems", "minItems",         "uniqueItems",  "multipleOf",
    "required",         "items",    "properties",       "externalDocs", "example",
    kPreserveKey,       kRulesKey};

uint64_t saturated_product(uint64_t a, uint64_t b) {
  uint64_t product = 0;
  return __builtin_mul_overflow(a, b, &product) ? UINT64_MAX : product;
}

std::string over_budget(std::string_view what, uint64_t cost, uint64_t limit) {
  double factor = static_cast<double>(cost) / static_cast<double>(limit);
  std::string by =
      factor > 100 ? "more than 100" : fmt::format("{:.{}f}", factor, factor < 1.5 ? 6 : 1);
  return fmt::format(
      "{} exceeds budget by factor of {}x (try simplifying the rule, or adding maxItems, "
      "maxProperties, and maxLength where arrays, maps, and strings are declared)",
      what, by);
}

bool has_line_break(std::string_view text) {
  return text.find_first_of("\n\r") != text.npos;
}

void check_one_of(const json::value& schema, std::string_view keyword, const json::array& allowed,
                  const Path& path, Report* report) {
  const json::value& value = value_in(schema, keyword);
  if (!value.is_null() && std::find(allowed.begin(), allowed.end(), value) == allowed.end())
    report->unsupported(path.child(keyword), value, allowed);
}

// Reports a keyword that is absent or has another value than `wanted`.
void check_equals(const json::value& schema, std::string_view keyword, std::string_view wanted,
                  std::string_view condition, const Path& path, Report* report) {
  if (text_in(schema, keyword) == wanted) return;
  std::string detail = fmt::format("must be {} if {}", wanted, condition);
  if (value_in(schema, keyword).is_null()) return report->required(path.child(keyword), detail);
  report->invalid(path.child(keyword), value_in(schema, keyword), detail);
}

void check_list_keys(const json::value& schema, const Path& path, Report* report) {
  const json::array& keys = array_in(schema, kListKeysKey);
  const json::value& items = value_in(schema, "items");
  Path at = path.child("items"), properties = at.child("properties");
  if (keys.empty())
    report->required(path.child(kListKeysKey),
                     "must not be empty if x-kubernetes-list-type is map");
  if (items.is_null())
    return report->required(at, "must have a schema if x-kubernetes-list-type is map");
  if (items.is_array())
    return report->invalid(at, items,
                           "must only have a single schema if x-kubernetes-list-type is map");
  if (text_in(items, "type") != "object") {
    return report->invalid(at.child("type"), json::value(text_in(items, "type")),
                           "must be object if parent array's x-kubernetes-list-type is map");
  }
  std::set<std::string_view> seen, required;
  for (const json::value& name : array_in(items, "required")) {
    if (name.is_string()) required.insert(name.get_string());
  }
  for (const json::value& key : keys) {
    std::string_view name = key.is_string() ? std::string_view(key.get_string()) : "";
    const json::value& property = value_in(object_in(items, "properties"), name);
    const json::value& all = value_in(schema, kListKeysKey);
    if (!seen.insert(name).second)
      report->invalid(path.child(kListKeysKey), all, "must not contain duplicate entries");
    if (property.is_null()) {
      report->invalid(path.child(kListKeysKey), all,
                      "entries must all be names of item properties");
      continue;
    }
    Path field = properties.key(name);
    if (text_in(property, "type") == "array" || text_in(property, "type") == "object") {
      report->invalid(field.child("type"), "object",
                      "must be a scalar type if parent array's x-kubernetes-list-type is map");
    }
    if (!required.contains(name) && value_in(property, "default").is_null()) {
      report->required(field.child("default"),
                       "this property is in x-kubernetes-list-map-keys, so it must have a default "
                       "or be a required property");
    }
    if (flag_in(property, "nullable")) {
      report->forbidden(field.child("nullable"),
                        "this property is in x-kubernetes-list-map-keys, so it cannot be nullable");
    }
  }
}

void check_topology(const json::value& schema, const Path& path, Report* report) {
  static const json::array kMapTypes = {"atomic", "granular"},
                           kListTypeNames = {"atomic", "set", "map"};
  constexpr std::string_view kAtomicItem =
      "must be atomic as item of a list with x-kubernetes-list-type=set";
  if (!value_in(schema, kMapTypeKey).is_null())
    check_equals(schema, "type", "object", "x-kubernetes-map-type is specified", path, report);
  check_one_of(schema, kMapTypeKey, kMapTypes, path, report);
  if (!value_in(schema, kListTypeKey).is_null())
    check_equals(schema, "type", "array", "x-kubernetes-list-type is specified", path, report);
  check_one_of(schema, kListTypeKey, kListTypeNames, path, report);
  if (!array_in(schema, kListKeysKey).empty())
    check_equals(schema, kListTypeKey, "map", "x-kubernetes-list-map-keys is non-empty", path,
                 report);
  std::string_view list_type = text_in(schema, kListTypeKey);
  const json::value& items = value_in(schema, "items");
  Path at = path.child("items");
  if (list_type == "map") check_list_keys(schema, path, report);
  if (list_type == "set" && text_in(schema, "type") == "array") {
    const json::value& inner = value_in(items, kListTypeKey);
    if (text_in(items, "type") == "array" && !inner.is_null() &&
        text_in(items, kListTypeKey) != "atomic")
      report->invalid(at.child(kListTypeKey), inner, kAtomicItem);
    if (text_in(items, "type") == "object" && text_in(items, kMapTypeKey) != "atomic")
      report->invalid(at.child(kMapTypeKey), value_in(items, kMapTypeKey), kAtomicItem);
  }
  if ((list_type == "set" || list_type == "map") && flag_in(items, "nullable")) {
    report->forbidden(
        at.child("nullable"),
        fmt::format("cannot be nullable when x-kubernetes-list-type is {}", list_type));
  }
}

void check_rule_fields(const json::value& rule, const Node* node, const Path& path,
                       Report* report) {
  static const json::array kReasons = {"FieldValueDuplicate", "FieldValueForbidden",
                                       "FieldValueInvalid", "FieldValueRequired"};
  std::string_view text = trimmed(text_in(rule, "rule")), message = text_in(rule, "message");
  if (text.empty()) {
    report->required(path.child("rule"), "rule is not specified");
  } else if (!message.empty() && trimmed(message).empty()) {
    report->invalid(path.child("message"), json::value(message), "must be non-empty if specified");
  } else if (has_line_break(trimmed(message))) {
    report->invalid(path.child("message"), json::value(message), "must not contain line breaks");
  } else if (has_line_break(text) && message.empty()) {
    report->required(path.child("message"),
                     "message must be specified if rule contains line breaks");
  }
  if (std::string_view e = text_in(rule, "messageExpression"); !e.empty() && trimmed(e).empty())
    report->required(path.child("messageExpression"),
                     "messageExpression must be non-empty if specified");
  check_one_of(rule, "reason", kReasons, path, report);
  std::string_view field_path = text_in(rule, "fieldPath");
  if (field_path.empty()) return;
  auto refuse = [&](std::string_view why) {
    report->invalid(path.child("fieldPath"), json::value(field_path), why);
  };
  if (trimmed(field_path).empty()) refuse("must be non-empty if specified");
  if (has_line_break(field_path)) refuse("must not contain line breaks");
  if (node != nullptr && !resolve_field_path(*node, field_path, Brackets::kAllowed))
    refuse("must be a valid path");
}

// What the checks of a schema need to know of those above it.
struct Above {
  std::string_view no_defaults;  // the reason, if defaults are forbidden
  bool in_metadata = false;
  const Path* uncorrelatable = nullptr;  // the outermost list whose items have no old values
  std::optional<uint64_t> values = 1;    // how many an object can have; not set: unbounded
};

class KeywordCheck {
 public:
  // Rules are compiled only if `compiles`: their types need a structural schema.
  KeywordCheck(bool compiles, bool limits_each_rule, Report* report)
      : compiles_(compiles), limits_each_rule_(limits_each_rule), report_(*report) {}

  // `node` is null inside junctors.
  void check(const json::value& schema, const Node* node, const Above& above, const Path& path) {
    size_t before = report_.count();
    keywords(schema, above, path);
    children(schema, node, above, path);
    check_topology(schema, path, &report_);
    const json::array& rules = array_in(schema, kRulesKey);
    Path at = path.child(kRulesKey);
    for (size_t i = 0; i < rules.size(); ++i)
      check_rule_fields(rules[i], node, at.index(i), &report_);
    if (compiles_ && node && !rules.empty() && report_.count() == before)
      compile(rules, *node, above, at);
  }

  // Adds the causes that compiling found.
  void finish(const Path& path) {
    report_.append(std::move(compiling_));
    if (total_cost_ <= kMaxSchemaCost) return;
    std::ranges::stable_sort(costly_, std::greater<>(), &Costly::cost);
    costly_.resize(std::min(costly_.size(), kNamedCostlyRules));
    for (const Costly& rule : costly_) {
      report_.forbidden(Path().child(rule.path),
                        "contributed to estimated rule cost total exceeding cost limit for entire "
                        "OpenAPIv3 schema");
    }
    report_.forbidden(
        path, over_budget(
                  "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema",
                  total_cost_, kMaxSchemaCost));
  }

 private:
  struct Costly {
    uint64_t cost = 0;
    std::string path;
  };

  void keywords(const json::value& schema, const Above& above, const Path& path) {
    static const json::array kTypes = {"array", "boolean", "integer", "number", "object", "string"};
    check_one_of(schema, "type", kTypes, path, &report_);
    if (!above.no_defaults.empty() && !value_in(schema, "default").is_null())
      report_.forbidden(path.child("default"),
                        fmt::format("must not be set {}", above.no_defaults));
    for (std::string_view keyword : kUnsupportedKeywords) {
      if (!value_in(schema, keyword).is_null())
        report_.forbidden(path.child(keyword), fmt::format("{} is not supported", keyword));
    }
    if (text_in(schema, "type") == "null")
      report_.forbidden(path.child("type"),
                        "type cannot be set to null, use nullable as an alternative");
    if (value_in(schema, "items").is_array())
      report_.forbidden(path.child("items"), "items must be a schema object and not an array");
    if (above.in_metadata && flag_in(schema, kEmbeddedKey))
      report_.forbidden(path.child(kEmbeddedKey), "must not be used inside of resource meta");
    if (flag_in(schema, "uniqueItems")) {
      report_.forbidden(
          path.child("uniqueItems"),
          "uniqueItems cannot be set to true since the runtime complexity becomes quadratic");
    }
    const json::value& additional = value_in(schema, "additionalProperties");
    if (!object_in(schema, "properties").empty() && !additional.is_null() &&
        !flag_in(schema, "additionalProperties")) {
      report_.forbidden(path.child("additionalProperties"),
                        "additionalProperties and properties are mutual exclusive");
    }
    if (!flag_in(schema, kPreserveKey, true))
      report_.invalid(path.child(kPreserveKey), false, "must be true or undefined");
  }

  static std::optional<uint64_t> values_below(const Node* node, std::optional<uint64_t> values) {
    if (node == nullptr || !values) return {};
    std::optional<int64_t> each = 1;
    if (node->type == Type::kArray) each = node->bounds().max_items;
    if (node->type == Type::kObject && node->additional) each = node->bounds().max_properties;
    if (!each) return {};
    return saturated_product(*values, static_cast<uint64_t>(std::max<int64_t>(*each, 0)));
  }

  void children(const json::value& schema, const Node* node, const Above& above, const Path& path) {
    Above below = above;
    below.values = values_below(node, above.values);
    if (const json::value& values = value_in(schema, "additionalProperties"); values.is_object()) {
      Above inside = below;
      if (above.in_metadata)
        inside.no_defaults = "inside additionalProperties applying to object metadata";
      check(values, node ? node->values.get() : nullptr, inside,
            path.child("additionalProperties"));
    }
    for (const auto& [name, property] : object_in(schema, "properties")) {
      Above inside = below;
      std::string reason;
      if (node && node->is_resource() && is_resource_field(name)) {
        inside.in_metadata = true;
        reason = fmt::format("in top-level {}", std::string_view(name));
        if (node->number == 0) inside.no_defaults = reason;
      }
      check(property, node ? node->property(name) : nullptr, inside,
            path.child("properties").key(name));
    }
    if (value_in(schema, "not").is_object())
      check(value_in(schema, "not"), nullptr, above, path.child("not"));
    for (std::string_view junctor : {"allOf", "oneOf", "anyOf"}) {
      const json::array& list = array_in(schema, junctor);
      for (size_t i = 0; i < list.size(); ++i)
        check(list[i], nullptr, above, path.child(junctor).index(i));
    }
    if (const json::value& items = value_in(schema, "items"); items.is_object()) {
      if (!below.uncorrelatable && text_in(schema, kListTypeKey) != "map")
        below.uncorrelatable = &path;
      check(items, node ? node->items.get() : nullptr, below, path.child("items"));
    }
  }

  void count_cost(std::string_view what, uint64_t cost, const Path& path) {
    if (limits_each_rule_ && cost > kMaxRuleCost)
      compiling_.forbidden(path, over_budget(what, cost, kMaxRuleCost));
    total_cost_ += std::min(cost, UINT64_MAX - total_cost_);
    if (cost >= kMaxSchemaCost / 100) costly_.push_back({cost, path.text()});
  }

  void compile(const json::array& rules, const Node& node, const Above& above, const Path& path) {
    Declared self = declared_type(node);
    if (!self.type) {
      return compiling_.forbidden(
          path, "rules need a schema with a type, also for its items or additionalProperties");
    }
    uint64_t values = above.values.value_or(kMaxRequestBytes / (self.min_bytes + 1));
    for (size_t i = 0; i < rules.size(); ++i) {
      const CompiledRule& compiled = compiled_rules(node)[i];
      Path at = path.index(i), rule = at.child("rule"), message = at.child("messageExpression");
      if (compiled.rule.program) {
        count_cost("estimated rule cost",
                   saturated_product(compiled.rule.program->estimated_cost(), values), rule);
      } else {
        compiling_.invalid(rule, rules[i], compiled.rule.error);
      }
      if (compiled.message.program) {
        count_cost("estimated messageExpression cost", compiled.message.program->estimated_cost(),
                   message);
      } else if (!compiled.message.error.empty()) {
        compiling_.invalid(message, rules[i], compiled.message.error);
      }
      const json::value& optional = value_in(rules[i], "optionalOldSelf");
      if (compiled.uses_old_self && above.uncorrelatable) {
        compiling_.invalid(
            rule, value_in(rules[i], "rule"),
            fmt::format(
                "oldSelf cannot be used on the uncorrelatable portion of the schema within {}",
                above.uncorrelatable->text()));
      } else if (!compiled.uses_old_self && !optional.is_null()) {
        compiling_.invalid(at.child("optionalOldSelf"), optional,
                           "may not be set if oldSelf is not used in rule");
      }
    }
  }

  bool compiles_, limits_each_rule_;
  Report& report_;
  Report compiling_;
  uint64_t total_cost_ = 0;
  std::vector<Costly> costly_;
};

// Checks that defaults are pruned and valid.
class DefaultCheck {
 public:
  // `in_metadata`: the keys from a resource to this node, if it is in apiVersion, kind or metadata.
  void check(const Node& node, std::vector<std::string_view> in_metadata, const Path& path) {
    if (!node.has(kDefaults)) return;
    if (node.embedded) in_metadata.clear();
    if (!node.extras().default_value.is_null()) value(node, in_metadata, path.child("default"));
    // Items have no key.
    auto below = [&](std::string_view key, bool inside) {
      std::vector<std::string_view> keys = in_metadata;
      if (inside || !keys.empty()) keys.push_back(key);
      return keys;
    };
    if (node.items) check(*node.items, below({}, false), path.child("items"));
    for (const Node& property : node.properties) {
      check(property, below(property.name, node.is_resource() && is_resource_field(property.name)),
            path.child("properties").key(property.name));
    }
  }

  Report finish(const Path& path) && {
    if (run_.interrupted) run_.report.forbidden(path, "validating the defaults takes too long");
    return std::move(run_.report);
  }

 private:
  void value(const Node& node, const std::vector<std::string_view>& in_metadata, const Path& path) {
    const json::value& given = node.extras().default_value;
    if (in_metadata.empty()) {
      json::value pruned = given;
      std::vector<codec::Problem> unknown;
      Status coerced = prune_value(node, pruned, path, &unknown);
      auto outside_metadata = [](const codec::Problem& p) {
        return p.field.find(".metadata.") == std::string::npos;
      };
      if (std::ranges::any_of(unknown, outside_metadata))
        run_.report.invalid(path, given, "must not have unknown fields");
      if (!coerced) return run_.report.invalid(path, given, coerced.error().message);
    }
    size_t before = run_.report.count();
    auto good = [&] { return run_.report.count() == before; };
    if (in_metadata.empty()) {
      check_embedded(node, given, path, &run_);
      for (std::string_view key : {"apiVersion", "kind"}) {
        if (node.number == 0 && given.is_object() && !given.get_object().contains(key))
          run_.report.required(path.child(key));
      }
    } else {
      metadata(given, in_metadata, path);
    }
    if (good()) check_values(node, given, nullptr, path, &run_);
    if (good()) check_rules(node, given, &given, Ratcheting::kOff, path, &run_);
    if (good()) check_rules(node, given, nullptr, Ratcheting::kOff, path, &run_);
  }

  // Checks a resource that has only this default.
  void metadata(const json::value& given, const std::vector<std::string_view>& keys,
                const Path& path) {
    json::value resource = json::object{{"apiVersion", "validation/v1"}, {"kind", "Validation"}};
    json::value* at = &resource;
    for (std::string_view key : keys) {
      if (key.data() == nullptr) {
        at = &at->emplace_array().emplace_back(nullptr);
      } else {
        at = &(at->is_object() ? at->get_object() : at->emplace_object())[key];
      }
    }
    *at = given;
    Node embedded;
    embedded.embedded = embedded.preserves = true;
    embedded.number = 1;
    embedded.features = kEmbedded;
    Run run;
    std::string wrong;
    if (Status s = prune_value(embedded, resource, Path(), nullptr); !s) wrong = s.error().message;
    if (wrong.empty()) check_embedded(embedded, resource, Path(), &run);
    if (run.report.count() > 0)
      wrong = fmt::format("{}: {}", run.report.causes()[0].field, run.report.causes()[0].message);
    if (!wrong.empty())
      run_.report.invalid(path, given, fmt::format("must result in valid metadata: {}", wrong));
  }

  Run run_;
};

void check_root(const json::value& schema, bool has_status, const Path& path, Report* report) {
  for (const auto& [keyword, value] : schema.get_object()) {
    if (!has_status) break;
    if (keyword == "type" && text_in(schema, "type") != "object") {
      report->invalid(path.child("type"), value,
                      "only \"object\" is allowed as the type at the root of the schema if the "
                      "status subresource is enabled");
      break;
    }
    if (std::ranges::count(kRootKeywordsWithStatus, std::string_view(keyword)) == 0) {
      report->invalid(path, json::value(keyword),
                      fmt::format("only [{}] fields are allowed at the root of the schema if the "
                                  "status subresource is enabled",
                                  fmt::join(kRootKeywordsWithStatus, " ")));
      break;
    }
  }
  if (flag_in(schema, "nullable"))
    report->forbidden(path.child("nullable"), "nullable cannot be true at the root");
}

// Returns why the other checks of the structure can't run, or "".
std::string unreadable(const json::value& schema) {
  if (!schema.is_object()) return "";
  for (const auto& [keyword, value] : schema.get_object()) {
    std::string_view name = keyword;
    if (name == "$schema" || std::ranges::count(kUnsupportedKeywords, name) != 0 ||
        (name == "items" && value.is_array()))
      return fmt::format("OpenAPIV3Schema '{}' is not supported",
                         name == "$schema" ? "schema" : name);
    if (name == kPreserveKey && !flag_in(schema, name))
      return fmt::format("'{}' must be true or undefined", name);
    std::string why;
    if (name == "items" || name == "not" || name == "additionalProperties") why = unreadable(value);
    if (name == "allOf" || name == "anyOf" || name == "oneOf") {
      for (const json::value& nested : array_in(schema, name))
        why = why.empty() ? unreadable(nested) : why;
    } else if (name == "properties") {
      for (const auto& nested : object_in(schema, name))
        why = why.empty() ? unreadable(nested.value()) : why;
    }
    if (!why.empty()) return why;
  }
  return "";
}

}  // namespace

void check_schema(const json::value& schema, const Node& root, const SchemaContext& context,
                  const Path& path, Report* report) {
  if (!schema.is_object()) return report->invalid(path, schema, "must be an object");
  size_t before = report->count();
  check_root(schema, context.has_status, path, report);
  size_t after_root = report->count();
  std::string why = unreadable(schema);
  if (why.empty()) check_structure(schema, path, report);
  if (why.empty() && report->count() == after_root) {
    DefaultCheck defaults;
    defaults.check(root, {}, path);
    report->append(std::move(defaults).finish(path));
  }
  KeywordCheck keywords(why.empty() && report->count() == after_root, !context.unchanged, report);
  keywords.check(schema, &root, {}, path);
  keywords.finish(path);
  if (!why.empty() && report->count() == before) report->invalid(path, "", why);
}

}  // namespace kubus::structural
