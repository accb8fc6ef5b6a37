// The short names by which people know fields. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kubus::inquiry {

// Returns the path of a template's field in its Pods; "" for other fields.
std::string_view path_in_pod(std::string_view path);
// Returns the last name of a path: "memory", "app.conf"; "PORT" for "env[name=PORT].value".
std::string_view last_name_of(std::string_view path);
// Returns "image", "env PORT", "replicas", or the key of a ConfigMap.
std::string field_name(std::string_view path);

}  // namespace kubus::inquiry
