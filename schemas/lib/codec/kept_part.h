// Changes an object of a built-in kind while one part of it, such as its spec, stays encoded.
#pragma once

#include "schemas/lib/codec/codec.h"

namespace kubus::codec {

struct KeptPart {
  ByteView object;                 // verified
  const schema::FieldInfo* field;  // a table at the object's top level
};

// As to_value() with opaque field sets. The part has its scalars and texts, but no tables, lists or
// maps.
json::value to_value_around(const schema::KindInfo& kind, const KeptPart& kept,
                            json::storage_ptr sp);
// As from_value() for the program's own value. It copies the part, whatever `value` has there.
Result<Buffer> from_value_around(const schema::KindInfo& kind, const KeptPart& kept,
                                 const json::value& value);

}  // namespace kubus::codec
