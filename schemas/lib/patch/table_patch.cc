#include "schemas/lib/patch/table_patch.h"

#include <flatbuffers/flatbuffers.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/limits.h"

namespace kubus::patch {

namespace json = boost::json;

namespace {

// A definition can take over a kind whose table has a body, and then zero differs from absent.
bool takes_tables(const schema::KindInfo& kind) {
  return !kind.custom && !kind.confidential && kind.layout().body == 0;
}

// Whether a merge patch changes the field member by member.
bool is_merged_by_member(const schema::FieldInfo& field) {
  return field.is_map || (field.kind == schema::ValueKind::kTable && !field.is_list);
}

// Null for a map, which can have any key.
const schema::TypeInfo* type_of_members(const schema::FieldInfo& field) {
  return field.is_map ? nullptr : field.type;
}

const schema::FieldInfo* patchable_field(const schema::TypeInfo& type, std::string_view name) {
  return name == "managedFields" ? nullptr : type.find(name);
}

// Adds the paths of a table or, without `type`, of a map. Removes the nulls.
bool collect_patch_paths(const schema::TypeInfo* type, const std::string& prefix,
                         json::object& merge, std::vector<std::string>* paths) {
  if (merge.empty()) return false;  // it creates an object, which no path can say
  for (auto* member = merge.begin(); member != merge.end();) {
    const schema::FieldInfo* field = type ? patchable_field(*type, member->key()) : nullptr;
    std::string path = prefix + std::string(member->key());
    if ((type && !field) || path.size() > kMaxTablePathBytes) return false;
    if (json::object* inner = member->value().if_object()) {
      if (!field || !is_merged_by_member(*field) ||
          !collect_patch_paths(type_of_members(*field), path + '.', *inner, paths))
        return false;
    } else {
      paths->push_back(std::move(path));
    }
    member = member->value().is_null() ? merge.erase(member) : member + 1;
  }
  return true;
}

// Returns the start of `path` up to the first name that the schema lacks, if there is one.
std::optional<std::string_view> unknown_start(const schema::TypeInfo* type, std::string_view path) {
  for (size_t at = 0; type != nullptr && at < path.size();) {
    const size_t end = std::min(path.find('.', at), path.size());
    const schema::FieldInfo* field = type->find(path.substr(at, end - at));
    if (field == nullptr) return path.substr(0, end);
    type = is_merged_by_member(*field) ? type_of_members(*field) : nullptr;
    at = end + 1;
  }
  return std::nullopt;
}

// Whether `path` names an entire table or map that `values` has. A decoded object can't tell,
// because it shows some absent tables.
bool has_members_at(const schema::TypeInfo& type, const flatbuffers::Table& values,
                    std::string_view path) {
  const size_t dot = path.find('.');
  const schema::FieldInfo* field = type.find(path.substr(0, dot));
  if (!field || !is_merged_by_member(*field) || !values.CheckField(field->voffset)) return false;
  if (dot == path.npos) return true;
  return !field->is_map &&
         has_members_at(*field->type, *values.GetPointer<const flatbuffers::Table*>(field->voffset),
                        path.substr(dot + 1));
}

// Moves the value at `path` from `values` to `merge`. Returns false if there is no such field.
bool move_patch_value(const schema::TypeInfo* type, std::string_view path, json::object& values,
                      json::object& merge) {
  const size_t dot = type ? path.find('.') : path.npos;
  const std::string_view name = path.substr(0, dot);
  const schema::FieldInfo* field = type ? patchable_field(*type, name) : nullptr;
  if (type && !field) return false;
  const bool has_members = field && is_merged_by_member(*field);
  if (dot != path.npos) {
    const json::value* whole = merge.if_contains(name);
    if (whole && whole->is_null()) return false;  // an earlier path has removed it
    return has_members && move_patch_value(type_of_members(*field), path.substr(dot + 1),
                                           make_object(values, name), make_object(merge, name));
  }
  // The path of a whole table or map can only remove it.
  json::value* value = has_members ? nullptr : values.if_contains(name);
  json::value& change = merge[name];
  if (value) change = std::move(*value);
  return !change.is_object();
}

// Whether a merge adds and removes no member. Otherwise it could change their order, leave an empty
// map, or create a table without the fields that are always shown.
bool only_replaces(const json::value* before, const json::value& change) {
  if (!change.is_object()) return change.is_null() == (before == nullptr);
  return before != nullptr && before->is_object() &&
         std::ranges::all_of(change.get_object(), [&](const auto& member) {
           return only_replaces(before->get_object().if_contains(member.key()), member.value());
         });
}

}  // namespace

std::optional<TablePatch> as_table(const schema::KindInfo& kind, json::value merge) {
  TablePatch out;
  if (!takes_tables(kind) || !merge.is_object() ||
      !collect_patch_paths(kind.type, "", merge.get_object(), &out.paths) ||
      out.paths.size() > kMaxTablePaths)
    return std::nullopt;
  std::vector<codec::Problem> problems;
  Result<Buffer> values = codec::from_value(kind, merge, &problems);
  if (!values || !problems.empty()) return std::nullopt;
  out.values = *std::move(values);
  std::ranges::sort(out.paths);
  return out;
}

Result<json::value> as_merge(const schema::KindInfo& kind, const TablePatch& patch,
                             std::vector<codec::Problem>* problems,
                             const json::storage_ptr& memory) {
  if (!takes_tables(kind))
    return Error(Code::kBadRequest, "a patch of " + kind.qualified_resource() + " must be JSON");
  if (!codec::verify(kind, patch.values))
    return Error(Code::kBadRequest, "the patch's object is not a well-formed " + kind.kind);
  if (std::ranges::adjacent_find(patch.paths, std::greater_equal()) != patch.paths.end())
    return Error(Code::kBadRequest, "the patch's paths must ascend");
  json::value values = codec::to_value(kind, patch.values, memory);
  json::value merge(json::object_kind, memory);
  const auto& table = *flatbuffers::GetRoot<flatbuffers::Table>(patch.values.data());
  for (const std::string& path : patch.paths) {
    if (has_members_at(*kind.type, table, path)) {
      return Error(Code::kBadRequest, "the path " + path +
                                          " removes all that it has; to set the object's values "
                                          "there, give a path for each field or key");
    }
    const bool is_text = valid_utf8(path);
    if (is_text && move_patch_value(kind.type, path, values.get_object(), merge.get_object()))
      continue;
    const auto unknown = is_text ? unknown_start(kind.type, path) : std::nullopt;
    if (!unknown)
      return Error(Code::kBadRequest, "a table can't patch the field " + printable(path));
    if (problems == nullptr || problems->size() >= codec::kMaxProblems) continue;
    if (problems->empty() || problems->back().field != *unknown)
      problems->push_back(codec::unknown_field(std::string(*unknown), ""));
  }
  return merge;
}

bool keeps_canonical(const schema::TypeInfo& type, const json::object& object,
                     const json::object& merge) {
  return std::ranges::all_of(merge, [&](const auto& part) {
    const json::value* before = object.if_contains(part.key());
    const schema::FieldInfo& field = *type.find(part.key());
    if (field.name != "status" || !before || !before->is_object() || !part.value().is_object())
      return only_replaces(before, part.value());
    // A status often gains and loses fields, and no message shows their order.
    return std::ranges::all_of(part.value().get_object(), [&](const auto& change) {
      if (change.value().is_null()) return !field.type->find(change.key())->always;
      return !change.value().is_object() ||
             only_replaces(before->get_object().if_contains(change.key()), change.value());
    });
  });
}

}  // namespace kubus::patch
