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
  if (a.get_object().size() != b.get_object().size()) return false;
  // Most objects that are compared have their members in the same order.
  return std::ranges::equal(a.get_object(), b.get_object(), [&](const auto& x, const auto& y) {
    if (x.key() == y.key()) return same_json(x.value(), y.value());
    const boost::json::value* other = b.get_object().if_contains(x.key());
    return other != nullptr && same_json(x.value(), *other);
  });
}

}  // namespace kubus
