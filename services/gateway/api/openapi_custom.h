// The schema of a custom kind as OpenAPI documents publish it. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "schemas/lib/schema/registry.h"

namespace kubus::gateway {

// Clients look for ObjectMeta under this name.
inline constexpr std::string_view kObjectMetaName =
    "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

// Returns "com.example.v1.Widget" for the kind Widget of example.com/v1.
std::string custom_schema_name(const schema::KindInfo& kind, std::string_view name);

// Returns the properties apiVersion and kind.
boost::json::object type_meta_properties();

// `version` is an element of a definition's spec.versions. `for_v2` leaves out what OpenAPI v2
// can't express, so that clients accept all that the server accepts.
boost::json::object published_schema(const boost::json::value& version, bool for_v2);

}  // namespace kubus::gateway
