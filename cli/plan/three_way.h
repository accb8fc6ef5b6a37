// The patch with which Helm updates an object without server-side apply. Pure.
#pragma once

#include <boost/json/object.hpp>

#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

// Returns the strategic merge patch that gives `live` the fields of `wanted`, and removes the
// fields that only `former` has. Other fields of `live` stay. Without a type, it is a JSON merge
// patch. It is empty if nothing differs.
boost::json::object three_way_patch(const schema::TypeInfo* type, const boost::json::object& former,
                                    const boost::json::object& wanted,
                                    const boost::json::object& live);

}  // namespace kubus::cli
