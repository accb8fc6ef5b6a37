// Equality and order of values. Internal to this library.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "schemas/lib/cel/meter.h"
#include "schemas/lib/cel/value.h"

namespace kubus::cel {

inline bool is_number(const Value& v) {
  return v.is(Kind::kInt) || v.is(Kind::kUint) || v.is(Kind::kDouble);
}
inline bool is_text(const Value& v) {
  return v.is(Kind::kString) || v.is(Kind::kBytes);
}
inline bool has_fields(const Value& v) {
  return v.is(Kind::kMap) || v.is(Kind::kObject);
}

// Returns -1, 0 or 1, or nothing if the values have no order. Numbers of all types have one.
std::optional<int> compare(const Value& a, const Value& b);
bool equal(const Value& a, const Value& b, Meter& meter);

// Returns what identifies an element in a list whose type is a set or a map.
std::string identity_in(const Type& list, const Value& element, Meter& meter);

// The order of a map's keys.
struct KeyLess {
  bool operator()(const Value& a, const Value& b) const;
};

class MapBuilder {
 public:
  // With `lenient`, the last value of a repeated key counts, and keys can be doubles.
  explicit MapBuilder(bool lenient = false) : lenient_(lenient) {}

  // Returns an error for a repeated key or one of an unsupported type, and null otherwise.
  Value insert(Value key, Value value, Meter& meter);
  // Returns a map, or with a name an object.
  Value finish(std::string type_name = "") {
    return Value::of_object(std::move(type_name), std::move(entries_));
  }

 private:
  Value::Entries entries_;
  std::map<Value, size_t, KeyLess> positions_;
  bool lenient_;
};

}  // namespace kubus::cel
