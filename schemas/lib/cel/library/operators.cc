// Arithmetic, comparisons, concatenation, `in` and size().
#include <limits>
#include <unordered_map>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/times.h"

namespace kubus::cel {
namespace {

// `operation` stores the result and returns whether it overflowed.
template <class Operation>
Value checked_integers(const Value& a, const Value& b, Operation operation) {
  if (a.is(Kind::kUint)) {
    uint64_t out = 0;
    return operation(a.as_uint(), b.as_uint(), &out) ? Value::error("unsigned integer overflow")
                                                     : Value::of_uint(out);
  }
  int64_t out = 0;
  if (operation(a.as_int(), b.as_int(), &out)) return Value::error("integer overflow");
  return a.is(Kind::kInt) ? Value::of_int(out) : Value::of_duration(out);
}

Value subtract(const Call& c) {
  if (c[0].is(Kind::kDouble)) return Value::of_double(c[0].as_double() - c[1].as_double());
  return checked_integers(
      c[0], c[1], [](auto a, auto b, auto* out) { return __builtin_sub_overflow(a, b, out); });
}

Value multiply(const Call& c) {
  if (c[0].is(Kind::kDouble)) return Value::of_double(c[0].as_double() * c[1].as_double());
  return checked_integers(
      c[0], c[1], [](auto a, auto b, auto* out) { return __builtin_mul_overflow(a, b, out); });
}

template <bool kRemainder>
Value divide(const Call& c) {
  if (c[0].is(Kind::kDouble)) return Value::of_double(c[0].as_double() / c[1].as_double());
  if (c[1].as_int() == 0) return Value::error(kRemainder ? "modulus by zero" : "division by zero");
  if (c[0].is(Kind::kInt) && c[0].as_int() == std::numeric_limits<int64_t>::min() &&
      c[1].as_int() == -1)
    return Value::error("integer overflow");
  return checked_integers(c[0], c[1], [](auto a, auto b, auto* out) {
    *out = kRemainder ? a % b : a / b;
    return false;
  });
}

Value negate(const Call& c) {
  if (c[0].is(Kind::kDouble)) return Value::of_double(-c[0].as_double());
  if (c[0].as_int() == std::numeric_limits<int64_t>::min()) return Value::error("integer overflow");
  return Value::of_int(-c[0].as_int());
}

Value shifted(const Value& time, const Value& duration, int sign) {
  return checked_timestamp(time.as_int() + sign * (duration.as_int() / kNanosPerSecond),
                           time.nanoseconds() + sign * (duration.as_int() % kNanosPerSecond));
}

Value time_between(const Call& c) {
  int64_t out = 0;
  if (__builtin_mul_overflow(c[0].as_int() - c[1].as_int(), kNanosPerSecond, &out) ||
      __builtin_add_overflow(out, c[0].nanoseconds() - c[1].nanoseconds(), &out))
    return Value::error("integer overflow");
  return Value::of_duration(out);
}

Value concatenate_texts(const Call& c) {
  if (!c.meter.allocate(c[0].text().size() + c[1].text().size() + sizeof(Value))) return {};
  std::string out(c[0].text());
  out += c[1].text();
  return c[0].is(Kind::kString) ? Value::of_string(std::move(out))
                                : Value::of_bytes(std::move(out));
}

// In a set or a list with keys, an element of the second list replaces its counterpart in the
// first.
Value concatenate_lists(const Call& c) {
  if (!c.meter.allocate_values(c[0].size() + c[1].size())) return {};
  const Type* type = c[0].declared_type();
  bool merge = type != nullptr && type->list_kind != Type::ListKind::kAtomic;
  std::vector<Value> out;
  out.reserve(c[0].size() + c[1].size());
  std::unordered_map<std::string, size_t> positions;
  for (const Value& list : c.arguments) {
    for (size_t i = 0; i < list.size() && c.meter.work(1); ++i) {
      Value element = list.at(i);
      if (element.is(Kind::kBytes)) c.meter.allocate(element.text().size());
      size_t at =
          merge ? positions.emplace(identity_in(*type, element, c.meter), out.size()).first->second
                : out.size();
      if (at == out.size()) out.emplace_back();
      out[at] = std::move(element);
    }
  }
  return Value::of_list(std::move(out), merge ? type : nullptr);
}

template <int kOrder, bool kExpected>
Value has_order(const Call& c) {
  auto order = compare(c[0], c[1]);
  if (!order) return Value::error("NaN values cannot be ordered");
  return Value::of_bool((*order == kOrder) == kExpected);
}

Value size_of(const Call& c) {
  size_t size = c[0].is(Kind::kString)  ? count_code_points(c[0].text())
                : c[0].is(Kind::kBytes) ? c[0].text().size()
                                        : c[0].size();
  return Value::of_int(static_cast<int64_t>(size));
}

void add_arithmetic(Functions& f) {
  f.add_for("int uint double duration", "_+_($,$) $",
            [](const Call& c) { return add_numbers(c[0], c[1]); });
  f.add_for("string bytes", "_+_($,$) $", concatenate_texts, Cost::kConcatenate);
  f.add("_+_(list(A),list(A)) list(A)", concatenate_lists, Cost::kConcatenateLists);
  f.add("_+_(timestamp,duration) timestamp", [](const Call& c) { return shifted(c[0], c[1], 1); });
  f.add("_+_(duration,timestamp) timestamp", [](const Call& c) { return shifted(c[1], c[0], 1); });
  f.add_for("int uint double duration", "_-_($,$) $", subtract);
  f.add("_-_(timestamp,duration) timestamp", [](const Call& c) { return shifted(c[0], c[1], -1); });
  f.add("_-_(timestamp,timestamp) duration", time_between);
  f.add_for("int uint double", "_*_($,$) $", multiply);
  f.add_for("int uint double", "_/_($,$) $", divide<false>);
  f.add_for("int uint", "_%_($,$) $", divide<true>);
  f.add_for("int double", "-_($) $", negate);
}

void add_comparisons(Functions& f) {
  f.add(
      "_==_(A,A) bool", [](const Call& c) { return Value::of_bool(equal(c[0], c[1], c.meter)); },
      Cost::kCompare);
  f.add(
      "_!=_(A,A) bool", [](const Call& c) { return Value::of_bool(!equal(c[0], c[1], c.meter)); },
      Cost::kCompare);
  constexpr std::pair<const char*, Implementation> kOrders[] = {{"_<_", has_order<-1, true>},
                                                                {"_>_", has_order<1, true>},
                                                                {"_<=_", has_order<1, false>},
                                                                {"_>=_", has_order<-1, false>}};
  for (auto [name, run] : kOrders) {
    for (const char* rest : {"(int,$) bool", "(uint,$) bool", "(double,$) bool"})
      f.add_for("int uint double", std::string(name).append(rest), run);
    f.add_for("bool duration timestamp", std::string(name).append("($,$) bool"), run);
    f.add_for("string bytes", std::string(name).append("($,$) bool"), run, Cost::kCompare);
  }
}

}  // namespace

Value add_numbers(const Value& a, const Value& b) {
  if (a.is(Kind::kDouble)) return Value::of_double(a.as_double() + b.as_double());
  return checked_integers(
      a, b, [](auto x, auto y, auto* out) { return __builtin_add_overflow(x, y, out); });
}

void add_operators(Functions& f) {
  add_arithmetic(f);
  add_comparisons(f);
  f.add("!_(bool) bool", [](const Call& c) { return Value::of_bool(!c[0].is_true()); });
  f.add("@not_strictly_false(dyn) bool",
        [](const Call& c) { return Value::of_bool(!c[0].is(Kind::kBool) || c[0].is_true()); });
  f.add(
      "@in(A,list(A)) bool",
      [](const Call& c) { return Value::of_bool(list_contains(c[1], c[0], c.meter)); },
      Cost::kInList);
  f.add("@in(A,map(A,B)) bool",
        [](const Call& c) { return Value::of_bool(c[1].find(c[0]).has_value()); });
  f.add_for("string bytes list(A) map(A,B)", "size($) int", size_of);
  f.add_for("string bytes list(A) map(A,B)", "$.size() int", size_of);
  for (const char* signature :
       {"_?_:_(bool,A,A) A", "_[_](list(A),int) A", "_[_](map(A,B),A) B",
        "cel:@mapInsert(map(A,B),A,B) map(A,B)", "cel:@mapInsert(map(A,B),map(A,B)) map(A,B)"})
    f.add(signature, nullptr);
}

}  // namespace kubus::cel
