#include "schemas/lib/cel/compare.h"

#include <fmt/format.h>

#include <cmath>
#include <set>
#include <unordered_map>
#include <utility>

#include "schemas/lib/cel/text.h"

namespace kubus::cel {
namespace {

template <class T>
int order_of(const T& a, const T& b) {
  return a < b ? -1 : b < a;
}

double nearest_double(const Value& v) {
  if (v.is(Kind::kDouble)) return v.as_double();
  return v.is(Kind::kInt) ? static_cast<double>(v.as_int()) : static_cast<double>(v.as_uint());
}

std::optional<int> compare_numbers(const Value& a, const Value& b) {
  if (a.is(Kind::kDouble) || b.is(Kind::kDouble)) {
    double x = nearest_double(a), y = nearest_double(b);
    if (std::isnan(x) || std::isnan(y)) return std::nullopt;
    return order_of(x, y);
  }
  auto ordered = [](const Value& v) {
    return std::pair(v.is(Kind::kUint) || v.as_int() >= 0, v.as_uint());
  };
  return order_of(ordered(a), ordered(b));
}

bool equal_lists(const Value& a, const Value& b, Meter& meter) {
  if (a.size() != b.size()) return false;
  const Type* type = a.declared_type();
  if (type == nullptr || type->list_kind == Type::ListKind::kAtomic) {
    for (size_t i = 0; i < a.size(); ++i) {
      if (!equal(a.at(i), b.at(i), meter)) return false;
    }
    return true;
  }
  std::unordered_map<std::string, size_t> positions;
  for (size_t i = 0; i < a.size() && !meter.stopped(); ++i)
    positions.emplace(identity_in(*type, a.at(i), meter), i);
  for (size_t i = 0; i < b.size(); ++i) {
    Value element = b.at(i);
    auto found = positions.find(identity_in(*type, element, meter));
    if (found == positions.end() || !equal(a.at(found->second), element, meter)) return false;
  }
  return true;
}

bool equal_fields(const Value& a, const Value& b, Meter& meter) {
  if (a.size() != b.size()) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    Value key = a.key_at(i);
    meter.work(4 + (is_text(key) ? key.text().size() / 4 : 0));
    auto other = b.find(key);
    if (!other || !equal(a.at(i), *other, meter)) return false;
  }
  return true;
}

// Equal values give equal text.
void append_identity(const Value& v, Meter& meter, std::string* out) {
  if (!meter.work(8)) return;
  if (is_text(v)) {
    if (meter.allocate(v.text().size())) *out += in_quotes(v.text());
  } else if (v.is(Kind::kList)) {
    for (size_t i = 0; i < v.size() && !meter.stopped(); ++i) append_identity(v.at(i), meter, out);
  } else if (has_fields(v)) {
    std::set<std::string> entries;
    for (size_t i = 0; i < v.size() && !meter.stopped(); ++i) {
      std::string entry;
      append_identity(v.key_at(i), meter, &entry);
      append_identity(v.at(i), meter, &entry);
      entries.insert(std::move(entry));
    }
    for (const std::string& entry : entries) *out += entry;
  } else if (v.is(Kind::kDouble)) {
    *out += fmt::format("{}", v.as_double());
  } else if (v.is(Kind::kTimestamp)) {
    *out += fmt::format("{}.{}", v.as_int(), v.nanoseconds());
  } else {
    *out += std::to_string(v.as_int());
  }
  if (meter.allocate(8)) *out += ',';
}

}  // namespace

std::optional<int> compare(const Value& a, const Value& b) {
  if (is_number(a) && is_number(b)) return compare_numbers(a, b);
  if (a.kind() != b.kind()) return std::nullopt;
  if (is_text(a)) return order_of(a.text().compare(b.text()), 0);
  if (a.is(Kind::kBool) || a.is(Kind::kDuration) || a.is(Kind::kTimestamp))
    return order_of(std::pair(a.as_int(), a.nanoseconds()), std::pair(b.as_int(), b.nanoseconds()));
  return std::nullopt;
}

bool equal(const Value& a, const Value& b, Meter& meter) {
  // Reading a value from JSON may have decoded it.
  if (!meter.work(2 + (is_text(a) ? a.text().size() / 16 : 0) +
                  (b.is(Kind::kBytes) ? b.text().size() / 2 : 0)))
    return false;
  if (has_fields(a) && has_fields(b)) return equal_fields(a, b, meter);
  if (a.kind() != b.kind()) return compare(a, b) == 0;
  switch (a.kind()) {
    case Kind::kNull:
      return true;
    case Kind::kString:
    case Kind::kBytes:
    case Kind::kType:
      return a.text() == b.text();
    case Kind::kList:
      return equal_lists(a, b, meter);
    case Kind::kOptional:
      if (!a.content() || !b.content()) return a.content() == b.content();
      return equal(*a.content(), *b.content(), meter);
    case Kind::kOpaque:
      return a.type_name() == b.type_name() && meter.scan(a.opaque().bytes()) &&
             a.opaque().equals(b.opaque());
    default:
      return compare(a, b) == 0;
  }
}

std::string identity_in(const Type& list, const Value& element, Meter& meter) {
  std::string out;
  if (list.list_kind == Type::ListKind::kSet || !has_fields(element)) {
    append_identity(element, meter, &out);
    return out;
  }
  for (const std::string& key : list.list_keys)
    append_identity(element.find(Value::of_string(key)).value_or(Value()), meter, &out);
  return out;
}

bool KeyLess::operator()(const Value& a, const Value& b) const {
  if (auto order = compare(a, b)) return *order < 0;
  return a.kind() < b.kind();
}

Value MapBuilder::insert(Value key, Value value, Meter& meter) {
  bool fraction = lenient_ && key.is(Kind::kDouble) && !std::isnan(key.as_double());
  if (!fraction && !key.is(Kind::kString) && !key.is(Kind::kInt) && !key.is(Kind::kUint) &&
      !key.is(Kind::kBool))
    return Value::error(fmt::format("unsupported key type: {}", key.type_name()));
  if (!meter.allocate_values(4) || !meter.work(20 + (is_text(key) ? key.text().size() / 4 : 0)))
    return meter.error();
  auto [position, added] = positions_.emplace(key, entries_.size());
  if (!added && !lenient_) return Value::error("insert failed: the key already exists");
  if (added) entries_.emplace_back(std::move(key), Value());
  entries_[position->second].second = std::move(value);
  return {};
}

}  // namespace kubus::cel
