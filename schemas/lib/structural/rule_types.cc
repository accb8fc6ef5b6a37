// The types in which rules see values, their compilation, and the paths that they may name.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

// Kubernetes estimates the size of unbounded values by what fits in a request.
constexpr uint64_t kMaxContentBytes = 3 * 1024 * 1024 - 2;

uint64_t size_limit(int64_t bound) {
  return static_cast<uint64_t>(std::clamp<int64_t>(bound, 0, INT64_MAX / 4));
}

Declared declared_string(const Node& node) {
  static const cel::TypePtr kUnbounded = cel::sized_type(cel::Kind::kString, kMaxContentBytes);
  std::string_view format = node.format ? node.format->name : "";
  std::optional<int64_t> max = node.bounds().max_length;
  if (format == "byte")
    return {cel::sized_type(cel::Kind::kBytes, max ? size_limit(*max) : kMaxContentBytes), 2};
  if (format == "duration") return {cel::sized_type(cel::Kind::kDuration, 32), 3};
  if (format == "date") return {cel::sized_type(cel::Kind::kTimestamp, 12), 12};
  if (format == "date-time") return {cel::sized_type(cel::Kind::kTimestamp, 32), 21};
  // A character has up to four bytes.
  if (max) return {cel::sized_type(cel::Kind::kString, 4 * size_limit(*max)), 2};
  if (node.extras().allowed.empty()) return {kUnbounded, 2};
  size_t longest = 0;
  for (const json::value& v : node.extras().allowed)
    longest = std::max(longest, v.is_string() ? v.get_string().size() : 0);
  return {cel::sized_type(cel::Kind::kString, longest), 2};
}

Declared declared_list(const Node& node) {
  Declared item = node.items ? declared_type(*node.items) : Declared();
  if (!item.type) return {};
  std::optional<int64_t> max = node.bounds().max_items;
  cel::Type list =
      *cel::list_type(item.type, max ? size_limit(*max) : kMaxContentBytes / (item.min_bytes + 1));
  if (node.list_type == schema::ListType::kSet) list.list_kind = cel::Type::ListKind::kSet;
  if (node.list_type == schema::ListType::kMap) list.list_kind = cel::Type::ListKind::kMap;
  list.list_keys = node.extras().list_keys;
  return {std::make_shared<const cel::Type>(std::move(list)), 2};
}

Declared declared_map(const Node& node) {
  Declared value = declared_type(*node.values);
  if (!value.type) return {};
  std::optional<int64_t> max = node.bounds().max_properties;
  // Keys count as empty in Kubernetes' estimates.
  return {cel::map_type(cel::sized_type(cel::Kind::kString, 0), value.type,
                        max ? size_limit(*max) : kMaxContentBytes / (value.min_bytes + 6)),
          2};
}

// Whether a resource declares all that rules can otherwise read of apiVersion, kind and metadata.
bool declares_resource_fields(const Node& node) {
  const Node* metadata = node.property("metadata");
  return node.property("kind") && node.property("apiVersion") && metadata &&
         metadata->property("name") && metadata->property("generateName");
}

Declared declared_object(const Node& node) {
  bool implicit = node.is_resource() && !declares_resource_fields(node);
  std::set<std::string_view> required(node.extras().required.begin(), node.extras().required.end());
  std::string name = fmt::format("selfType{}", node.number);
  std::vector<cel::Field> fields;
  uint64_t min_bytes = 2;
  auto add = [&](const std::string& key, const Declared& field, bool has_default) {
    if (!field.type) return;
    fields.push_back({key, field.type});
    if (required.contains(key) && !has_default) min_bytes += key.size() + field.min_bytes + 4;
  };
  for (const Node& property : node.properties) {
    if (implicit && is_resource_field(property.name)) continue;
    add(property.name, declared_type(property), !property.extras().default_value.is_null());
  }
  if (implicit) {
    Declared text = declared_string(Node());
    add("apiVersion", text, false);
    add("kind", text, false);
    add("metadata",
        {cel::object_type(name + ".metadata", {{"name", text.type}, {"generateName", text.type}}),
         2},
        false);
  }
  return {cel::object_type(std::move(name), std::move(fields)), min_bytes};
}

Declared declare(const Node& node) {
  switch (node.type) {
    case Type::kObject:
      return node.values ? declared_map(node) : declared_object(node);
    case Type::kArray:
      return declared_list(node);
    case Type::kString:
      return declared_string(node);
    case Type::kInteger:
      return {cel::simple_type(cel::Kind::kInt), 1};
    case Type::kNumber:
      return {cel::simple_type(cel::Kind::kDouble), 1};
    case Type::kBoolean:
      return {cel::simple_type(cel::Kind::kBool), 4};
    case Type::kIntOrString: {
      std::optional<int64_t> max = node.bounds().max_length;
      return {cel::sized_type(cel::Kind::kDyn, max ? 4 * size_limit(*max) : kMaxContentBytes), 1};
    }
    default:
      return {};
  }
}

CompiledRule compile_rule(const Rule& rule, const cel::TypePtr& self) {
  cel::Environment environment;
  environment.variables["self"] = self;
  environment.variables["oldSelf"] = rule.optional_old_self ? cel::optional_type(self) : self;
  CompiledRule out;
  out.rule = cel::compile(rule.text, environment);
  if (!out.rule.program) {
    out.rule.error.insert(0, "compilation failed: ");
  } else if (out.rule.program->result_type().kind != cel::Kind::kBool) {
    out.rule = {nullptr, "cel expression must evaluate to a bool"};
  }
  if (!out.rule.program) return out;
  out.uses_old_self = out.rule.program->uses("oldSelf");
  if (rule.message_expression.empty()) return out;
  out.message = cel::compile(rule.message_expression, environment);
  if (!out.message.program) {
    out.message.error.insert(0, "messageExpression compilation failed: ");
  } else if (out.message.program->result_type().kind != cel::Kind::kString) {
    out.message = {nullptr, "messageExpression must evaluate to a string"};
  }
  return out;
}

Error bad_path(std::string why) {
  return {Code::kInvalid, std::move(why)};
}

// Removes `'name']` from the start of `rest`, and returns the name.
Result<std::string> take_bracketed(std::string_view* rest) {
  constexpr std::string_view kEscapes = "abfnrtv'\\", kMeanings = "\a\b\f\n\r\t\v'\\";
  if (!rest->starts_with('\'')) return bad_path("expected single quoted string");
  std::string name;
  for (size_t i = 1; i < rest->size(); ++i) {
    char c = (*rest)[i];
    if (c == '\'') {
      if (!rest->substr(i + 1).starts_with(']')) return bad_path("expected ]");
      rest->remove_prefix(i + 2);
      return name;
    }
    if (c == '\\' && ++i < rest->size()) {
      size_t escape = kEscapes.find((*rest)[i]);
      if (escape == kEscapes.npos) return bad_path("invalid string literal");
      c = kMeanings[escape];
    }
    name += c;
  }
  return bad_path("unexpected end of JSON path");
}

// Removes the first step from `rest`, and returns its name.
Result<std::string> take_step(std::string_view* rest, Brackets brackets) {
  char first = rest->front();
  if (first != '.' && first != '[')
    return bad_path(
        fmt::format("expected [ or . but got: {}", rest->substr(0, rest->find_first_of(".[]", 1))));
  if (first == '[' && brackets == Brackets::kRefused)
    return bad_path("array notation is not allowed");
  rest->remove_prefix(1);
  if (rest->empty()) return bad_path("unexpected end of JSON path");
  if (first == '[') return take_bracketed(rest);
  std::string name(rest->substr(0, rest->find_first_of(".[]", 1)));
  rest->remove_prefix(name.size());
  return name;
}

}  // namespace

Declared declared_type(const Node& node) {
  const Rules* rules = node.extras().rules.get();
  return rules ? rules->self.get([&] { return declare(node); }) : declare(node);
}

const std::vector<CompiledRule>& compiled_rules(const Node& node) {
  const Rules& rules = *node.extras().rules;
  return rules.compiled.get([&] {
    cel::TypePtr self = declared_type(node).type;
    std::vector<CompiledRule> out;
    out.reserve(rules.list.size());
    for (const Rule& rule : rules.list) out.push_back(compile_rule(rule, self));
    return out;
  });
}

Result<FieldTarget> resolve_field_path(const Node& from, std::string_view path, Brackets brackets) {
  FieldTarget target{"", &from};
  while (!path.empty()) {
    Result<std::string> name = take_step(&path, brackets);
    if (!name) return std::move(name).error();
    const Node* node = target.node;
    if (node && node->property(*name)) {
      target.text.append(target.text.empty() ? "" : ".").append(*name);
    } else if (node && node->properties.empty() && node->additional) {
      target.text += fmt::format("[{}]", *name);
    } else {
      return bad_path("does not refer to a valid field");
    }
    target.node = node->member(*name);
  }
  return target;
}

}  // namespace kubus::structural
