// Access to optional fields of JSON values.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/object.h"

namespace kubus::controllers {

// Decodes one table of an object, such as "spec"; empty if the object has none.
boost::json::object part_of(const Object& object, std::string_view field);
// nullopt: the field is absent or no whole number.
std::optional<int64_t> int_in(const boost::json::object& o, std::string_view key);
// A number, or a percentage of `total`, rounded up if `up`. `otherwise`: the text if it's absent.
int64_t share_in(const boost::json::object& o, std::string_view key, int64_t total, bool up,
                 std::string_view otherwise);
// Returns the names of members of `now`, numbers and texts, that differ in `old`. Absent ones read
// as 0 and "".
std::vector<std::string> changed_members(const boost::json::object& old,
                                         const boost::json::object& now);
// Returns a merge patch that replaces a map; empty: they are equal.
boost::json::object map_patch(const boost::json::object& before, const boost::json::object& after);
// RFC 3339.
std::string time_text(int64_t unix_seconds);
std::optional<int64_t> parse_time_text(std::string_view text);

}  // namespace kubus::controllers
