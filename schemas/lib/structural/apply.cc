// What server-side apply needs of a schema.
#include <fmt/format.h>

#include <set>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/value_set.h"
#include "schemas/lib/patch/schemaless.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

using schema::FieldInfo;
using schema::ListType;
using schema::TypeInfo;

// Scalars and atomic lists are left out: patch::any_field() treats them as one value, too.
class PatchTypeBuilder {
 public:
  PatchTypes build(const Node& root) && {
    type_of(root, 0, {});
    return std::move(out_);
  }

 private:
  const TypeInfo* type_of(const Node& node, int depth, const std::vector<std::string>& keys) {
    TypeInfo& type = *out_.types.emplace_back(std::make_unique<TypeInfo>());
    if (node.is_resource()) type.fields.push_back(patch::metadata_field());
    for (const Node& property : node.properties) {
      if (node.is_resource() && is_resource_field(property.name)) continue;
      if (type.fields.size() == UINT16_MAX) break;
      bool key_with_default = !property.extras().default_value.is_null() &&
                              std::find(keys.begin(), keys.end(), property.name) != keys.end();
      if (key_with_default || property.type == Type::kObject || property.type == Type::kAny ||
          property.list_type != ListType::kAtomic)
        type.fields.push_back(field_of(property, depth + 1));
    }
    type.fields.shrink_to_fit();
    type.index_names();
    type.others = &patch::any_field();
    if (node.values) {
      auto values = std::make_unique<FieldInfo>(field_of(*node.values, depth + 1));
      type.others = out_.fields.emplace_back(std::move(values)).get();
    }
    return &type;
  }

  FieldInfo field_of(const Node& node, int depth) {
    FieldInfo field = patch::any_field();
    field.name = node.name;
    field.default_value = node.extras().default_value;
    field.map_atomic = node.atomic || depth >= patch::kMaxTypedDepth;
    if (field.map_atomic) return field;
    if (node.list_type != ListType::kAtomic && node.items) {
      field.is_list = true;
      field.list_type = node.list_type;
      field.list_keys = node.extras().list_keys;
      field.map_atomic = node.items->atomic || node.list_type == ListType::kSet;
      if (node.list_type == ListType::kMap)
        field.type = type_of(*node.items, depth + 1, field.list_keys);
    } else if (!node.properties.empty() || node.values || node.embedded) {
      field.type = type_of(node, depth, {});
    }
    return field;
  }

  PatchTypes out_;
};

Error unfit(const Path& path, std::string_view why) {
  return {Code::kInternal,
          fmt::format("failed to create typed patch object: .{}: {}", path.text(), why)};
}

// Returns what a value should have been, or null.
const char* expected_instead(Type type, const json::value& value) {
  if (type == Type::kObject && !value.is_object()) return "map";
  if (type == Type::kArray && !value.is_array()) return "list";
  if (type == Type::kString && !value.is_string()) return "string";
  if (type == Type::kBoolean && !value.is_bool()) return "boolean";
  if ((type == Type::kInteger || type == Type::kNumber) && !value.is_number())
    return "numeric (int or float)";
  return nullptr;
}

Status check_applied_keys(const Node& node, const json::array& items, const Path& path) {
  std::set<std::string> seen;
  for (size_t i = 0; i < items.size(); ++i) {
    std::string identity;
    if (node.list_type == ListType::kSet)
      identity = fmt::format("={}", codec::canonical_text(items[i]));
    for (const std::string& name : node.extras().list_keys) {
      const json::value* key = old_member(&items[i], name);
      const Node* property = node.items->property(name);
      if (key == nullptr && property != nullptr) key = &property->extras().default_value;
      if (key == nullptr || key->is_null()) continue;
      identity +=
          fmt::format("{}{}={}", identity.empty() ? "" : ",", name, codec::canonical_text(*key));
    }
    if (identity.empty() || items[i].is_null()) {
      return unfit(
          path,
          fmt::format(
              "element {}: associative list with keys has an element that omits all key fields",
              i));
    }
    if (!seen.insert(identity).second)
      return unfit(path, fmt::format("duplicate entries for key [{}]", utf8_prefix(identity, 512)));
  }
  return {};
}

Status check_resource_field(std::string_view key, const json::value& value, const Path& path) {
  if (value.is_null()) return {};
  if (const char* expected =
          expected_instead(key == "metadata" ? Type::kObject : Type::kString, value))
    return unfit(path, fmt::format("expected {}, got {}", expected, shown(value)));
  if (!value.is_object()) return {};
  for (const auto& member : value.get_object()) {
    if (patch::metadata_field().type->find(member.key()) == nullptr)
      return unfit(path.child(member.key()), "field not declared in schema");
  }
  return {};
}

// `open`: this node or one above it preserves unknown fields.
Status check_applied_node(const Node& node, const json::value& value, const Path& path, bool open) {
  if (value.is_null()) return {};
  if (const char* expected = expected_instead(node.type, value))
    return unfit(path, fmt::format("expected {}, got {}", expected, shown(value)));
  open = open || node.preserves;
  if (const json::object* object = value.if_object()) {
    bool closed = node.additional ? !*node.additional
                                  : !open && (!node.properties.empty() || node.is_resource());
    for (const auto& [key, member] : *object) {
      if (node.is_resource() && is_resource_field(key)) {
        if (Status s = check_resource_field(key, member, path.child(key)); !s) return s;
        continue;
      }
      const Node* child = node.member(key);
      if (child == nullptr && closed) return unfit(path.child(key), "field not declared in schema");
      if (child == nullptr) continue;
      if (Status s = check_applied_node(*child, member, path.child(key), open); !s) return s;
    }
  } else if (const json::array* items = value.if_array(); items && node.items) {
    if (node.list_type != ListType::kAtomic) {
      if (Status s = check_applied_keys(node, *items, path); !s) return s;
    }
    for (size_t i = 0; i < items->size(); ++i) {
      if (Status s = check_applied_node(*node.items, (*items)[i], path.index(i), open); !s)
        return s;
    }
  }
  return {};
}

}  // namespace

PatchTypes patch_types(const Node& root) {
  return PatchTypeBuilder().build(root);
}

Status check_applied_value(const Node& root, const json::value& applied) {
  return check_applied_node(root, applied, Path(), false);
}

}  // namespace kubus::structural
