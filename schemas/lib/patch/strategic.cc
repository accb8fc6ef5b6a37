// Strategic merge: lists with a merge key are merged by element, and the directives $patch,
// $retainKeys, $setElementOrder/… and $deleteFromPrimitiveList/… are applied. New elements come
// before existing ones, unless an order is given.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/codec/member.h"
#include "schemas/lib/codec/value_set.h"
#include "schemas/lib/patch/patch.h"

namespace kubus::patch {
namespace {

using schema::FieldInfo;
using schema::TypeInfo;
using schema::ValueKind;

constexpr std::string_view kDirective = "$patch";
constexpr std::string_view kRetain = "$retainKeys";
constexpr std::string_view kOrder = "$setElementOrder/";
constexpr std::string_view kDelete = "$deleteFromPrimitiveList/";
constexpr size_t kNowhere = static_cast<size_t>(-1);
// Each merge into an element takes time by the size of the lists in it.
constexpr size_t kMaxMerges = 16;

Error bad(std::string message) {
  return Error(Code::kBadRequest, "strategic merge patch: " + std::move(message));
}

bool starts_with(std::string_view s, std::string_view prefix) {
  return s.substr(0, prefix.size()) == prefix;
}

Status merge_object(const TypeInfo* type, json::object& doc, const json::object& patch);

// The directive of a map or list element: "", "merge", "replace" or "delete".
Result<std::string> directive_of(const json::object& patch) {
  const json::value* v = patch.if_contains(kDirective);
  if (v == nullptr) return std::string();
  std::string text = v->is_string() ? std::string(v->get_string()) : json::serialize(*v);
  if (text != "merge" && text != "replace" && text != "delete")
    return bad("unknown $patch " + text);
  return text;
}

// A list whose elements are identified by `key` (objects) or by their value (key "").
class List {
 public:
  List(std::string_view field, const FieldInfo& info)
      : field_(field), info_(info), key_(info.patch_key) {}

  Status merge(json::array& doc, const json::array& patch) {
    json::array before = doc;
    bool replace = false;
    json::array wanted;
    if (Status s = specials(doc, patch, &wanted, &replace); !s) return s;
    if (replace) before.clear();
    Positions positions = positions_in(doc);
    std::map<size_t, size_t> merges;
    for (const json::value& item : wanted) {
      if (Status s = merge_item(doc, item, &positions, &merges); !s) return s;
    }
    order(doc, wanted, before);
    return {};
  }

  void erase_all(json::array& doc, const json::array& items) const {
    if (items.empty()) return;
    Positions gone = positions_in(items);
    auto is_gone = [&](const json::value& e) { return position(gone, e) != kNowhere; };
    doc.erase(std::remove_if(doc.begin(), doc.end(), is_gone), doc.end());
  }

  // Sorts `doc` in the order of `wanted`; other elements keep their order of `before`.
  void order(json::array& doc, const json::array& wanted, const json::array& before) const {
    Positions in_wanted = positions_in(wanted), in_before = positions_in(before);
    std::vector<std::pair<size_t, json::value*>> named, others;
    for (json::value& e : doc) {
      size_t at = position(in_wanted, e);
      if (at != kNowhere) {
        named.emplace_back(at, &e);
      } else {
        others.emplace_back(position(in_before, e), &e);
      }
    }
    auto by_place = [](const auto& a, const auto& b) { return a.first < b.first; };
    std::stable_sort(named.begin(), named.end(), by_place);
    std::stable_sort(others.begin(), others.end(), by_place);
    std::vector<size_t> places;  // of the named elements in `before`
    places.reserve(named.size());
    for (const auto& [at, e] : named) places.push_back(position(in_before, *e));
    json::array out(doc.storage());
    out.reserve(doc.size());
    size_t i = 0, j = 0;
    while (i < others.size() || j < named.size()) {
      bool other = j == named.size();
      if (!other && i < others.size()) {
        size_t place = places[j];
        other = place != kNowhere && others[i].first != kNowhere && others[i].first < place;
      }
      out.push_back(std::move(*(other ? others[i++] : named[j++]).second));
    }
    doc = std::move(out);
  }

 private:
  using Positions = std::map<std::string, size_t>;  // of the first element with each identity

  // Applies deletions and replacements of the patch, and moves the rest to `wanted`.
  Status specials(json::array& doc, const json::array& patch, json::array* wanted, bool* replace) {
    json::array deleted;
    for (const json::value& item : patch) {
      const json::object* object = item.if_object();
      if (object == nullptr || key_.empty()) {
        wanted->push_back(item);
        continue;
      }
      Result<std::string> directive = directive_of(*object);
      if (!directive) return std::move(directive).error();
      if (*directive == "merge") return bad(field_ + ": a list element cannot say $patch merge");
      if (*directive == "replace") *replace = true;
      if (*directive == "delete") {
        if (!object->contains(key_)) return lacks_key();
        deleted.push_back(item);
      }
      if (directive->empty()) wanted->push_back(item);
    }
    erase_all(doc, deleted);
    if (*replace) doc.clear();
    return {};
  }

  Status merge_item(json::array& doc, const json::value& item, Positions* positions,
                    std::map<size_t, size_t>* merges) {
    std::string identity = identity_of(item);
    if (identity.empty()) return lacks_key();
    auto [found, added] = positions->emplace(std::move(identity), doc.size());
    if (added) doc.push_back(key_.empty() ? item : json::value(json::object_kind));
    if (key_.empty()) return {};
    const json::object& object = item.get_object();
    bool nested = std::any_of(object.begin(), object.end(),
                              [](const auto& m) { return m.value().is_structured(); });
    if (nested && ++(*merges)[found->second] > kMaxMerges) {
      return bad(field_ + ": more than " + std::to_string(kMaxMerges) +
                 " list elements have the same " + key_);
    }
    return merge_object(info_.type, doc[found->second].get_object(), object);
  }

  Error lacks_key() const { return bad(field_ + ": a list element lacks its merge key " + key_); }

  // Returns "" if the element lacks its key.
  std::string identity_of(const json::value& element) const {
    const json::value* v = key_.empty() ? &element : codec::member(&element, key_);
    return v == nullptr ? "" : codec::canonical_text(*v);
  }

  Positions positions_in(const json::array& list) const {
    Positions out;
    for (size_t i = 0; i < list.size(); ++i) out.emplace(identity_of(list[i]), i);
    out.erase("");
    return out;
  }

  size_t position(const Positions& positions, const json::value& element) const {
    auto found = positions.find(identity_of(element));
    return found == positions.end() ? kNowhere : found->second;
  }

  std::string field_;
  const FieldInfo& info_;
  std::string key_;
};

bool merges(const FieldInfo& f) {
  return f.is_list && f.patch_merge && (f.kind != ValueKind::kTable || !f.patch_key.empty());
}

const json::array* list_in(const json::object& object, std::string_view key) {
  const json::value* v = object.if_contains(key);
  return v == nullptr ? nullptr : v->if_array();
}

Status retain_keys(json::object& doc, const json::object& patch) {
  const json::value* retain = patch.if_contains(kRetain);
  if (retain == nullptr) return {};
  const json::array* keys = retain->if_array();
  if (keys == nullptr) return bad("$retainKeys must be a list");
  codec::ValueSet names(*keys);
  auto kept = [&](std::string_view name) { return names.contains(json::value(name)); };
  for (const auto& [name, value] : patch) {
    if (!name.starts_with('$') && !value.is_null() && !kept(name)) {
      return bad("$retainKeys does not name " + std::string(name) + ", which the patch sets");
    }
  }
  std::vector<std::string> gone;
  for (const auto& [name, value] : doc) {
    if (!kept(name)) gone.emplace_back(name);
  }
  for (const std::string& name : gone) doc.erase(name);
  return {};
}

// $deleteFromPrimitiveList/<field>: [values]
Status delete_values(const TypeInfo* type, json::object& doc, std::string_view directive,
                     const json::value& values) {
  std::string_view name = directive.substr(kDelete.size());
  const FieldInfo* f = type == nullptr ? nullptr : type->find(name);
  if (f == nullptr || !f->is_list || !values.is_array())
    return bad("bad directive " + std::string(directive));
  json::value* list = doc.if_contains(name);
  if (list != nullptr && list->is_array())
    List(name, *f).erase_all(list->get_array(), values.get_array());
  return {};
}

Status merge_list(const FieldInfo& f, std::string_view name, json::object& doc,
                  const json::object& patch, const json::array& items) {
  json::value& at = doc[name];
  if (!at.is_array()) at = json::array(doc.storage());
  json::array before = at.get_array();
  List list(name, f);
  if (Status s = list.merge(at.get_array(), items); !s) return s;
  if (const json::array* order = list_in(patch, std::string(kOrder) + std::string(name))) {
    list.order(at.get_array(), *order, before);
  }
  return {};
}

// $setElementOrder/<field> without a change of the field itself.
Status order_only(const TypeInfo* type, json::object& doc, const json::object& patch,
                  std::string_view directive, const json::value& order) {
  std::string_view name = directive.substr(kOrder.size());
  const FieldInfo* f = type == nullptr ? nullptr : type->find(name);
  if (f == nullptr || !merges(*f) || !order.is_array())
    return bad("bad directive " + std::string(directive));
  json::value* list = doc.if_contains(name);
  if (list == nullptr || !list->is_array() || list_in(patch, name) != nullptr) return {};
  json::array before = list->get_array();
  List(name, *f).order(list->get_array(), order.get_array(), before);
  return {};
}

Status directive(const TypeInfo* type, json::object& doc, const json::object& patch,
                 std::string_view name, const json::value& value) {
  if (starts_with(name, kDelete)) return delete_values(type, doc, name, value);
  if (starts_with(name, kOrder)) return order_only(type, doc, patch, name, value);
  if (name == kDirective || name == kRetain) return {};
  return bad("unknown directive " + std::string(name));
}

Status merge_struct(const TypeInfo* type, json::value& at, const json::object& patch) {
  if (!at.is_object()) at = json::object(at.storage());
  return merge_object(type, at.get_object(), patch);
}

Status merge_field(const TypeInfo* type, json::object& doc, const json::object& patch,
                   std::string_view name, const json::value& value) {
  if (value.is_null()) {
    doc.erase(name);
    return {};
  }
  const FieldInfo* f = type == nullptr ? nullptr : type->find(name);
  const json::array* items = value.if_array();
  if (f != nullptr && items != nullptr && merges(*f))
    return merge_list(*f, name, doc, patch, *items);
  const json::object* object = value.if_object();
  bool opaque = f == nullptr ? type != nullptr : f->is_list || f->kind == ValueKind::kRawJson;
  if (object == nullptr || opaque) {
    doc[name] = value;
    return {};
  }
  // The keys of a map are data, so below a map of scalars there is no type.
  const TypeInfo* below = f == nullptr || f->is_map ? nullptr : f->type;
  return merge_struct(below, doc[name], *object);
}

Status merge_object(const TypeInfo* type, json::object& doc, const json::object& patch) {
  Result<std::string> how = directive_of(patch);
  if (!how) return std::move(how).error();
  if (*how == "delete" || *how == "replace") doc.clear();
  if (*how == "delete") return {};
  if (Status s = retain_keys(doc, patch); !s) return s;
  for (const auto& [name, value] : patch) {
    if (name.starts_with('$')) {
      if (Status s = directive(type, doc, patch, name, value); !s) return s;
    }
  }
  for (const auto& [name, value] : patch) {
    if (name.starts_with('$')) continue;
    if (Status s = merge_field(type, doc, patch, name, value); !s) return s;
  }
  return {};
}

}  // namespace

Status strategic_merge(const TypeInfo& type, json::value& doc, const json::value& patch) {
  const json::object* changes = patch.if_object();
  if (changes == nullptr) return bad("an object is expected");
  json::value work = doc;
  if (Status s = merge_struct(&type, work, *changes); !s) return s;
  doc = std::move(work);
  return {};
}

}  // namespace kubus::patch
