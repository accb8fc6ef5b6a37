// managedFields of objects, and who owns what after an update.
#include "schemas/lib/patch/ownership.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <tuple>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/patch/managers.h"

namespace kubus::patch {
namespace {

Error bad_entry(size_t index, std::string_view field, std::string_view what) {
  std::string path = "metadata.managedFields[" + std::to_string(index) + "]." + std::string(field);
  return Error(Code::kInvalid, path + ": " + std::string(what),
               {{"FieldValueInvalid", std::string(what), path}});
}

Status read_manager(const json::value& entry, size_t index, Manager& m) {
  const json::object* object = entry.if_object();
  if (object == nullptr) return bad_entry(index, "manager", "an object is expected");
  m.name = text_in(*object, "manager");
  m.api_version = text_in(*object, "apiVersion");
  m.subresource = text_in(*object, "subresource");
  std::string_view operation = text_in(*object, "operation");
  if (operation != "Apply" && operation != "Update") {
    return bad_entry(index, "operation", "must be Apply or Update");
  }
  m.apply = operation == "Apply";
  std::string_view type = text_in(*object, "fieldsType");
  if (!type.empty() && type != "FieldsV1")
    return bad_entry(index, "fieldsType", "must be FieldsV1");
  if (std::string_view time = text_in(*object, "time"); !time.empty()) {
    std::optional<int64_t> seconds = codec::parse_time(time);
    if (!seconds) return bad_entry(index, "time", "must be an RFC 3339 time");
    m.time = *seconds;
  }
  const json::value* fields = object->if_contains("fieldsV1");
  if (fields == nullptr || fields->is_null()) return {};
  if (auto compact = FieldSet::compact_in(*fields)) {
    m.fields = OwnedFields::stored(*compact);
  } else {
    Result<FieldSet> set = FieldSet::from_fields_v1(*fields);
    if (!set) return bad_entry(index, "fieldsV1", set.error().message);
    m.fields = *std::move(set);
  }
  return {};
}

json::object write_manager(const Manager& m, FieldsForm form, const json::storage_ptr& sp) {
  constexpr size_t kMembers = 7;
  json::object out(kMembers, sp);
  codec::TimeBuffer time;
  out.emplace("manager", m.name);
  out.emplace("operation", m.apply ? "Apply" : "Update");
  out.emplace("apiVersion", m.api_version);
  if (m.time != 0) out.emplace("time", codec::write_time(m.time, &time));
  out.emplace("fieldsType", "FieldsV1");
  out.emplace("fieldsV1", m.fields.to_value(form, sp));
  if (!m.subresource.empty()) out.emplace("subresource", m.subresource);
  return out;
}

}  // namespace

bool same_manager(const Manager& a, const Manager& b) {
  return a.apply == b.apply && a.name == b.name && a.subresource == b.subresource &&
         (a.apply || a.api_version == b.api_version);
}

void drop_foreign_parts(const schema::KindInfo& kind, std::string_view subresource,
                        FieldSet* fields) {
  if (subresource == "status") {
    fields->steps.erase("f:spec");
  } else if (kind.has_status) {
    fields->steps.erase("f:status");
  }
}

// By halves: adding one manager after another would copy the growing set for each.
FieldSet fields_of(std::span<const Manager> managers,
                   const std::function<bool(const Manager&)>& counts) {
  if (managers.empty()) return {};
  if (managers.size() == 1) return counts(managers[0]) ? managers[0].fields.set() : FieldSet();
  size_t half = managers.size() / 2;
  return fields_of(managers.first(half), counts).united(fields_of(managers.subspan(half), counts));
}

void tidy_managers(std::vector<Manager>* managers) {
  std::erase_if(*managers, [](const Manager& m) { return m.fields.empty(); });
  auto earlier = [](const Manager& a, const Manager& b) {
    return std::tie(b.apply, a.time, a.name, a.api_version, a.subresource) <
           std::tie(a.apply, b.time, b.name, b.api_version, b.subresource);
  };
  if (!std::ranges::is_sorted(*managers, earlier))
    std::stable_sort(managers->begin(), managers->end(), earlier);
}

Result<std::vector<Manager>> managers_of(const json::value& object) {
  std::vector<Manager> out;
  const json::array& entries = array_in(value_in(object, "metadata"), "managedFields");
  out.reserve(entries.size() + 1);  // a write often adds one
  for (size_t i = 0; i < entries.size(); ++i) {
    if (Status read = read_manager(entries[i], i, out.emplace_back()); !read) return read.error();
  }
  return out;
}

void set_managers(json::value& object, const std::vector<Manager>& managers, FieldsForm form) {
  if (!object.is_object()) return;
  json::value& meta = object.get_object()["metadata"];
  if (!meta.is_object()) meta.emplace_object();
  if (managers.empty()) {
    meta.get_object().erase("managedFields");
    return;
  }
  json::array list(meta.storage());
  list.reserve(managers.size());
  for (const Manager& m : managers) list.push_back(write_manager(m, form, meta.storage()));
  meta.get_object()["managedFields"] = std::move(list);
}

void note_update(const schema::KindInfo& kind, Difference made, const Manager& who,
                 std::vector<Manager>* managers) {
  auto& [changed, removed] = made;
  if (managers->empty()) removed = {};
  drop_foreign_parts(kind, who.subresource, &changed);
  if (changed.empty() && removed.empty()) return;
  Manager* self = nullptr;
  for (Manager& m : *managers) {
    m.fields.take_away(removed);
    if (same_manager(m, who)) {
      self = &m;
    } else {
      m.fields.take_away(changed);
    }
  }
  if (!changed.empty()) {
    if (self == nullptr) {
      managers->push_back(who);
      self = &managers->back();
    }
    self->fields.add(changed);
    self->time = who.time;
  }
  tidy_managers(managers);
}

}  // namespace kubus::patch
