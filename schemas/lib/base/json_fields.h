// Fields of JSON objects. A field that is absent or has another type reads as the empty value.
// References and views live as long as the object.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>

namespace kubus {

// What fields are read from: an object, or a value that may be one. nullptr has no fields.
class JsonFields {
 public:
  JsonFields(const boost::json::object& object) : object_(&object) {}
  JsonFields(const boost::json::value& value) : object_(value.if_object()) {}
  JsonFields(const boost::json::value* value) : object_(value ? value->if_object() : nullptr) {}
  const boost::json::value* find(std::string_view key) const {
    return object_ ? object_->if_contains(key) : nullptr;
  }

 private:
  const boost::json::object* object_;
};

inline const boost::json::value& value_in(JsonFields from, std::string_view key) {
  static const boost::json::value kNull;
  const boost::json::value* v = from.find(key);
  return v ? *v : kNull;
}
inline const boost::json::object& object_in(JsonFields from, std::string_view key) {
  static const boost::json::object kNone;
  const boost::json::value* v = from.find(key);
  return v && v->is_object() ? v->get_object() : kNone;
}
inline const boost::json::array& array_in(JsonFields from, std::string_view key) {
  static const boost::json::array kNone;
  const boost::json::value* v = from.find(key);
  return v && v->is_array() ? v->get_array() : kNone;
}
inline std::string_view text_in(JsonFields from, std::string_view key) {
  const boost::json::value* v = from.find(key);
  return v && v->is_string() ? std::string_view(v->get_string()) : std::string_view("");
}
inline std::string string_in(JsonFields from, std::string_view key) {
  return std::string(text_in(from, key));
}
// Integers only.
inline int64_t number_in(JsonFields from, std::string_view key, int64_t otherwise = 0) {
  const boost::json::value* v = from.find(key);
  if (v && v->is_int64()) return v->get_int64();
  return v && v->is_uint64() ? static_cast<int64_t>(v->get_uint64()) : otherwise;
}
inline bool flag_in(JsonFields from, std::string_view key, bool otherwise = false) {
  const boost::json::value* v = from.find(key);
  return v && v->is_bool() ? v->get_bool() : otherwise;
}

// Returns the object or array at the key; creates it in place of anything else.
inline boost::json::object& make_object(boost::json::object& o, std::string_view key) {
  boost::json::value& v = o[key];
  return v.is_object() ? v.get_object() : v.emplace_object();
}
inline boost::json::array& make_array(boost::json::object& o, std::string_view key) {
  boost::json::value& v = o[key];
  return v.is_array() ? v.get_array() : v.emplace_array();
}

}  // namespace kubus
