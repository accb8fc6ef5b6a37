#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/times.h"

namespace kubus::cel {
namespace {

bool is_zero_value(const Value& value) {
  if (is_text(value)) return value.text().empty();
  if (value.is(Kind::kDouble)) return value.as_double() == 0;
  if (value.is(Kind::kList) || has_fields(value)) return value.size() == 0;
  if (value.is(Kind::kTimestamp)) return compare(value, *parse_date("0001-01-01")) == 0;
  return value.kind() <= Kind::kDuration && value.as_int() == 0;
}

Value unwrap_all(const Call& c) {
  if (!c.meter.allocate_values(c[0].size())) return {};
  std::vector<Value> out;
  for (size_t i = 0; i < c[0].size(); ++i) {
    Value element = c[0].at(i);
    if (!element.is(Kind::kOptional)) return no_such_overload();
    if (element.content()) out.push_back(*element.content());
  }
  return Value::of_list(std::move(out));
}

}  // namespace

void add_optionals(Functions& f) {
  f.add("optional:of(A) optional(A)", [](const Call& c) { return Value::of_optional(c[0]); });
  f.add("optional:ofNonZeroValue(A) optional(A)", [](const Call& c) {
    return is_zero_value(c[0]) ? Value::none() : Value::of_optional(c[0]);
  });
  f.add("optional:none() optional(A)", [](const Call&) { return Value::none(); });
  f.add("optional(A).hasValue() bool",
        [](const Call& c) { return Value::of_bool(c[0].content() != nullptr); });
  f.add("optional(A).value() A", [](const Call& c) {
    return c[0].content() ? *c[0].content() : Value::error("optional.none() dereference");
  });
  f.add("list(A).first() optional(A)", [](const Call& c) {
    return c[0].size() == 0 ? Value::none() : Value::of_optional(c[0].at(0));
  });
  f.add("list(A).last() optional(A)", [](const Call& c) {
    return c[0].size() == 0 ? Value::none() : Value::of_optional(c[0].at(c[0].size() - 1));
  });
  f.add("optional:unwrap(list(optional(A))) list(A)", unwrap_all);
  f.add("list(optional(A)).unwrapOpt() list(A)", unwrap_all);
  for (const char* signature :
       {"optional(A).or(optional(A)) optional(A)", "optional(A).orValue(A) A",
        "_[?_](list(A),int) optional(A)", "_[?_](map(A,B),A) optional(B)",
        "_[?_](optional(list(A)),int) optional(A)", "_[?_](optional(map(A,B)),A) optional(B)",
        "_[_](optional(list(A)),int) optional(A)", "_[_](optional(map(A,B)),A) optional(B)"})
    f.add(signature, nullptr);
}

}  // namespace kubus::cel
