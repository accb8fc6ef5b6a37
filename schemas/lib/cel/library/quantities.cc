// quantity("500m"). Unlike the quantities of objects, these can exceed 2^63.
#include <algorithm>
#include <cmath>
#include <limits>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

__extension__ typedef __int128 Nanos;
constexpr Nanos kNanosPerUnit = 1'000'000'000;

// Exact to 10^-9 up to about 10^28, and a floating-point number beyond.
struct Amount : Opaque {
  std::string_view type_name() const override { return "kubernetes.Quantity"; }
  bool equals(const Opaque& other) const override {
    return compare_to(static_cast<const Amount&>(other)) == 0;
  }

  long double approximately() const {
    return huge != 0 ? huge : static_cast<long double>(nanos) / 1e9L;
  }

  int compare_to(const Amount& other) const {
    if (huge == 0 && other.huge == 0) return (nanos > other.nanos) - (nanos < other.nanos);
    return (approximately() > other.approximately()) - (approximately() < other.approximately());
  }

  std::optional<int64_t> integer() const {
    Nanos units = nanos / kNanosPerUnit;
    if (!integral || huge != 0 || units != static_cast<int64_t>(units)) return std::nullopt;
    return static_cast<int64_t>(units);
  }

  Nanos nanos = 0;
  long double huge = 0;
  bool integral = true;  // as in Kubernetes, by the spelling: "1000m" is not
};

struct Suffix {
  int exponent = 0, shift = 0;
};

std::optional<Suffix> parse_suffix(std::string_view text) {
  constexpr std::string_view kDecimal = "num kMGTPE", kBinary = "KMGTPE";
  if (text.empty()) return Suffix{};
  if (size_t at = kDecimal.find(text[0]); text.size() == 1 && at != text.npos && text[0] != ' ')
    return Suffix{.exponent = 3 * static_cast<int>(at) - 9};
  if (size_t at = kBinary.find(text[0]); text.substr(1) == "i" && at != text.npos)
    return Suffix{.shift = 10 * static_cast<int>(at + 1)};
  if (text[0] != 'e' && text[0] != 'E') return std::nullopt;
  auto exponent = parse_integer<int>(text.substr(text.substr(1).starts_with('+') ? 2 : 1));
  if (!exponent) return std::nullopt;
  return Suffix{.exponent = std::clamp(*exponent, -4000, 4000)};
}

// Returns digits × 10^exponent × 2^shift, rounded up.
Amount amount_of(std::string digits, int64_t exponent, int shift) {
  uint64_t carry = 0;
  for (size_t i = digits.size(); i-- > 0; carry /= 10) {
    carry += static_cast<uint64_t>(digits[i] - '0') << shift;
    digits[i] = static_cast<char>('0' + carry % 10);
  }
  digits.insert(0, std::to_string(carry));
  digits.erase(0, digits.find_first_not_of('0'));
  Amount out;
  int64_t length =
      digits.empty() ? 0 : static_cast<int64_t>(digits.size()) + exponent + 9;  // in nanos
  for (int64_t i = 0; i < std::min<int64_t>(length, 37); ++i)
    out.nanos = out.nanos * 10 +
                (static_cast<size_t>(i) < digits.size() ? digits[static_cast<size_t>(i)] - '0' : 0);
  if (length > 37)
    out.huge = out.approximately() * std::pow(10.0L, std::min<int64_t>(length - 37, 4500));
  out.nanos += digits.find_first_not_of('0', static_cast<size_t>(std::max<int64_t>(length, 0))) !=
               digits.npos;
  constexpr Nanos kMaxBinary = std::numeric_limits<int64_t>::max() * kNanosPerUnit;
  if (shift > 0 && out.nanos > kMaxBinary) {
    out.nanos = kMaxBinary;
    out.huge = 0;
  }
  return out;
}

Value to_quantity(const Call& c) {
  std::string_view text = c[0].text();
  if (!c.meter.work(20 + text.size())) return c.meter.error();
  size_t sign = text.starts_with('-') || text.starts_with('+');
  size_t end = std::min(text.find_first_not_of("0123456789.", sign), text.size());
  auto parts = split_text(text.substr(sign, end - sign), '.', 3);
  auto suffix = parse_suffix(text.substr(end));
  if (text.empty() || parts.size() > 2 || !suffix)
    return Value::error(
        "quantities must match the regular expression "
        "'^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'");
  std::string_view fraction = parts.size() > 1 ? parts[1] : "";
  std::string digits =
      std::string(parts[0].substr(std::min(parts[0].find_first_not_of('0'), parts[0].size())))
          .append(fraction);
  int64_t exponent = suffix->exponent - static_cast<int64_t>(fraction.size());
  Amount out = amount_of(digits, exponent, suffix->shift);
  out.integral = exponent >= 0 && static_cast<int64_t>(digits.size()) <=
                                      (suffix->shift > 0 ? 14 - suffix->shift * 3 / 10 : 18);
  if (text.starts_with('-')) {
    out.nanos = -out.nanos;
    out.huge = -out.huge;
  }
  return make_opaque<Amount>(out);
}

template <int kSign>
Value add_amount(const Call& c) {
  Amount a = c.opaque<Amount>(), b;
  if (c[1].is(Kind::kInt)) {
    b.nanos = c[1].as_int() * kNanosPerUnit;
  } else {
    b = c.opaque<Amount>(1);
  }
  long double sum = a.approximately() + kSign * b.approximately();
  bool exact = a.huge == 0 && b.huge == 0 && std::abs(sum) < 1e28L;
  a.nanos = exact ? a.nanos + kSign * b.nanos : 0;
  a.huge = exact ? 0 : sum;
  a.integral &= b.integral;
  return make_opaque<Amount>(a);
}

int order_of_amounts(const Call& c) {
  return c.opaque<Amount>().compare_to(c.opaque<Amount>(1));
}

}  // namespace

void add_quantities(Functions& f) {
  auto add = [&](std::string_view signature, Implementation run, Cost cost = Cost::kOne) {
    f.add_for("kubernetes:Quantity", signature, run, cost);
  };
  add("quantity(string) $", to_quantity, Cost::kParse);
  add(
      "isQuantity(string) bool",
      [](const Call& c) { return Value::of_bool(!to_quantity(c).is_error()); }, Cost::kParse);
  add("sign($) int",
      [](const Call& c) { return Value::of_int(c.opaque<Amount>().compare_to({})); });
  add("$.compareTo($) int", [](const Call& c) { return Value::of_int(order_of_amounts(c)); });
  add("$.isLessThan($) bool",
      [](const Call& c) { return Value::of_bool(order_of_amounts(c) < 0); });
  add("$.isGreaterThan($) bool",
      [](const Call& c) { return Value::of_bool(order_of_amounts(c) > 0); });
  add("$.asApproximateFloat() double", [](const Call& c) {
    return Value::of_double(static_cast<double>(c.opaque<Amount>().approximately()));
  });
  add("$.isInteger() bool",
      [](const Call& c) { return Value::of_bool(c.opaque<Amount>().integer().has_value()); });
  add("$.asInteger() int", [](const Call& c) {
    auto integer = c.opaque<Amount>().integer();
    return integer ? Value::of_int(*integer) : Value::error("cannot convert value to integer");
  });
  for (const char* signature : {"$.add($) $", "$.add(int) $"}) add(signature, add_amount<1>);
  for (const char* signature : {"$.sub($) $", "$.sub(int) $"}) add(signature, add_amount<-1>);
}

}  // namespace kubus::cel
