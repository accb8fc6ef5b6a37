// Compares tables of verified FlatBuffers without decoding them. They are equal if to_value shows
// them alike, except that raw JSON and sets of fields are compared by their bytes. A null table has
// no fields. Not for the bodies of custom objects.
#pragma once

#include "schemas/lib/schema/registry.h"

namespace kubus::codec {

// `a` and `b`: generated tables of the type, or flatbuffers::Table.
bool equal_tables(const schema::TypeInfo& type, const void* a, const void* b);
// Compares one field of two such tables.
bool equal_fields(const schema::FieldInfo& field, const void* a, const void* b);

}  // namespace kubus::codec
