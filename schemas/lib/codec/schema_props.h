// The protobuf form of an OpenAPI schema in a CustomResourceDefinition. Internal to this folder.
#pragma once

#include <boost/json/value.hpp>

#include "schemas/lib/schema/registry.h"

namespace kubus::codec {

// Describes the message JSONSchemaProps, for decoding alone.
const schema::TypeInfo& schema_props_type();
// Gives a decoded message its JSON form: keywords that take one of two types lose their wrapper.
void unwrap_schema_props(boost::json::value& props);

}  // namespace kubus::codec
