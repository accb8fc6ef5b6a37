// Lets code with the generated accessors read objects of the Gateway API that a definition governs.
#pragma once

#include "schemas/lib/object.h"

namespace kubus {

// Returns an object that was written under a definition as one of the built-in kind, with the same
// metadata and all typed fields that this release knows. Returns other objects unchanged, at no
// cost. The result of an older definition (schema/late_kinds.h) can lack any field, even `spec`,
// and is empty if the metadata is malformed.
Object builtin_view(const Object& object);

// A request names no number, so its two sides may have different tables for a late kind of the
// Gateway API. Returns a kind with the table that the unverified bytes have: `kind`, if it fits.
const schema::KindInfo& kind_for_bytes(const schema::KindInfo& kind, ByteView bytes);

}  // namespace kubus
