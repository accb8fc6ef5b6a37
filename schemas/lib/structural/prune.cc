// Pruning and defaults.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/nearest.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr size_t kMaxUnknownFields = 100;
// Defaults in lists in defaults multiply: a small definition can describe a huge object.
constexpr size_t kMaxDefaultBytes = 8 << 20;
// Finding a similar name is quadratic in the lengths.
constexpr size_t kMaxHintWords = 150, kMaxHintBytes = 48;

class Pruning {
 public:
  explicit Pruning(std::vector<codec::Problem>* problems) : problems_(problems) {}

  // `node` null: the value has no schema. `keep`: an enclosing list preserves unknown fields.
  void prune(const Node* node, json::value& value, const Path& path, bool keep) {
    keep = keep || (node != nullptr && node->preserves);
    if (json::object* object = value.if_object(); object && (node || !keep)) {
      members(node, *object, path, keep);
    } else if (json::array* list = value.if_array()) {
      for (size_t i = 0; i < list->size(); ++i)
        prune(node ? node->items.get() : nullptr, (*list)[i], path.index(i), keep);
    } else {
      normalize_numbers(value);
    }
  }

  Status status() && { return std::move(status_); }

 private:
  void members(const Node* node, json::object& object, const Path& path, bool keep) {
    std::vector<std::string> dropped;
    for (auto& entry : object) {
      std::string_view key = entry.key();
      json::value& value = entry.value();
      const Node* child = node ? node->member(key) : nullptr;
      if (child && value.is_null() && !child->nullable && child->extras().default_value.is_null()) {
        dropped.emplace_back(key);
      } else if (node && node->is_resource() && is_resource_field(key)) {
        if (node->number != 0) resource_field(key, value, path.child(key));
      } else if (child || (node && node->additional)) {
        prune(child, value, path.child(key), false);
      } else if (keep) {
        normalize_numbers(value);
      } else {
        report_unknown(node, key, path);
        dropped.emplace_back(key);
      }
    }
    for (const std::string& key : dropped) object.erase(key);
  }

  void resource_field(std::string_view key, json::value& value, const Path& path) {
    if (!status_) return;
    if (key == "metadata") {
      status_ = coerce_metadata(value, path, problems_);
    } else if (!value.is_string()) {
      status_ = Error(Code::kBadRequest, fmt::format("{}: Invalid value: {}: must be a string",
                                                     path.text(), shown(value)));
    }
  }

  void report_unknown(const Node* node, std::string_view key, const Path& path) {
    if (problems_ == nullptr || problems_->size() >= kMaxUnknownFields) return;
    std::vector<std::string> known;
    if (node != nullptr && node->properties.size() <= kMaxHintWords &&
        key.size() <= kMaxHintBytes) {
      for (const Node& property : node->properties) {
        if (property.name.size() <= kMaxHintBytes) known.push_back(property.name);
      }
    }
    problems_->push_back(codec::unknown_field(path.child(key).text(), nearest_word(key, known)));
  }

  std::vector<codec::Problem>* problems_;
  Status status_;
};

class Filling {
 public:
  void fill(const Node& node, json::value& value) {
    if (!node.has(kDefaults) || exhausted()) return;
    if (value.is_null() && !node.nullable && !node.extras().default_value.is_null())
      set(node, value);
    if (json::object* object = value.if_object()) {
      members(node, *object);
    } else if (value.is_array() && node.items) {
      for (json::value& item : value.get_array()) fill(*node.items, item);
    }
  }

  bool changed() const { return changed_; }
  bool exhausted() const { return spent_ > kMaxDefaultBytes; }

 private:
  void members(const Node& node, json::object& object) {
    spent_ += node.properties.size();
    for (const Node& property : node.properties) {
      if (!property.has(kDefaults) || exhausted()) continue;
      json::value* member = object.if_contains(property.name);
      if (member == nullptr && !property.extras().default_value.is_null()) {
        member = &object[property.name];
        set(property, *member);
      }
      if (member != nullptr) fill(property, *member);
    }
    if (!node.values) return;
    for (auto& entry : object) fill(*node.values, entry.value());
  }

  void set(const Node& node, json::value& value) {
    value = node.extras().default_value;
    spent_ += node.name.size() + bytes_in_memory(value);
    changed_ = true;
  }

  static size_t bytes_in_memory(const json::value& value) {
    size_t bytes = sizeof value + (value.is_string() ? value.get_string().size() : 0);
    if (const json::array* list = value.if_array()) {
      for (const json::value& item : *list) bytes += bytes_in_memory(item);
    } else if (const json::object* object = value.if_object()) {
      for (const auto& entry : *object)
        bytes += entry.key().size() + bytes_in_memory(entry.value());
    }
    return bytes;
  }

  size_t spent_ = 0;
  bool changed_ = false;
};

}  // namespace

Status coerce_metadata(json::value& metadata, const Path& path,
                       std::vector<codec::Problem>* problems) {
  static const schema::TypeInfo& type = schema::builtin_type("kubus.meta.v1.ObjectMeta");
  if (metadata.is_null()) metadata.emplace_object();
  std::vector<codec::Problem> unknown;
  Result<Buffer> bytes = codec::from_value(type, metadata, &unknown);
  if (!bytes) {
    return Error(Code::kBadRequest, fmt::format("{}: Invalid value: {}: {}", path.text(),
                                                shown(metadata), bytes.error().message));
  }
  metadata = codec::to_value(type, *bytes, metadata.storage());
  for (codec::Problem& problem : unknown) {
    if (problems == nullptr || problems->size() >= kMaxUnknownFields) break;
    problems->push_back(codec::unknown_field(path.text() + '.' + problem.field, problem.hint));
  }
  return {};
}

Status prune_value(const Node& node, json::value& value, const Path& path,
                   std::vector<codec::Problem>* problems) {
  std::vector<codec::Problem> unknown;
  Pruning pruning(problems ? &unknown : nullptr);
  pruning.prune(&node, value, path, false);
  std::ranges::sort(unknown, {}, &codec::Problem::message);
  if (problems != nullptr) problems->insert(problems->end(), unknown.begin(), unknown.end());
  return std::move(pruning).status();
}

Result<bool> fill_value(const Node& node, json::value& value) {
  Filling filling;
  filling.fill(node, value);
  if (filling.exhausted())
    return Error(Code::kTooLarge, "the defaults of its definition make the object too large");
  return filling.changed();
}

}  // namespace kubus::structural
