#include "schemas/lib/structural/node.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "schemas/lib/base/json_fields.h"

namespace kubus::structural {
namespace {

constexpr std::array<std::string_view, 8> kTypeNames = {
    "", "object", "array", "string", "integer", "number", "boolean", "integer,string"};

std::vector<std::string> texts_in(const json::value& schema, std::string_view key) {
  std::vector<std::string> out;
  out.reserve(array_in(schema, key).size());
  for (const json::value& v : array_in(schema, key)) {
    if (v.is_string()) out.emplace_back(v.get_string());
  }
  return out;
}

std::unique_ptr<Bounds> read_bounds(const json::value& schema) {
  Bounds b;
  bool any = false;
  auto read = [&]<class T>(std::string_view key, std::optional<T>* out) {
    boost::system::error_code bad;
    T number = value_in(schema, key).to_number<T>(bad);
    if (bad) return;
    *out = number;
    any = true;
  };
  read("minimum", &b.minimum);
  read("maximum", &b.maximum);
  read("multipleOf", &b.multiple_of);
  read("minLength", &b.min_length);
  read("maxLength", &b.max_length);
  read("minItems", &b.min_items);
  read("maxItems", &b.max_items);
  read("minProperties", &b.min_properties);
  read("maxProperties", &b.max_properties);
  if (!any) return nullptr;
  b.exclusive_minimum = flag_in(schema, "exclusiveMinimum");
  b.exclusive_maximum = flag_in(schema, "exclusiveMaximum");
  return std::make_unique<Bounds>(b);
}

std::unique_ptr<Rules> read_rules(const json::array& list) {
  if (list.empty()) return nullptr;
  auto rules = std::make_unique<Rules>();
  rules->list.reserve(list.size());
  for (const json::value& r : list) {
    rules->list.push_back({string_in(r, "rule"), string_in(r, "message"),
                           string_in(r, "messageExpression"), string_in(r, "reason"),
                           string_in(r, "fieldPath"), flag_in(r, "optionalOldSelf")});
  }
  return rules;
}

class SchemaReader {
 public:
  Node read(const json::value& schema) {
    Node node;
    node.number = next_++;
    read_shape(schema, &node);
    read_extras(schema, &node);
    const json::object& properties = object_in(schema, "properties");
    node.properties.reserve(properties.size());
    for (const auto& [name, property] : properties) {
      Node& child = node.properties.emplace_back(read(property));
      child.name = name;
      node.features |= child.features;
    }
    std::ranges::sort(node.properties, {}, &Node::name);
    node.items = read_child(value_in(schema, "items"));
    const json::value& additional = value_in(schema, "additionalProperties");
    node.values = read_child(additional);
    if (!additional.is_null()) node.additional = !additional.is_bool() || additional.get_bool();
    if (node.items) node.features |= node.items->features;
    if (node.values) node.features |= node.values->features;
    node.size = next_ - node.number;
    return node;
  }

 private:
  std::unique_ptr<Node> read_child(const json::value& schema) {
    return schema.is_object() ? std::make_unique<Node>(read(schema)) : nullptr;
  }

  std::vector<Node> read_all(const json::array& schemas) {
    std::vector<Node> out;
    out.reserve(schemas.size());
    for (const json::value& schema : schemas) out.push_back(read(schema));
    return out;
  }

  static void read_shape(const json::value& schema, Node* node) {
    node->type = type_named(text_in(schema, "type"));
    if (flag_in(schema, kIntOrStringKey)) node->type = Type::kIntOrString;
    node->format = find_format(text_in(schema, "format"), node->type);
    node->nullable = flag_in(schema, "nullable");
    node->preserves = flag_in(schema, kPreserveKey);
    node->embedded = flag_in(schema, kEmbeddedKey);
    node->atomic = text_in(schema, kMapTypeKey) == "atomic";
    std::string_view list_type = text_in(schema, kListTypeKey);
    if (list_type == "set") node->list_type = schema::ListType::kSet;
    if (list_type == "map") node->list_type = schema::ListType::kMap;
    if (node->list_type != schema::ListType::kAtomic) node->features |= kListTypes;
    if (node->embedded) node->features |= kEmbedded;
  }

  void read_extras(const json::value& schema, Node* node) {
    Extras e;
    e.default_value = value_in(schema, "default");
    normalize_numbers(e.default_value);
    e.allowed = array_in(schema, "enum");
    for (json::value& v : e.allowed) normalize_numbers(v);
    e.required = texts_in(schema, "required");
    e.list_keys = texts_in(schema, kListKeysKey);
    e.bounds = read_bounds(schema);
    if (std::string_view pattern = text_in(schema, "pattern"); !pattern.empty()) {
      std::shared_ptr<Pattern>& shared = patterns_[pattern];
      if (!shared) {
        shared = std::make_shared<Pattern>();
        shared->text = pattern;
      }
      e.pattern = shared;
    }
    Junctors j{read_all(array_in(schema, "allOf")), read_all(array_in(schema, "anyOf")),
               read_all(array_in(schema, "oneOf")), read_child(value_in(schema, "not"))};
    if (!j.all_of.empty() || !j.any_of.empty() || !j.one_of.empty() || j.negated)
      e.junctors = std::make_unique<Junctors>(std::move(j));
    e.rules = read_rules(array_in(schema, kRulesKey));
    if (e.rules) node->features |= kRules;
    if (!e.default_value.is_null()) node->features |= kDefaults;
    if (!e.default_value.is_null() || !e.allowed.empty() || !e.required.empty() ||
        !e.list_keys.empty() || e.bounds || e.pattern || e.junctors || e.rules)
      node->rare = std::make_unique<Extras>(std::move(e));
  }

  uint32_t next_ = 0;
  // A large schema repeats a few patterns hundreds of times.
  std::map<std::string_view, std::shared_ptr<Pattern>> patterns_;
};

// Go also accepts (?<name>…), which RE2 of Debian 12 knows only as (?P<name>…).
std::string with_classic_groups(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    out += text[i];
    if (text[i] == '\\' && i + 1 < text.size()) {
      out += text[++i];
    } else if (text.substr(i).starts_with("(?<")) {
      out += "?P";
      ++i;
    }
  }
  return out;
}

}  // namespace

std::string_view name_of(Type type) {
  return kTypeNames[static_cast<size_t>(type)];
}

Type type_named(std::string_view name) {
  auto found = std::find(kTypeNames.begin(), kTypeNames.end() - 1, name);
  return found == kTypeNames.end() - 1 ? Type::kAny : static_cast<Type>(found - kTypeNames.begin());
}

std::shared_ptr<const re2::RE2> compile_pattern(const std::string& text) {
  auto program = std::make_shared<const re2::RE2>(text, re2::RE2::Quiet);
  if (!program->ok() && text.find("(?<") != text.npos) {
    auto classic = std::make_shared<const re2::RE2>(with_classic_groups(text), re2::RE2::Quiet);
    if (classic->ok()) program = classic;
  }
  return program;
}

const Extras& Node::extras() const {
  static const Extras kNone;
  return rare ? *rare : kNone;
}

const Bounds& Node::bounds() const {
  static constexpr Bounds kNone;
  return rare && rare->bounds ? *rare->bounds : kNone;
}

const Node* Node::property(std::string_view key) const {
  auto it = std::partition_point(properties.begin(), properties.end(),
                                 [&](const Node& n) { return n.name < key; });
  return it != properties.end() && it->name == key ? &*it : nullptr;
}

const Node* Node::member(std::string_view key) const {
  const Node* named = property(key);
  return named ? named : values.get();
}

Node read_schema(const json::value& schema) {
  return SchemaReader().read(schema);
}

void normalize_numbers(json::value& value) {
  if (value.is_uint64()) {
    uint64_t n = value.get_uint64();
    if (n > INT64_MAX) {
      value = static_cast<double>(n);
    } else {
      value = static_cast<int64_t>(n);
    }
  } else if (value.is_double()) {
    double d = value.get_double();
    if (d == std::trunc(d) && std::abs(d) < 0x1p63) value = static_cast<int64_t>(d);
  } else if (json::array* list = value.if_array()) {
    for (json::value& item : *list) normalize_numbers(item);
  } else if (json::object* object = value.if_object()) {
    for (auto& member : *object) normalize_numbers(member.value());
  }
}

}  // namespace kubus::structural
