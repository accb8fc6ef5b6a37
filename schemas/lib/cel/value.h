// The values of CEL. They are immutable and cheap to copy. A value may refer to the JSON and the
// type that it was read from, and to the program that returned it: these must outlive it.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/cel/type.h"

namespace kubus::cel {

class Value;

// A value of a library's type, or an object whose fields are computed on demand.
class Opaque {
 public:
  virtual ~Opaque() = default;
  virtual std::string_view type_name() const = 0;
  // Compares with a value of the same type.
  virtual bool equals(const Opaque& other) const { return this == &other; }
  virtual std::optional<Value> field(std::string_view name) const;
  // Returns the size that costs depend on.
  virtual size_t size() const { return 1; }
  // Returns how much text its functions may have to read.
  virtual size_t bytes() const { return 0; }
};

// Why an evaluation has no result. `||`, `&&` and macros can absorb only kError.
enum class Failure : uint8_t {
  kError,        // of the expression: "no such key: x", "division by zero"
  kCostLimit,    // Budget::per_call, or Budget::memory
  kOutOfBudget,  // Budget::remaining
  kInterrupted,  // Budget::work
};

class Value {
 public:
  using Entries = std::vector<std::pair<Value, Value>>;

  Value() = default;  // null
  static Value of_bool(bool value) { return {Kind::kBool, value}; }
  static Value of_int(int64_t value) { return {Kind::kInt, value}; }
  static Value of_uint(uint64_t value) { return {Kind::kUint, static_cast<int64_t>(value)}; }
  static Value of_double(double value);
  static Value of_duration(int64_t nanoseconds) { return {Kind::kDuration, nanoseconds}; }
  static Value of_timestamp(int64_t seconds, int32_t nanoseconds);
  static Value of_string(std::string text);
  static Value of_bytes(std::string bytes);
  static Value of_type(std::string name);
  static Value of_list(std::vector<Value> elements, const Type* type = nullptr);
  // The keys must be distinct. Containers that would be nested too deeply become errors.
  static Value of_map(Entries entries);
  static Value of_object(std::string type_name, Entries fields);
  static Value of_optional(Value value);
  static Value none() { return {Kind::kOptional, 0}; }
  static Value of_opaque(std::shared_ptr<const Opaque> value);
  static Value error(std::string message, Failure failure = Failure::kError);
  // Refers to `json` without copying it, in constant time. Without a type, or with dyn, objects
  // are maps. JSON that doesn't fit the type becomes an error when it is read.
  static Value of_json(const boost::json::value& json, const Type* type = nullptr);

  Kind kind() const { return kind_; }
  bool is(Kind kind) const { return kind_ == kind; }
  bool is_error() const { return kind_ == Kind::kError; }
  bool is_true() const { return kind_ == Kind::kBool && number_ != 0; }
  Failure failure() const { return static_cast<Failure>(small_); }  // of an error

  int64_t as_int() const { return number_; }  // also a duration's nanoseconds, a time's seconds
  uint64_t as_uint() const { return static_cast<uint64_t>(number_); }
  double as_double() const;
  int32_t nanoseconds() const { return small_; }  // of a timestamp
  // Returns a string, bytes, the name of a type or the message of an error.
  std::string_view text() const {
    return {static_cast<const char*>(data_), static_cast<size_t>(number_)};
  }
  // Returns a part of text() as a string that shares its memory.
  Value substring(std::string_view part) const;
  // Returns the content of an optional, or null if it has none.
  const Value* content() const { return static_cast<const Value*>(data_); }
  const Opaque& opaque() const { return *static_cast<const Opaque*>(data_); }

  // Lists, maps and objects. The keys of an object are the JSON names of its fields.
  size_t size() const;
  Value at(size_t index) const;
  Value key_at(size_t index) const;
  std::optional<Value> find(const Value& key) const;
  // Returns a field of an object or an entry of a map, as `value.name` does.
  std::optional<Value> field(std::string_view name) const;
  // Returns the type that a list, map or object was read with, or null.
  const Type* declared_type() const { return type_; }
  std::string_view type_name() const;

  // Returns nothing if the value contains an error, an opaque value or a key that is no string,
  // or if the JSON would be deeper than 200 levels or larger than about `max_bytes`.
  std::optional<boost::json::value> to_json(size_t max_bytes = 4 << 20) const;

 private:
  struct Table;
  Value(Kind kind, int64_t number) : kind_(kind), number_(number) {}
  static Value of_text(Kind kind, std::string text);
  static Value of_table(Kind kind, Table table);
  static Value of_view(std::string_view text);
  static Value of_json_string(std::string_view text, Kind kind);
  Value of_member(std::string_view key, const boost::json::value& json) const;
  int32_t depth() const;
  const boost::json::value& json() const { return *static_cast<const boost::json::value*>(data_); }
  const Table& table() const { return *static_cast<const Table*>(data_); }

  Kind kind_ = Kind::kNull;
  bool from_json_ = false;
  int32_t small_ = 0;  // nanoseconds, a Failure, or the depth of a container
  int64_t number_ = 0;
  const void* data_ = nullptr;
  const Type* type_ = nullptr;
  std::shared_ptr<const void> owner_;
};

}  // namespace kubus::cel
