#include "services/history/undo/revert.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <optional>
#include <set>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/member.h"
#include "services/common/kinds/pods/stamps.h"
#include "services/history/inquiry/fields.h"
#include "services/history/undo/step.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;
using codec::member;

constexpr std::string_view kServerMetadata[] = {
    "managedFields",     "resourceVersion",   "generation", "uid",
    "creationTimestamp", "deletionTimestamp", "selfLink",   "deletionGracePeriodSeconds"};

constexpr std::string_view kLastApplied =
    "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]";

bool same(const json::value* a, const json::value* b) {
  if (a == nullptr || b == nullptr) return a == b;
  return *a == *b;
}

// nullopt: absent.
using Maybe = std::optional<json::value>;

class Reverter {
 public:
  Reverter(const schema::TypeInfo& root, std::vector<std::string>* conflicts)
      : root_(root), conflicts_(conflicts) {}

  // Returns the new value; nullopt: the field is removed.
  Maybe value(const schema::FieldInfo* field, const schema::TypeInfo* type,
              const json::value* before, const json::value* after, const json::value* now,
              const std::string& path) {
    auto copy = [](const json::value* v) { return v ? Maybe(*v) : Maybe(); };
    if (same(before, after) || same(now, before)) return copy(now);
    if (same(now, after)) return copy(before);
    bool descends =
        now && now->is_object() && is_object_or_none(before) && is_object_or_none(after);
    // A list item was added or removed as a whole.
    if (path.ends_with(']') && (before == nullptr || after == nullptr)) descends = false;
    if (descends) {
      Maybe out = object(type, before, after, now, path);
      bool vanishes = before == nullptr && out->as_object().empty();
      return vanishes ? Maybe() : out;
    }
    if (now && now->is_array() && field != nullptr && is_list_or_none(before) &&
        is_list_or_none(after)) {
      if (auto merged = list(*field, type, before, after, *now, path)) return merged;
    }
    if (auto merged = path == kLastApplied ? manifest(before, after, now) : Maybe()) return merged;
    conflicts_->push_back(path);
    return copy(now);
  }

  Maybe object(const schema::TypeInfo* type, const json::value* before, const json::value* after,
               const json::value* now, const std::string& path) {
    std::set<std::string> changed;
    for (const json::value* v : {before, after}) {
      if (v == nullptr) continue;
      for (const auto& m : v->as_object()) changed.emplace(m.key());
    }
    json::object out = now->as_object();
    for (const std::string& key : changed) {
      std::string inner = field_path::member(path, key);
      const schema::FieldInfo* field = type ? type->find(key) : nullptr;
      Maybe part = value(field, field ? field->type : nullptr, member(before, key),
                         member(after, key), member(now, key), inner);
      if (part) {
        out[key] = *std::move(part);
      } else {
        out.erase(key);
      }
    }
    return out;
  }

 private:
  using Items = std::map<std::string, const json::value*>;

  static bool is_object_or_none(const json::value* v) { return v == nullptr || v->is_object(); }
  static bool is_list_or_none(const json::value* v) { return v == nullptr || v->is_array(); }

  // Each `kubectl apply` rewrites its copy of the manifest, so that copy is reverted by its fields
  // too. The object's own fields report the conflicts.
  Maybe manifest(const json::value* before, const json::value* after,
                 const json::value* now) const {
    std::vector<json::value> parsed;
    for (const json::value* text : {before, after, now}) {
      boost::system::error_code malformed;
      if (text == nullptr || !text->is_string()) return std::nullopt;
      if (!parsed.emplace_back(json::parse(text->get_string(), malformed)).is_object())
        return std::nullopt;
    }
    std::vector<std::string> ignored;
    Maybe merged = Reverter(root_, &ignored).object(&root_, &parsed[0], &parsed[1], &parsed[2], "");
    return json::value(json::serialize(*merged) + "\n");
  }

  // Returns false if the list has no keys that identify its items.
  static bool by_name(const schema::FieldInfo& field, const json::value* list, Items* out) {
    for (size_t i = 0; list != nullptr && i < list->as_array().size(); ++i) {
      const json::value& item = list->as_array()[i];
      std::string name = item_name(&field, item);
      if (name.empty() || !out->emplace(name, &item).second) return false;
    }
    return true;
  }

  Maybe list(const schema::FieldInfo& field, const schema::TypeInfo* type,
             const json::value* before, const json::value* after, const json::value& now,
             const std::string& path) {
    Items b, a, n;
    if (!by_name(field, before, &b) || !by_name(field, after, &a) || !by_name(field, &now, &n))
      return std::nullopt;
    auto in = [](const Items& items, const std::string& name) {
      auto found = items.find(name);
      return found == items.end() ? nullptr : found->second;
    };
    json::array kept, out;
    for (const json::value& item : now.as_array()) {
      std::string name = item_name(&field, item);
      Maybe part = value(nullptr, type, in(b, name), in(a, name), &item, path + "[" + name + "]");
      if (part) kept.push_back(*std::move(part));
    }
    // Removed items return to their former index.
    auto next = kept.begin();
    for (size_t i = 0; before != nullptr && i < before->as_array().size(); ++i) {
      const json::value& item = before->as_array()[i];
      std::string name = item_name(&field, item);
      if (n.contains(name)) continue;
      Maybe part = value(nullptr, type, &item, in(a, name), nullptr, path + "[" + name + "]");
      if (!part) continue;
      while (out.size() < i && next != kept.end()) out.push_back(std::move(*next++));
      out.push_back(*std::move(part));
    }
    while (next != kept.end()) out.push_back(std::move(*next++));
    return out;
  }

  const schema::TypeInfo& root_;
  std::vector<std::string>* conflicts_;
};

bool is_blank(const json::value* v) {
  if (v == nullptr || v->is_null()) return true;
  if (v->is_array()) return v->get_array().empty();
  return v->is_object() &&
         std::ranges::all_of(v->get_object(), [](const auto& m) { return is_blank(&m.value()); });
}

void collect_unmet(const json::value& patch, const json::value* have, const std::string& path,
                   std::vector<std::string>* out) {
  if (!patch.is_object()) {
    if (is_blank(&patch) ? !is_blank(have) : !same(&patch, have)) out->push_back(path);
    return;
  }
  for (const auto& m : patch.get_object())
    collect_unmet(m.value(), member(have, m.key()), field_path::member(path, m.key()), out);
}

}  // namespace

std::vector<std::string> unmet_fields(const json::value& patch, const json::value& object) {
  std::vector<std::string> out;
  collect_unmet(patch, &object, "", &out);
  return out;
}

Reverted revert(const schema::TypeInfo& type, const json::value& before, const json::value& after,
                const json::value& now) {
  Reverted out;
  // Without the server's fields, so that no struct is copied with an old resourceVersion in it.
  json::value was = user_part_of(before), became = user_part_of(after);
  for (std::string_view key : pods::kStamps) {
    const json::value* stamp = member(member(member(&now, "metadata"), "annotations"), key);
    for (json::value* version : {&was, &became}) {
      if (stamp == nullptr) {
        undo::erase_members(version, {"metadata", "annotations"}, {key});
      } else {
        make_object(make_object(version->as_object(), "metadata"), "annotations")[key] = *stamp;
      }
    }
  }
  Maybe value = Reverter(type, &out.conflicts).object(&type, &was, &became, &now, "");
  out.value = *std::move(value);
  return out;
}

json::object merge_patch(const json::object& from, const json::object& to) {
  json::object out;
  for (const auto& m : from) {
    if (!to.contains(m.key())) out[m.key()] = nullptr;
  }
  for (const auto& m : to) {
    const json::value* was = from.if_contains(m.key());
    if (was != nullptr && *was == m.value()) continue;
    if (was != nullptr && was->is_object() && m.value().is_object()) {
      out[m.key()] = merge_patch(was->as_object(), m.value().as_object());
    } else {
      out[m.key()] = m.value();
    }
  }
  return out;
}

json::value user_part_of(json::value object) {
  json::object& o = object.as_object();
  o.erase("status");
  if (json::value* meta = o.if_contains("metadata"); meta && meta->is_object()) {
    for (std::string_view name : kServerMetadata) meta->as_object().erase(name);
  }
  return object;
}

}  // namespace kubus::inquiry
