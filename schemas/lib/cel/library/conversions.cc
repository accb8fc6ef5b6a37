// int(), string() and the other functions that are named as types.
#include <fmt/format.h>

#include <cmath>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/times.h"

namespace kubus::cel {
namespace {

Value conversion_error(const Value& from, std::string_view to) {
  return Value::error(fmt::format("type conversion error from '{}' to '{}'", from.type_name(), to));
}

Value to_int(const Call& c) {
  if (c[0].is(Kind::kString)) {
    std::string_view text = c[0].text();
    auto value =
        parse_integer<int64_t>(text.substr(text.starts_with('+') && !text.starts_with("+-")));
    return value ? Value::of_int(*value) : conversion_error(c[0], "int");
  }
  if (c[0].is(Kind::kDouble) && std::abs(c[0].as_double()) < 0x1p63)
    return Value::of_int(static_cast<int64_t>(c[0].as_double()));
  if (c[0].is(Kind::kDouble) || (c[0].is(Kind::kUint) && c[0].as_int() < 0))
    return Value::error("integer overflow");
  return Value::of_int(c[0].as_int());
}

Value to_uint(const Call& c) {
  if (c[0].is(Kind::kString)) {
    auto value = parse_integer<uint64_t>(c[0].text());
    return value ? Value::of_uint(*value) : conversion_error(c[0], "uint");
  }
  if (c[0].is(Kind::kDouble) && c[0].as_double() >= 0 && c[0].as_double() < 0x1p64)
    return Value::of_uint(static_cast<uint64_t>(c[0].as_double()));
  if (c[0].is(Kind::kDouble) || (c[0].is(Kind::kInt) && c[0].as_int() < 0))
    return Value::error("unsigned integer overflow");
  return Value::of_uint(c[0].as_uint());
}

Value to_double(const Call& c) {
  if (c[0].is(Kind::kInt)) return Value::of_double(static_cast<double>(c[0].as_int()));
  if (c[0].is(Kind::kUint)) return Value::of_double(static_cast<double>(c[0].as_uint()));
  auto value = parse_double(c[0].text());
  return value ? Value::of_double(*value) : conversion_error(c[0], "double");
}

Value to_bool(const Call& c) {
  for (std::string_view word : {"1", "t", "T", "true", "True", "TRUE"}) {
    if (c[0].text() == word) return Value::of_bool(true);
  }
  for (std::string_view word : {"0", "f", "F", "false", "False", "FALSE"}) {
    if (c[0].text() == word) return Value::of_bool(false);
  }
  return conversion_error(c[0], "bool");
}

}  // namespace

Value text_of(const Value& value) {
  switch (value.kind()) {
    case Kind::kBool:
      return Value::of_string(value.is_true() ? "true" : "false");
    case Kind::kInt:
      return Value::of_string(std::to_string(value.as_int()));
    case Kind::kUint:
      return Value::of_string(std::to_string(value.as_uint()));
    case Kind::kDouble:
      return Value::of_string(double_text(value.as_double()));
    case Kind::kDuration:
      return Value::of_string(duration_text(value.as_int()));
    case Kind::kTimestamp:
      return Value::of_string(timestamp_text(value));
    case Kind::kBytes:
      if (!valid_utf8(value.text()))
        return Value::error("invalid UTF-8 in bytes, cannot convert to string");
      [[fallthrough]];
    case Kind::kString:
    case Kind::kType:
      return value.substring(value.text());
    default:
      return conversion_error(value, "string");
  }
}

void add_conversions(Functions& f) {
  f.add_for("bool bytes double duration string timestamp", "$($) $",
            [](const Call& c) { return c[0]; });
  f.add("dyn(A) dyn", [](const Call& c) { return c[0]; });
  f.add("type(A) type(A)",
        [](const Call& c) { return Value::of_type(std::string(c[0].type_name())); });
  f.add_for("int uint double string duration timestamp", "int($) int", to_int);
  f.add_for("int uint double string", "uint($) uint", to_uint);
  f.add_for("int uint string", "double($) double", to_double);
  f.add("bool(string) bool", to_bool);
  f.add_for("bool int uint double duration timestamp", "string($) string",
            [](const Call& c) { return text_of(c[0]); });
  f.add(
      "string(bytes) string", [](const Call& c) { return text_of(c[0]); }, Cost::kToString);
  f.add(
      "bytes(string) bytes",
      [](const Call& c) {
        return c.meter.allocate(c[0].text().size()) ? Value::of_bytes(std::string(c[0].text()))
                                                    : Value();
      },
      Cost::kToBytes);
  f.add("duration(string) duration", [](const Call& c) {
    if (!c.meter.work(c[0].text().size())) return Value();
    auto nanoseconds = parse_nanoseconds(c[0].text());
    return nanoseconds ? Value::of_duration(*nanoseconds)
                       : conversion_error(c[0], "google.protobuf.Duration");
  });
  f.add("timestamp(int) timestamp",
        [](const Call& c) { return checked_timestamp(c[0].as_int(), 0); });
  f.add("timestamp(string) timestamp", [](const Call& c) {
    auto time = parse_timestamp(c[0].text());
    return time ? *time : conversion_error(c[0], "google.protobuf.Timestamp");
  });
}

}  // namespace kubus::cel
