// Shared by the files about ownership; private to this folder.
#pragma once

#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "schemas/lib/patch/ownership.h"

namespace kubus::patch {

// Whether two entries belong to the same manager. Applies of all API versions count as one.
bool same_manager(const Manager& a, const Manager& b);
// Removes fields that a write of this subresource can't change: status for the main resource, spec
// for status.
void drop_foreign_parts(const schema::KindInfo& kind, std::string_view subresource,
                        FieldSet* fields);
// Returns the union of the fields of the managers for which `counts` is true.
FieldSet fields_of(std::span<const Manager> managers,
                   const std::function<bool(const Manager&)>& counts);
// Drops managers without fields and sorts the others: applies first, then by time and name.
void tidy_managers(std::vector<Manager>* managers);

// Returns the part of `value` that `fields` names. Elements of lists keep their keys.
json::value part_of(const schema::TypeInfo& type, const json::value& value, const FieldSet& fields);
// Removes the fields, and structs, lists and maps that become empty.
void remove_fields(const schema::TypeInfo& type, const FieldSet& fields, json::value* value);
// Returns `live` with `applied` merged into it. Both must be objects.
json::value merge_applied(const schema::TypeInfo& type, const json::value& live,
                          const json::value& applied);

}  // namespace kubus::patch
