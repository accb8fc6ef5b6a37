// The identity of items in lists: uniqueness, and the comparison with the old object.
#include <algorithm>

#include "schemas/lib/base/json_equal.h"
#include "schemas/lib/codec/value_set.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr uint64_t kWorkPerKey = 20;

json::value keys_of(const Node& list, const json::value& item) {
  json::object keys;
  for (const std::string& name : list.extras().list_keys) {
    if (const json::value* key = old_member(&item, name)) keys[name] = *key;
  }
  return keys;
}

void check_unique(const Node& node, const json::array& items, const Path& path, Run* run) {
  bool keyed = node.list_type == schema::ListType::kMap;
  for (size_t i = 0; keyed && i < items.size(); ++i) {
    if (items[i].is_object() || items[i].is_null()) continue;
    return run->report.invalid(path.index(i), items[i],
                               "must be an object for an array of list-type map");
  }
  if (items.size() < 2) return;
  std::map<std::string, size_t> seen;
  for (size_t i = 0; i < items.size(); ++i) {
    json::value identity = keyed ? keys_of(node, items[i]) : items[i];
    std::string text = codec::canonical_text(identity);
    if (!run->spend(kWorkPerKey + node.extras().list_keys.size() + text.size() / 4)) return;
    if (++seen[std::move(text)] == 2) run->report.duplicate(path.index(i), &identity);
  }
}

}  // namespace

OldItems::OldItems(const Node& list, const json::value* old) : list_(list) {
  if (list.list_type != schema::ListType::kMap || old == nullptr || !old->is_array()) return;
  for (const json::value& item : old->get_array()) {
    if (item.is_object()) by_key_.emplace(codec::canonical_text(keys_of(list, item)), &item);
  }
}

const json::value* OldItems::of(const json::value& item) const {
  if (by_key_.empty() || !item.is_object()) return nullptr;
  auto found = by_key_.find(codec::canonical_text(keys_of(list_, item)));
  return found == by_key_.end() ? nullptr : found->second;
}

bool unchanged(const Node& node, const json::value& value, const json::value* old) {
  if (old == nullptr || old->kind() != value.kind()) return false;
  if (const json::object* object = value.if_object()) {
    // As in Kubernetes, a member without a schema counts as changed.
    return object->size() == old->get_object().size() &&
           std::all_of(object->begin(), object->end(), [&](const json::key_value_pair& entry) {
             const Node* child = node.member(entry.key());
             return child && unchanged(*child, entry.value(), old_member(old, entry.key()));
           });
  }
  if (!value.is_array() || node.list_type != schema::ListType::kMap || !node.items)
    return same_json(value, *old);
  const json::array& items = value.get_array();
  if (items.size() != old->get_array().size()) return false;
  OldItems old_items(node, old);
  return std::all_of(items.begin(), items.end(), [&](const json::value& item) {
    return unchanged(*node.items, item, old_items.of(item));
  });
}

void check_list_types(const Node& node, const json::value& value, const Path& path, Run* run) {
  if (!node.has(kListTypes) || !run->spend(1)) return;
  if (const json::object* object = value.if_object()) {
    for (const auto& [key, member] : *object) {
      if (const Node* child = node.member(key))
        check_list_types(*child, member, node.values ? path.key(key) : path.child(key), run);
    }
  } else if (const json::array* items = value.if_array()) {
    if (node.list_type != schema::ListType::kAtomic) check_unique(node, *items, path, run);
    for (size_t i = 0; node.items && i < items->size(); ++i)
      check_list_types(*node.items, (*items)[i], path.index(i), run);
  }
}

}  // namespace kubus::structural
