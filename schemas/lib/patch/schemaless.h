// The types by which fields of custom objects are owned where no schema says more: objects divide
// into their members, and lists are one value.
#pragma once

#include "schemas/lib/schema/registry.h"

namespace kubus::patch {

// A field set has up to 128 levels. A type may use this many before any_field(), which has the
// others; deeper objects are one value.
inline constexpr int kMaxTypedDepth = 60;

const schema::FieldInfo& any_field();
const schema::FieldInfo& metadata_field();
// Returns `type`; for the generic type of custom kinds, metadata and any other fields.
const schema::TypeInfo& owned_as(const schema::TypeInfo& type);

// Returns the field that describes a member of an object, or null.
inline const schema::FieldInfo* member_of(const schema::TypeInfo& type, std::string_view name) {
  const schema::FieldInfo* listed = type.find(name);
  return listed != nullptr ? listed : type.others;
}
// Whether the field is a part of a custom object, outside its metadata.
inline bool is_custom(const schema::FieldInfo& field) {
  return field.type != nullptr && field.type->others != nullptr;
}

// Returns the step of an element of a set ("v:…").
std::string set_step(const boost::json::value& element);

}  // namespace kubus::patch
