// Compares JSON values that can be large and deep. Boost 1.81's == copies each member of an object
// at each level, into the value's own memory.
#pragma once

#include <algorithm>
#include <boost/json/value.hpp>

namespace kubus {

// Returns a == b, in linear time and without allocating.
inline bool same_json(const boost::json::value& a, const boost::json::value& b) {
  if (a.is_array() && b.is_array())
    return std::ranges::equal(a.get_array(), b.get_array(), same_json);
  if (!a.is_object() || !b.is_object()) return a == b;
  return a.get_object().size() == b.get_object().size() &&
         std::ranges::all_of(a.get_object(), [&](const boost::json::key_value_pair& member) {
           const boost::json::value* other = b.get_object().if_contains(member.key());
           return other != nullptr && same_json(member.value(), *other);
         });
}

}  // namespace kubus
