// Functions of lists, and of lists as sets.
#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/functions.h"

namespace kubus::cel {
namespace {

// Returns the elements, or fewer if the meter stops.
std::vector<Value> elements_of(const Value& list, Meter& meter, size_t start = 0,
                               size_t end = kUnlimited) {
  std::vector<Value> out;
  for (size_t i = start; i < std::min(end, list.size()) && meter.allocate_values(1); ++i) {
    if (out.emplace_back(list.at(i)).is(Kind::kBytes)) meter.allocate(out.back().text().size());
  }
  return out;
}

Value is_sorted_list(const Call& c) {
  for (size_t i = 1; i < c[0].size(); ++i) {
    auto order = compare(c[0].at(i - 1), c[0].at(i));
    if (!order) return no_such_overload();
    if (*order > 0) return Value::of_bool(false);
  }
  return Value::of_bool(true);
}

template <int kOrder>
Value extreme_of(const Call& c) {
  if (c[0].size() == 0) return Value::error(fmt::format("{} called on empty list", c.node.name));
  Value best = c[0].at(0);
  for (size_t i = 1; i < c[0].size(); ++i) {
    Value next = c[0].at(i);
    auto order = compare(next, best);
    if (!order) return no_such_overload();
    if (*order == kOrder) best = std::move(next);
  }
  return best;
}

Value sum_from(Value sum, const Value& list) {
  for (size_t i = 0; i < list.size() && !sum.is_error(); ++i) {
    Value next = list.at(i);
    sum = next.kind() == sum.kind() ? add_numbers(sum, next) : no_such_overload();
  }
  return sum;
}

template <bool kLast>
Value index_of_element(const Call& c) {
  for (size_t n = 0; n < c[0].size() && !c.meter.stopped(); ++n) {
    size_t i = kLast ? c[0].size() - 1 - n : n;
    if (equal(c[0].at(i), c[1], c.meter)) return Value::of_int(static_cast<int64_t>(i));
  }
  return Value::of_int(-1);
}

Value is_or_includes(const Call& c) {
  if (c[0].kind() != Kind::kList) return Value::of_bool(equal(c[0], c[1], c.meter));
  return Value::of_bool(index_of_element<false>(c).as_int() >= 0);
}

Value slice_of(const Call& c) {
  int64_t start = c[1].as_int(), end = c[2].as_int();
  std::string why;
  if (c[2].as_uint() > c[0].size()) why = fmt::format("list is length {}", c[0].size());
  if (start > end) why = "start index must be less than or equal to end index";
  if (start < 0 || end < 0) why = "negative indexes not supported";
  if (!why.empty()) return Value::error(fmt::format("cannot slice({}, {}), {}", start, end, why));
  return Value::of_list(elements_of(c[0], c.meter, c[1].as_uint(), c[2].as_uint()));
}

void flatten_into(const Value& list, int64_t depth, Meter& meter, std::vector<Value>* out) {
  for (Value& element : elements_of(list, meter)) {
    if (element.is(Kind::kList) && depth > 0) {
      flatten_into(element, depth - 1, meter, out);
    } else {
      out->push_back(std::move(element));
    }
  }
}

Value flattened(const Call& c) {
  int64_t depth = c.size() > 1 ? c[1].as_int() : 1;
  if (depth < 0) return Value::error("level must be non-negative");
  std::vector<Value> out;
  flatten_into(c[0], depth, c.meter, &out);
  return Value::of_list(std::move(out));
}

// The last argument has the keys.
Value sorted_by_keys(const Call& c) {
  std::vector<Value> keys = elements_of(c.arguments.back(), c.meter), out;
  for (const Value& key : keys) {
    if (key.kind() != keys[0].kind()) return Value::error("list elements must have the same type");
    if (!compare(key, key)) return Value::error("list elements must be comparable");
    if (is_text(key)) c.meter.work(key.text().size() / 4);
  }
  std::vector<Value> elements = elements_of(c[0], c.meter);
  if (!c.meter.work(20 * keys.size())) return {};
  std::vector<size_t> order(keys.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order,
                           [&](size_t a, size_t b) { return compare(keys[a], keys[b]) < 0; });
  for (size_t i : order) out.push_back(std::move(elements[i]));
  return Value::of_list(std::move(out));
}

Value distinct_elements(const Call& c) {
  std::vector<Value> out;
  for (Value& element : elements_of(c[0], c.meter)) {
    if (c.meter.stopped()) break;
    if (std::ranges::none_of(out, [&](const Value& seen) { return equal(element, seen, c.meter); }))
      out.push_back(std::move(element));
  }
  return Value::of_list(std::move(out));
}

Value reversed_list(const Call& c) {
  std::vector<Value> out = elements_of(c[0], c.meter);
  std::ranges::reverse(out);
  return Value::of_list(std::move(out));
}

Value integers_below(const Call& c) {
  std::vector<Value> out;
  if (c[0].as_int() > 0 && c.meter.allocate_values(c[0].as_uint())) {
    out.reserve(c[0].as_uint());
    for (int64_t i = 0; i < c[0].as_int(); ++i) out.push_back(Value::of_int(i));
  }
  return Value::of_list(std::move(out));
}

// Returns whether `list` has, or with !present lacks, one of the elements of `others`.
bool any_element(const Value& others, const Value& list, bool present, Meter& meter) {
  for (size_t i = 0; i < others.size() && meter.work(1); ++i) {
    if (list_contains(list, others.at(i), meter) == present) return true;
  }
  return false;
}

}  // namespace

bool list_contains(const Value& list, const Value& element, Meter& meter) {
  for (size_t i = 0; i < list.size() && !meter.stopped(); ++i) {
    if (equal(element, list.at(i), meter)) return true;
  }
  return false;
}

void add_lists(Functions& f) {
  f.add_for(kOrderedTypes, "list($).isSorted() bool", is_sorted_list, Cost::kTraverse);
  f.add_for(kOrderedTypes, "list($).min() $", extreme_of<-1>, Cost::kTraverse);
  f.add_for(kOrderedTypes, "list($).max() $", extreme_of<1>, Cost::kTraverse);
  f.add(
      "list(int).sum() int", [](const Call& c) { return sum_from(Value::of_int(0), c[0]); },
      Cost::kTraverse);
  f.add(
      "list(uint).sum() uint", [](const Call& c) { return sum_from(Value::of_uint(0), c[0]); },
      Cost::kTraverse);
  f.add(
      "list(double).sum() double",
      [](const Call& c) { return sum_from(Value::of_double(0), c[0]); }, Cost::kTraverse);
  f.add(
      "list(duration).sum() duration",
      [](const Call& c) { return sum_from(Value::of_duration(0), c[0]); }, Cost::kTraverse);
  f.add("list(A).indexOf(A) int", index_of_element<false>, Cost::kTraverse);
  f.add("list(A).lastIndexOf(A) int", index_of_element<true>, Cost::kTraverse);
  f.add("dyn.includes(dyn) bool", is_or_includes, Cost::kTraverse);
  f.add("list(A).slice(int,int) list(A)", slice_of, Cost::kSlice);
  f.add("list(list(A)).flatten() list(A)", flattened, Cost::kFlatten);
  f.add("list(dyn).flatten(int) list(dyn)", flattened, Cost::kFlatten);
  f.add_for(kOrderedTypes, "list($).sort() list($)", sorted_by_keys, Cost::kSort);
  f.add_for(kOrderedTypes, "list(A).@sortByAssociatedKeys(list($)) list(A)", sorted_by_keys,
            Cost::kSort);
  f.add("list(A).distinct() list(A)", distinct_elements, Cost::kDistinct);
  f.add("list(A).reverse() list(A)", reversed_list, Cost::kReverse);
  f.add("lists:range(int) list(int)", integers_below, Cost::kRange);
  f.add(
      "sets:contains(list(A),list(A)) bool",
      [](const Call& c) { return Value::of_bool(!any_element(c[1], c[0], false, c.meter)); },
      Cost::kSets);
  f.add(
      "sets:intersects(list(A),list(A)) bool",
      [](const Call& c) { return Value::of_bool(any_element(c[1], c[0], true, c.meter)); },
      Cost::kSets);
  f.add(
      "sets:equivalent(list(A),list(A)) bool",
      [](const Call& c) {
        return Value::of_bool(!any_element(c[1], c[0], false, c.meter) &&
                              !any_element(c[0], c[1], false, c.meter));
      },
      Cost::kSetsTwice);
}

}  // namespace kubus::cel
