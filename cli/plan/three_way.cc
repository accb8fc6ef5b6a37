#include "cli/plan/three_way.h"

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

json::object patch_of_struct(const schema::FieldInfo* field, const json::object& former,
                             const json::object& wanted, const json::object& live) {
  json::object patch = three_way_patch(field == nullptr || field->is_map ? nullptr : field->type,
                                       former, wanted, live);
  if (field == nullptr || !field->patch_retain_keys) return patch;
  // The fields of a union exclude each other, so those that nobody has listed go too.
  json::array kept;
  for (const auto& member : wanted) {
    if (!member.value().is_null()) kept.emplace_back(member.key());
  }
  auto is_extra = [&](const auto& member) { return !wanted.contains(member.key()); };
  if (!kept.empty() && (!patch.empty() || std::ranges::any_of(live, is_extra)))
    patch["$retainKeys"] = std::move(kept);
  return patch;
}

// Returns what identifies each element of a merged list, in the form of $setElementOrder.
json::array element_keys(const json::array& list, const std::string& key) {
  json::array out;
  for (const json::value& element : list)
    out.push_back(key.empty() ? element : json::object{{key, value_in(element, key)}});
  return out;
}

// Returns the index in `others` of the partner of keys[index], or their size. Keys can repeat, as
// that of a port for TCP and UDP does: the second such element belongs to the second one.
size_t partner_of(const json::array& keys, size_t index, const json::array& others) {
  auto skipped = std::count(keys.begin(), keys.begin() + index, keys[index]);
  size_t at = 0;
  while (at < others.size() && (others[at] != keys[index] || skipped-- > 0)) ++at;
  return at;
}

void add_list_patch(const schema::FieldInfo& field, const json::array& former,
                    const json::array& wanted, const json::array& live, json::object* patch) {
  const std::string& key = field.patch_key;
  json::array former_keys = element_keys(former, key), keys = element_keys(wanted, key),
              live_keys = element_keys(live, key), changes;
  for (size_t i = 0; i < wanted.size(); ++i) {
    size_t was = partner_of(keys, i, former_keys), is = partner_of(keys, i, live_keys);
    if (is == live.size()) changes.push_back(wanted[i]);
    if (is == live.size() || !wanted[i].is_object() || !live[is].is_object()) continue;
    bool had = was < former.size() && former[was].is_object();
    json::object one = patch_of_struct(&field, had ? former[was].get_object() : json::object(),
                                       wanted[i].get_object(), live[is].get_object());
    if (one.empty()) continue;
    one[key] = value_in(wanted[i], key);
    changes.push_back(std::move(one));
  }
  for (size_t i = 0; i < former.size(); ++i) {
    if (partner_of(former_keys, i, keys) < keys.size()) continue;
    if (key.empty()) {
      make_array(*patch, "$deleteFromPrimitiveList/" + field.name).push_back(former[i]);
    } else {
      changes.push_back(json::object{{key, value_in(former[i], key)}, {"$patch", "delete"}});
    }
  }
  if (!keys.empty() && (!changes.empty() || keys != live_keys))
    (*patch)["$setElementOrder/" + field.name] = std::move(keys);
  if (!changes.empty()) (*patch)[field.name] = std::move(changes);
}

}  // namespace

json::object three_way_patch(const schema::TypeInfo* type, const json::object& former,
                             const json::object& wanted, const json::object& live) {
  json::object patch;
  for (const auto& member : wanted) {
    std::string_view name = member.key();
    const json::value &value = member.value(), &present = value_in(live, name);
    const schema::FieldInfo* field = type == nullptr ? nullptr : type->find(name);
    bool is_raw = field != nullptr && field->kind == schema::ValueKind::kRawJson;
    if (value.is_object() && present.is_object() && !is_raw) {
      json::object below =
          patch_of_struct(field, object_in(former, name), value.get_object(), present.get_object());
      if (!below.empty()) patch[name] = std::move(below);
    } else if (value.is_array() && present.is_array() && field != nullptr && field->patch_merge) {
      add_list_patch(*field, array_in(former, name), value.get_array(), present.get_array(),
                     &patch);
    } else if (value != present) {
      patch[name] = value;
    }
  }
  for (const auto& member : former) {
    if (!wanted.contains(member.key()) && live.contains(member.key()))
      patch[member.key()] = nullptr;
  }
  return patch;
}

}  // namespace kubus::cli
