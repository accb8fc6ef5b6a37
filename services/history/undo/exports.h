// Manifests that `kubus get -o yaml` printed, also with --at. They have the uid and the revision of
// the version that was read, which the store takes as preconditions.
#pragma once

#include <boost/json/value.hpp>
#include <string>

#include "services/history/inquiry/source.h"

namespace kubus::undo {

// Removes from an exported manifest what would keep it from being applied; leaves other manifests
// alone. Returns true if it is an unedited earlier version of an existing object: the user wants
// that version back, whoever changed the fields since. kConflict: it was edited, and the object has
// changed since the export; or it is a claim of another cluster, and its volume is taken. Sets
// `warning` if a claim doesn't get its data now.
Result<bool> prepare_export(inquiry::Source& source, const ObjectKey& key,
                            boost::json::value* manifest, std::string* warning);

}  // namespace kubus::undo
