// Manifests that `kubus get -o yaml` printed, also with --at. They have the uid and the revision of
// the version that was read, which the store takes as preconditions.
#pragma once

#include <boost/json/value.hpp>

#include "services/common/inquiry/source.h"

namespace kubus::inquiry {

// Removes from an exported manifest what would keep it from being applied; leaves other manifests
// alone. Returns true if it is an unedited earlier version of an existing object: the user wants
// that version back, whoever changed the fields since. kConflict: it was edited, and the object has
// changed since the export.
Result<bool> prepare_export(Source& source, const ObjectKey& key, boost::json::value* manifest);

}  // namespace kubus::inquiry
