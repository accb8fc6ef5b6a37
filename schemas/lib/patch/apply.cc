// Server-side apply: merges the applied configuration, removes fields that this manager applied
// before and no longer does, and refuses to change fields of others.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "schemas/lib/patch/managers.h"
#include "schemas/lib/patch/schemaless.h"

namespace kubus::patch {
namespace {

using schema::FieldInfo;
using schema::ListType;
using schema::TypeInfo;
using schema::ValueKind;

constexpr size_t kMaxConflicts = 1000;  // that an error lists

json::value merged(const TypeInfo& type, const json::object& live, const json::object& applied);

bool all_keyed(const FieldInfo& f, const json::array& list) {
  return std::all_of(list.begin(), list.end(),
                     [&](const json::value& e) { return !element_step(f, e).empty(); });
}

std::string step_of(const FieldInfo& f, const json::value& element) {
  return f.list_type == ListType::kMap ? element_step(f, element) : set_step(element);
}

// Elements have the applied order; those that only the live list has stay before the next common
// one.
json::value merge_lists(const FieldInfo& f, const json::array& live, const json::array& applied) {
  std::unordered_map<std::string, const json::value*> ours;
  std::vector<std::string> live_steps, applied_steps;
  for (const json::value& e : live) ours.emplace(live_steps.emplace_back(step_of(f, e)), &e);
  for (const json::value& e : applied) applied_steps.push_back(step_of(f, e));
  std::unordered_set<std::string_view> theirs(applied_steps.begin(), applied_steps.end());
  json::array out;
  size_t l = 0, common = 0;
  for (size_t i = 0; i < applied.size(); ++i) {
    for (common = std::max(common, i);
         common < applied.size() && !ours.contains(applied_steps[common]);)
      ++common;
    for (; l < live.size() && (common == applied.size() || live_steps[l] != applied_steps[common]);
         ++l) {
      if (!theirs.contains(live_steps[l])) out.push_back(live[l]);
    }
    const json::value& e = applied[i];
    auto own = ours.find(applied_steps[i]);
    // A live element is merged once: repeating its key must not multiply it.
    const json::value* mine = own == ours.end() ? nullptr : std::exchange(own->second, nullptr);
    bool deep = mine != nullptr && f.kind == ValueKind::kTable && !f.map_atomic && e.is_object() &&
                mine->is_object();
    out.push_back(deep ? merged(*f.type, mine->get_object(), e.get_object()) : e);
    if (common == i && l < live.size()) ++l;
  }
  for (; l < live.size(); ++l) {
    if (!theirs.contains(live_steps[l])) out.push_back(live[l]);
  }
  return out;
}

json::value merged_field(const FieldInfo& f, const json::value& live, const json::value& applied) {
  if (f.is_list) {
    bool parts = live.is_array() && applied.is_array() && f.list_type != ListType::kAtomic;
    if (parts && f.list_type == ListType::kMap) {
      parts = all_keyed(f, live.get_array()) && all_keyed(f, applied.get_array());
    }
    return parts ? merge_lists(f, live.get_array(), applied.get_array()) : applied;
  }
  if (f.map_atomic || !live.is_object() || !applied.is_object()) return applied;
  if (f.is_map) {
    json::object out = live.get_object();
    for (const auto& [key, v] : applied.get_object()) out.insert_or_assign(key, v);
    return out;
  }
  if (f.kind == ValueKind::kTable) return merged(*f.type, live.get_object(), applied.get_object());
  return applied;
}

// Whether a value of a custom object consists of fields.
bool divides(const FieldInfo& f, const json::value& v) {
  if (f.is_list) return v.is_array() && !v.get_array().empty();
  return !f.map_atomic && v.is_object() && !v.get_object().empty();
}

json::value merged(const TypeInfo& type, const json::object& live, const json::object& applied) {
  json::object out = live;
  for (const auto& [name, v] : applied) {
    const FieldInfo* f = member_of(type, name);
    const json::value* mine = live.if_contains(name);
    // In a custom object, null replaces a value, but not the fields that others may own in it.
    if (v.is_null() && (type.others == nullptr || (mine != nullptr && divides(*f, *mine))))
      continue;
    bool whole = f == nullptr || mine == nullptr || mine->is_null();
    out[name] = whole ? v : merged_field(*f, *mine, v);
  }
  return out;
}

const FieldSet* child_of(const FieldSet* set, const std::string& step) {
  if (set == nullptr) return nullptr;
  auto it = set->steps.find(step);
  return it == set->steps.end() ? nullptr : &it->second;
}

bool hollow(const json::value& v) {
  return (v.is_object() && v.get_object().empty()) || (v.is_array() && v.get_array().empty());
}

// Removes the fields of `last` from values, except those in `keep` and their parents.
class Pruner {
 public:
  // What keeps an entry of a list or map. In an apply, an owner of fields inside it doesn't: a
  // container that leaves a manifest is removed although somebody else has changed its image.
  enum class EntryStays : uint8_t { kForItsFields, kIfOwned };
  explicit Pruner(EntryStays rule = EntryStays::kForItsFields) : rule_(rule) {}

  void fields(const TypeInfo& type, json::object& object, const FieldSet& last,
              const FieldSet* keep) {
    for (const auto& [step, was] : last.steps) {
      std::string_view name = std::string_view(step).substr(2);
      const FieldInfo* f = member_of(type, name);
      json::value* v = object.if_contains(name);
      if (f == nullptr || v == nullptr) continue;
      const FieldSet* kept = child_of(keep, step);
      if ((f == type.others && entry_gone(was, kept)) || gone(*f, *v, was, kept))
        object.erase(name);
    }
  }

 private:
  bool entry_gone(const FieldSet& was, const FieldSet* keep) const {
    return was.member && (keep == nullptr || (rule_ == EntryStays::kIfOwned && !keep->member));
  }

  // Whether `v` must be removed entirely.
  bool gone(const FieldInfo& f, json::value& v, const FieldSet& was, const FieldSet* keep) {
    // The defaults in a part of a custom object go with the last of its owned fields.
    if (keep == nullptr && (was.member || is_custom(f))) return true;
    if (was.steps.empty()) return false;
    if (f.is_list && v.is_array()) {
      elements(f, v.get_array(), was, keep);
    } else if (f.is_map && v.is_object()) {
      keys(f, v.get_object(), was, keep);
    } else if (f.kind == ValueKind::kTable && v.is_object()) {
      fields(*f.type, v.get_object(), was, keep);
    } else {
      return false;
    }
    if (!is_custom(f)) return hollow(v) && !f.always;
    // What others own in a custom object stays even if it is empty. Null keeps its owners, too, and
    // is replaced by the default.
    if (hollow(v) && !f.default_value.is_null()) v = nullptr;
    return false;
  }

  void keys(const FieldInfo& f, json::object& object, const FieldSet& last, const FieldSet* keep) {
    for (const auto& [step, was] : last.steps) {
      std::string_view key = std::string_view(step).substr(2);
      const FieldSet* kept = child_of(keep, step);
      json::value* v = object.if_contains(key);
      if (v == nullptr) continue;
      if (entry_gone(was, kept)) {
        object.erase(key);
      } else if (f.kind == ValueKind::kTable && v->is_object()) {
        fields(*f.type, v->get_object(), was, kept);
      }
    }
  }

  void elements(const FieldInfo& f, json::array& list, const FieldSet& last, const FieldSet* keep) {
    json::array out;
    for (json::value& e : list) {
      std::string step = step_of(f, e);
      const FieldSet* was = child_of(&last, step);
      const FieldSet* kept = child_of(keep, step);
      if (was != nullptr && entry_gone(*was, kept)) continue;
      if (was != nullptr && f.kind == ValueKind::kTable && e.is_object()) {
        json::object before = e.get_object();
        fields(*f.type, e.get_object(), *was, kept);
        // Without its keys, the element could not be identified.
        for (const std::string& key : f.list_keys) {
          const json::value* v = before.if_contains(key);
          if (v != nullptr) e.get_object().emplace(key, *v);
        }
      }
      out.push_back(std::move(e));
    }
    list = std::move(out);
  }

  EntryStays rule_;
};

// `.spec.containers[name="web"].image`, as apply reports it.
std::string conflict_step(std::string_view step) {
  std::string_view text = step.substr(2);
  if (step[0] == 'f') return "." + std::string(text);
  if (step[0] == 'v') return "[=" + std::string(text) + "]";
  boost::system::error_code bad;
  json::value v = json::parse(text, bad);
  if (bad || !v.is_object()) return "[" + std::string(text) + "]";
  std::string out;
  for (const auto& [key, value] : v.get_object()) {
    out += (out.empty() ? "[" : ",") + std::string(key) + "=" + json::serialize(value);
  }
  return out + "]";
}

void conflict_paths(const FieldSet& set, const std::string& path, std::vector<std::string>* out) {
  if (set.member) out->push_back(path);
  for (const auto& [step, child] : set.steps) {
    if (out->size() >= kMaxConflicts) return;
    conflict_paths(child, path + conflict_step(step), out);
  }
}

std::string conflict_with(const Manager& m) {
  std::string text = "conflict with \"" + m.name + "\"";
  if (!m.subresource.empty()) text += " with subresource \"" + m.subresource + "\"";
  return text + " using " + m.api_version;
}

std::vector<Cause> conflicts(const FieldSet& changed, const Manager& who,
                             const std::vector<Manager>& managers) {
  std::vector<Cause> out;
  for (const Manager& m : managers) {
    if (same_manager(m, who) || out.size() >= kMaxConflicts) continue;
    std::vector<std::string> paths;
    conflict_paths(m.fields.set().common(changed), "", &paths);
    for (std::string& path : paths)
      out.push_back({"FieldManagerConflict", conflict_with(m), std::move(path)});
  }
  return out;
}

Error conflict_error(std::vector<Cause> causes) {
  std::string message = "Apply failed with " + std::to_string(causes.size()) +
                        (causes.size() >= kMaxConflicts ? " or more" : "") +
                        (causes.size() == 1 ? " conflict: " : " conflicts: ");
  for (size_t i = 0; i < causes.size(); ++i) {
    message += (i == 0 ? "" : "; ") + causes[i].message + ": " + causes[i].field;
  }
  return Error(Code::kConflict, std::move(message), std::move(causes));
}

Status check_applied(const json::value& applied) {
  if (!applied.is_object())
    return Error(Code::kBadRequest, "the applied configuration must be an object");
  const json::value* meta = applied.get_object().if_contains("metadata");
  if (meta == nullptr || !meta->is_object()) return {};
  const json::value* managed = meta->get_object().if_contains("managedFields");
  if (managed != nullptr && !managed->is_null() && !hollow(*managed)) {
    return Error(Code::kBadRequest, "metadata.managedFields must not be applied");
  }
  return {};
}

// Removes the fields that the store discards in a write of this subresource. They have no effect,
// so they can't conflict.
void keep_writable(const schema::KindInfo& kind, std::string_view subresource, FieldSet* fields) {
  drop_foreign_parts(kind, subresource, fields);
  if (subresource != "status" || owned_as(*kind.type).others == nullptr) return;
  // Unlike built-in kinds, custom ones don't take metadata with their status.
  FieldSet status;
  if (auto it = fields->steps.find("f:status"); it != fields->steps.end()) status.steps.insert(*it);
  *fields = std::move(status);
}

// Returns the live object with `applied` merged, without fields that only `last` had set.
json::value applied_to(const TypeInfo& type, const json::value& live, const json::value& applied,
                       const FieldSet& last, const FieldSet& keep) {
  json::value out = merged(type, live.get_object(), applied.get_object());
  Pruner(Pruner::EntryStays::kIfOwned).fields(type, out.get_object(), last, &keep);
  return out;
}

// Returns an owner for all fields of an object without managers, so that an apply can't overwrite
// them unnoticed.
std::vector<Manager> first_managers(const schema::KindInfo& kind, const json::value& live,
                                    Manager who) {
  who.name = "before-first-apply";
  who.apply = false;
  who.fields = {};
  std::vector<Manager> out;
  note_update(kind, difference(*kind.type, nullptr, live), who, &out);
  return out;
}

}  // namespace

json::value part_of(const TypeInfo& type, const json::value& value, const FieldSet& fields) {
  json::value out = value;
  Pruner().fields(owned_as(type), out.get_object(), FieldSet::of(type, value), &fields);
  return out;
}

void remove_fields(const TypeInfo& type, const FieldSet& fields, json::value* value) {
  Pruner().fields(owned_as(type), value->get_object(), fields, nullptr);
}

json::value merge_applied(const TypeInfo& type, const json::value& live,
                          const json::value& applied) {
  return merged(owned_as(type), live.get_object(), applied.get_object());
}

Result<json::value> apply(const schema::KindInfo& kind, const json::value& live,
                          const json::value& applied, const Manager& who, bool force,
                          std::vector<Manager>* managers) {
  if (Status s = check_applied(applied); !s) return std::move(s).error();
  const TypeInfo& type = owned_as(*kind.type);
  FieldSet set = FieldSet::of(type, applied);
  keep_writable(kind, who.subresource, &set);
  Manager next = who;
  next.apply = true;
  next.fields = set;
  if (live.is_null()) {
    managers->push_back(std::move(next));
    tidy_managers(managers);
    return applied;
  }
  // A manifest without fields leaves no manager, and repeating it must change nothing.
  if (managers->empty() && !set.empty()) *managers = first_managers(kind, live, who);
  FieldSet last;
  int64_t last_time = 0;
  auto is_other = [&](const Manager& m) { return !same_manager(m, next); };
  for (const Manager& m : *managers) {
    if (is_other(m)) continue;
    last = m.fields.set();
    last_time = m.time;
  }
  FieldSet keep = set.united(fields_of(*managers, is_other));
  json::value result = applied_to(type, live, applied, last, keep);
  auto [changed, removed] = difference(type, live, result);
  keep_writable(kind, who.subresource, &changed);
  keep_writable(kind, who.subresource, &removed);
  if (!force) {
    std::vector<Cause> causes = conflicts(changed, next, *managers);
    if (!causes.empty()) return conflict_error(std::move(causes));
  }
  for (Manager& m : *managers) {
    m.fields.take_away(changed);
    m.fields.take_away(removed);
  }
  std::erase_if(*managers, [&](const Manager& m) { return same_manager(m, next); });
  // An apply that changes nothing keeps the former time.
  if (changed.empty() && removed.empty()) next.time = last_time;
  managers->push_back(std::move(next));
  tidy_managers(managers);
  return result;
}

}  // namespace kubus::patch
