// Reads parts of JSON values by JSON pointer.
#pragma once

#include <boost/json.hpp>
#include <span>
#include <string>
#include <string_view>

namespace kubus::proxy {

// nullptr: there is no such part.
inline const boost::json::value* part_at(const boost::json::value& value,
                                         std::string_view pointer) {
  boost::system::error_code code;
  return value.find_pointer(pointer, code);
}

// A string or an integer as text; otherwise "".
inline std::string word_at(const boost::json::value& value, std::string_view pointer) {
  const boost::json::value* part = part_at(value, pointer);
  if (part && part->is_int64()) return std::to_string(part->get_int64());
  return part && part->is_string() ? std::string(part->get_string()) : "";
}

// The elements of an array; otherwise none.
inline std::span<const boost::json::value> items_at(const boost::json::value& value,
                                                    std::string_view pointer) {
  const boost::json::value* part = part_at(value, pointer);
  if (!part || !part->is_array()) return {};
  return {part->get_array().data(), part->get_array().size()};
}

}  // namespace kubus::proxy
