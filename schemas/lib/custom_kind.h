// Turns the objects of the kind CustomKind into entries of a registry.
#pragma once

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus {

// The kind CustomKind.
const schema::KindInfo& custom_kinds();

// Returns the versions that a CustomKind describes. kInvalid: it lacks names, a number that a
// custom kind can have, or exactly one storage version.
Result<std::vector<schema::KindInfo>> versions_of(const Object& custom_kind);

// Makes the registry show what the CustomKind says: the kind is added, replaced or retired. Does
// nothing if it shows that revision already.
Status learn_kind(schema::Registry& registry, const Object& custom_kind);

// Returns the storage version of the kind that an owner reference names; null if it is unknown. A
// custom kind is found by any version, also by one that it has dropped, and after it was removed.
const schema::KindInfo* kind_of_owner(const schema::Registry& kinds, std::string_view api_version,
                                      std::string_view kind);

}  // namespace kubus
