// Field sets of values: the fields that a value sets, and the difference of two values.
#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <map>

#include "schemas/lib/base/json_equal.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/lib/patch/schemaless.h"

namespace kubus::patch {
namespace {

using schema::FieldInfo;
using schema::ListType;
using schema::TypeInfo;
using schema::ValueKind;

// Only the server writes them; they have no owner.
constexpr std::array<std::string_view, 8> kServerMetadata = {
    "name",       "namespace",         "uid",           "resourceVersion",
    "generation", "creationTimestamp", "managedFields", "selfLink"};

enum class Shape : uint8_t { kLeaf, kStruct, kMap, kSet, kKeyed };

bool is_scalar(const json::value& v) {
  return !v.is_object() && !v.is_array();
}

// Returns the value of one key of a list's element, or its default. Null if that is no scalar.
const json::value* key_value(const FieldInfo& list, const json::value& element,
                             std::string_view name) {
  if (!element.is_object() || list.type == nullptr) return nullptr;
  const json::value* v = element.get_object().if_contains(name);
  if (v == nullptr || v->is_null()) {
    const FieldInfo* key = list.type->find(name);
    if (key == nullptr || key->default_value.is_null()) return nullptr;
    v = &key->default_value;
  }
  return is_scalar(*v) ? v : nullptr;
}

bool keyed(const FieldInfo& f, const json::array& list) {
  return std::ranges::all_of(list, [&](const json::value& e) {
    return std::ranges::any_of(
        f.list_keys, [&](const std::string& name) { return key_value(f, e, name) != nullptr; });
  });
}

// How `v`, the value of `f`, divides into fields. Values of the wrong type are leaves.
Shape shape_of(const FieldInfo& f, const json::value& v) {
  if (f.is_list) {
    const json::array* list = v.if_array();
    if (list == nullptr || f.list_type == ListType::kAtomic) return Shape::kLeaf;
    if (f.list_type == ListType::kSet) {
      bool whole = f.map_atomic || std::all_of(list->begin(), list->end(), is_scalar);
      return whole ? Shape::kSet : Shape::kLeaf;
    }
    return keyed(f, *list) ? Shape::kKeyed : Shape::kLeaf;
  }
  if (f.map_atomic || !v.is_object()) return Shape::kLeaf;
  if (f.is_map) return Shape::kMap;
  return f.kind == ValueKind::kTable ? Shape::kStruct : Shape::kLeaf;
}

std::string field_step(std::string_view name) {
  std::string step(name.size() + 2, ':');
  step[0] = 'f';
  name.copy(step.data() + 2, name.size());
  return step;
}

// As JSON text. Nearly every key is a word or a number, for which no serializer is needed.
void append_scalar(const json::value& v, std::string* out) {
  const json::string* text = v.if_string();
  auto plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (text != nullptr && std::all_of(text->begin(), text->end(), plain)) {
    out->append(1, '"').append(text->data(), text->size()).append(1, '"');
  } else if (const int64_t* n = v.if_int64()) {
    *out += std::to_string(*n);
  } else if (const double* d = v.if_double()) {
    std::array<char, 32> digits{};
    out->append(digits.data(), std::to_chars(digits.begin(), digits.end(), *d).ptr);
  } else {
    *out += json::serialize(v);
  }
}

// The elements of a map or list by their steps. A FieldSet keeps its steps in a sorted vector, so
// they must be added in order: any other order takes quadratic time.
using Elements = std::multimap<std::string, const json::value*>;

Elements elements_of(const FieldInfo& f, const json::array& list) {
  Elements out;
  for (const json::value& e : list)
    out.emplace(f.list_type == ListType::kSet ? set_step(e) : element_step(f, e), &e);
  return out;
}

// Returns the entries of `map` that `other` lacks or has with another value, sorted by key.
std::vector<const json::key_value_pair*> entries_of(const json::object& map,
                                                    const json::object& other = {}) {
  std::vector<const json::key_value_pair*> out;
  for (const auto& entry : map) {
    const json::value* same = other.if_contains(entry.key());
    if (same == nullptr || !same_json(*same, entry.value())) out.push_back(&entry);
  }
  std::sort(out.begin(), out.end(), [](auto* a, auto* b) { return a->key() < b->key(); });
  return out;
}

// As JSON text with sorted keys.
void append_element(const json::value& v, std::string* out) {
  if (is_scalar(v)) return append_scalar(v, out);
  *out += v.is_array() ? '[' : '{';
  size_t start = out->size();
  if (v.is_array()) {
    for (const json::value& item : v.get_array()) {
      if (out->size() > start) *out += ',';
      append_element(item, out);
    }
  } else {
    for (const auto* entry : entries_of(v.get_object())) {
      if (out->size() > start) *out += ',';
      append_scalar(json::value(entry->key()), out);
      *out += ':';
      append_element(entry->value(), out);
    }
  }
  *out += v.is_array() ? ']' : '}';
}

// Walks one value. With `all`, interior nodes are members too: new values are owned at every level.
class Walker {
 public:
  explicit Walker(bool all) : all_(all) {}

  void fields(const TypeInfo& type, const json::object& object, FieldSet* node,
              bool metadata = false) {
    if (type.others != nullptr) return members(type, object, node);
    node->steps.reserve(object.size());
    for (const auto& [name, value] : object) {
      if (value.is_null() || (metadata && is_among(kServerMetadata, name))) continue;
      const FieldInfo* f = type.find(name);
      if (f == nullptr) continue;
      FieldSet child;
      field(*f, value, &child);
      if (!child.empty()) node->steps.try_emplace(field_step(name), std::move(child));
    }
  }

  void field(const FieldInfo& f, const json::value& v, FieldSet* node) {
    switch (shape_of(f, v)) {
      case Shape::kLeaf:
        break;
      case Shape::kStruct:
        fields(*f.type, v.get_object(), node);
        break;
      case Shape::kMap:
        map(f, v.get_object(), node);
        break;
      case Shape::kSet:
        for (const auto& e : elements_of(f, v.get_array())) node->steps[e.first].member = true;
        break;
      case Shape::kKeyed:
        for (const auto& [step, e] : elements_of(f, v.get_array()))
          element(f, *e, &node->steps[step]);
        break;
    }
    // In a custom object, an empty list with keys sets no field, and neither does its parent.
    bool bare =
        is_custom(f) && shape_of(f, v) != Shape::kLeaf && (v.is_array() || !v.get_object().empty());
    node->member = all_ || (node->steps.empty() && !bare);
  }

  void element(const FieldInfo& f, const json::value& e, FieldSet* node) {
    if (f.type != nullptr && !f.map_atomic) fields(*f.type, e.get_object(), node);
    node->member = true;
  }

  void map_value(const FieldInfo& f, const json::value& v, FieldSet* node) {
    if (f.kind == ValueKind::kTable && v.is_object()) fields(*f.type, v.get_object(), node);
    node->member = all_ || node->steps.empty();
  }

 private:
  // Of a custom object, which can have any number of them.
  void members(const TypeInfo& type, const json::object& object, FieldSet* node) {
    for (const auto* entry : entries_of(object)) {
      const FieldInfo* listed = type.find(entry->key());
      FieldSet child;
      field(listed != nullptr ? *listed : *type.others, entry->value(), &child);
      child.member = child.member || listed == nullptr;
      if (!child.empty()) node->steps.emplace(field_step(entry->key()), std::move(child));
    }
  }

  void map(const FieldInfo& f, const json::object& object, FieldSet* node) {
    for (const auto* e : entries_of(object))
      map_value(f, e->value(), &node->steps[field_step(e->key())]);
  }

  bool all_;
};

// Compares two values. Equal parts cost only the comparison.
class Differ {
 public:
  // `fresh`: the struct represents an empty new object, which shows plain structs and required
  // lists.
  void fields(const TypeInfo& type, const json::object& before, const json::object& after,
              Difference* out, bool fresh, int depth) {
    if (type.others != nullptr) return members(type, before, after, out, fresh, depth);
    size_t kept = 0;
    for (const auto& entry : after) {
      std::string_view name = entry.key();
      const json::value& a = entry.value();
      if (a.is_null()) continue;
      const json::value* b = before.if_contains(name);
      if (b != nullptr) ++kept;
      if (b != nullptr && b->is_null()) b = nullptr;
      if (hidden(depth, name) || (b != nullptr && same_json(*b, a))) continue;
      const FieldInfo* f = type.find(name);
      if (f == nullptr) continue;
      Difference below;
      field(*f, b, a, &below, fresh, next(depth, name));
      put(field_step(name), std::move(below), out);
    }
    if (kept < before.size()) gone(type, before, after, &out->removed, depth);
  }

 private:
  static void put(std::string step, Difference&& below, Difference* out) {
    constexpr size_t kTypicalSteps = 4;
    if (!below.removed.empty()) out->removed.steps.emplace(step, std::move(below.removed));
    if (below.changed.empty()) return;
    out->changed.steps.reserve(kTypicalSteps);
    out->changed.steps.try_emplace(std::move(step), std::move(below.changed));
  }

  // Of custom objects: there can be any number of them, and null is a value.
  void members(const TypeInfo& type, const json::object& before, const json::object& after,
               Difference* out, bool fresh, int depth) {
    for (const auto* entry : entries_of(after, before)) {
      std::string_view name = entry->key();
      if (hidden(depth, name)) continue;
      Difference below;
      field(*member_of(type, name), before.if_contains(name), entry->value(), &below, fresh,
            next(depth, name));
      put(field_step(name), std::move(below), out);
    }
    std::vector<const json::key_value_pair*> lost;
    for (const auto& entry : before) {
      if (!after.contains(entry.key()) && !hidden(depth, entry.key())) lost.push_back(&entry);
    }
    if (lost.empty()) return;
    std::sort(lost.begin(), lost.end(), [](auto* a, auto* b) { return a->key() < b->key(); });
    FieldSet removed;
    for (const auto* entry : lost) {
      Walker(true).field(*member_of(type, entry->key()), entry->value(),
                         &removed.steps[field_step(entry->key())]);
    }
    out->removed = out->removed.united(removed);
  }

  void gone(const TypeInfo& type, const json::object& before, const json::object& after,
            FieldSet* removed, int depth) {
    for (const auto& [name, b] : before) {
      const json::value* a = after.if_contains(name);
      if (b.is_null() || (a != nullptr && !a->is_null())) continue;
      const FieldInfo* f = type.find(name);
      if (f == nullptr || hidden(depth, name)) continue;
      Walker(true).field(*f, b, &removed->steps[field_step(name)]);
    }
  }

  void field(const FieldInfo& f, const json::value* before, const json::value& after,
             Difference* out, bool fresh, int depth) {
    if (before == nullptr) {
      static const json::value kNoStruct = json::object();
      static const json::value kNoList = json::array();
      if (fresh && f.always && shape_of(f, after) == Shape::kStruct) {
        before = &kNoStruct;
      } else if (fresh && f.required && shape_of(f, after) == Shape::kKeyed) {
        before = &kNoList;
      } else {
        Walker(true).field(f, after, &out->changed);
        return;
      }
    } else {
      fresh = false;
    }
    both(f, *before, after, out, fresh, depth);
  }

  void both(const FieldInfo& f, const json::value& before, const json::value& after,
            Difference* out, bool fresh, int depth) {
    Shape shape = shape_of(f, after);
    if (shape != shape_of(f, before)) {
      shape = Shape::kLeaf;
      if (is_custom(f)) {
        Walker(true).field(f, after, &out->changed);
        Walker(true).field(f, before, &out->removed);
        out->removed.member = false;
        // Null is like an empty object or list: only the fields in it come or go.
        bool inside = !out->changed.steps.empty() || !out->removed.steps.empty();
        out->changed.member = !inside || !(before.is_null() || after.is_null());
        return;
      }
    }
    switch (shape) {
      case Shape::kLeaf:
        if (!same_json(before, after)) out->changed.member = true;
        break;
      case Shape::kStruct:
        fields(*f.type, before.get_object(), after.get_object(), out, fresh, depth);
        break;
      case Shape::kMap:
        map(f, before.get_object(), after.get_object(), out);
        break;
      case Shape::kSet:
        set(f, before.get_array(), after.get_array(), out);
        break;
      case Shape::kKeyed:
        list(f, before.get_array(), after.get_array(), out);
        break;
    }
  }

  void map(const FieldInfo& f, const json::object& before, const json::object& after,
           Difference* out) {
    for (const auto* entry : entries_of(after, before)) {
      std::string_view key = entry->key();
      const json::value& a = entry->value();
      const json::value* b = before.if_contains(key);
      if (b != nullptr && f.kind == ValueKind::kTable && b->is_object() && a.is_object()) {
        Difference below;
        fields(*f.type, b->get_object(), a.get_object(), &below, false, kDeep);
        put(field_step(key), std::move(below), out);
      } else {
        Walker(true).map_value(f, a, &out->changed.steps[field_step(key)]);
      }
    }
    for (const auto* b : entries_of(before, after)) {
      if (after.contains(b->key())) continue;
      Walker(true).map_value(f, b->value(), &out->removed.steps[field_step(b->key())]);
    }
  }

  void set(const FieldInfo& f, const json::array& before, const json::array& after,
           Difference* out) {
    auto missing = [](const Elements& from, const Elements& in, FieldSet* into) {
      for (const auto& [step, value] : from) {
        if (!in.contains(step)) into->steps[step].member = true;
      }
    };
    Elements was = elements_of(f, before), is = elements_of(f, after);
    missing(is, was, &out->changed);
    missing(was, is, &out->removed);
  }

  void element(const FieldInfo& f, const std::string& step, const json::value& before,
               const json::value& after, Difference* out) {
    if (same_json(before, after)) return;
    if (f.map_atomic) {
      out->changed.steps[step].member = true;
      return;
    }
    Difference below;
    fields(*f.type, before.get_object(), after.get_object(), &below, false, kDeep);
    put(step, std::move(below), out);
  }

  // Sorted like Elements, with only the first element of each step.
  using Index = std::map<std::string, const json::value*>;
  static Index index(const FieldInfo& f, const json::array& list) {
    Index out;
    for (const json::value& e : list) out.emplace(element_step(f, e), &e);
    return out;
  }

  void list(const FieldInfo& f, const json::array& before, const json::array& after,
            Difference* out) {
    Index was = index(f, before), is = index(f, after);
    for (const auto& [step, a] : is) {
      auto b = was.find(step);
      if (b != was.end()) {
        element(f, step, *b->second, *a, out);
      } else {
        Walker(true).element(f, *a, &out->changed.steps[step]);
      }
    }
    for (const auto& [step, b] : was) {
      if (!is.contains(step)) Walker(true).element(f, *b, &out->removed.steps[step]);
    }
  }

  // Depth 0 is the object, 1 its metadata; elsewhere it does not matter.
  static constexpr int kDeep = 2;
  static int next(int depth, std::string_view name) {
    return depth == 0 && name == "metadata" ? 1 : kDeep;
  }
  static bool hidden(int depth, std::string_view name) {
    if (depth == 0) return name == "apiVersion" || name == "kind";
    return depth == 1 && is_among(kServerMetadata, name);
  }
};

}  // namespace

std::string set_step(const json::value& element) {
  std::string step = "v:";
  append_element(element, &step);
  return step;
}

std::string element_step(const FieldInfo& list, const json::value& element) {
  std::vector<std::string_view> names(list.list_keys.begin(), list.list_keys.end());
  std::sort(names.begin(), names.end());
  std::string step;
  for (std::string_view name : names) {
    const json::value* v = key_value(list, element, name);
    if (v == nullptr) continue;
    step += step.empty() ? "k:{\"" : ",\"";
    step += name;
    step += "\":";
    append_scalar(*v, &step);
  }
  if (!step.empty()) step += '}';
  return step;
}

FieldSet FieldSet::of(const TypeInfo& type, const json::value& value) {
  FieldSet set;
  const json::object* object = value.if_object();
  if (object == nullptr) return set;
  Walker walker(false);
  walker.fields(owned_as(type), *object, &set);
  set.steps.erase("f:apiVersion");
  set.steps.erase("f:kind");
  const FieldInfo* meta_field = type.find("metadata");
  const json::value* meta = object->if_contains("metadata");
  if (meta_field != nullptr && meta_field->type != nullptr && meta != nullptr &&
      meta->is_object()) {
    FieldSet own;
    walker.fields(*meta_field->type, meta->get_object(), &own, true);
    set.steps.erase("f:metadata");
    if (!own.empty()) set.steps.emplace("f:metadata", std::move(own));
  }
  return set;
}

Difference difference(const TypeInfo& type, const json::value& before, const json::value& after) {
  static const json::object kNothing;
  const json::object* b = before.if_object();
  const json::object* a = after.if_object();
  Difference out;
  Differ().fields(owned_as(type), b != nullptr ? *b : kNothing, a != nullptr ? *a : kNothing, &out,
                  b == nullptr, 0);
  return out;
}

}  // namespace kubus::patch
