// The body of a custom object: its fields besides apiVersion, kind and metadata, as a FlexBuffer
// that can be read without a schema. For code in schemas/lib.
//
// It uses the FlexBuffer types that JSON has: null, bool, int, uint, float, string, untyped vector
// and map. The root is a map.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include <boost/json/value.hpp>
#include <optional>
#include <string_view>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/json_appender.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::codec {

// Returns the body of an object. Equal objects give equal bytes: keys are sorted, and 1.0 is 1.
// kBadRequest names the path of a key that contains NUL, of a number that isn't finite, or of
// nesting that is too deep. The result is valid until this thread's next call.
Result<ByteView> encode_body(const boost::json::object& object);

// Checks bounds, types, depth, UTF-8, the order of keys, and that reading is linear in the size.
bool verify_body(ByteView body);

// A value in a verified body.
class BodyValue {
 public:
  // The body of a verified table; nullopt if it has none.
  static std::optional<BodyValue> of(const schema::TypeInfo& layout,
                                     const flatbuffers::Table& table);

  // Follows keys that are joined by dots. nullopt: there is no such value.
  std::optional<BodyValue> at(std::string_view path) const;
  bool is_object() const;
  // A string, boolean or integer as selectors compare it; nullopt for other values.
  std::optional<std::string> text() const;

  boost::json::value to_value(const boost::json::storage_ptr& sp) const;
  void to_json(JsonAppender* out) const;
  // Of an object: its members alone. `first`: no comma comes before them.
  void add_members(boost::json::object* out) const;
  void append_members(JsonAppender* out, bool first) const;

 private:
  friend class BodyChecker;
  BodyValue(const uint8_t* slot, uint8_t slot_width, uint8_t packed_type)
      : slot_(slot), slot_width_(slot_width), packed_(packed_type) {}
  static BodyValue root(ByteView body);

  uint8_t type() const { return packed_ >> 2; }
  uint8_t width() const { return static_cast<uint8_t>(1 << (packed_ & 3)); }
  int64_t integer() const;
  double real() const;
  // Of a string, vector or map.
  const uint8_t* content() const;
  size_t size() const;
  std::string_view string() const;
  BodyValue element(size_t i) const;
  std::string_view key(size_t i) const;

  const uint8_t* slot_;  // the value itself, or the distance back to its content
  uint8_t slot_width_, packed_;
};

}  // namespace kubus::codec
