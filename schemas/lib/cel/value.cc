#include "schemas/lib/cel/value.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>

#include "schemas/lib/cel/compare.h"
#include "schemas/lib/cel/text.h"
#include "schemas/lib/cel/times.h"

namespace kubus::cel {

namespace json = boost::json;

struct Value::Table {
  std::vector<Value> values, keys;
  std::vector<uint32_t> by_key;  // positions, in the order of KeyLess
  std::string name;
};

namespace {

// Destructors and comparisons are recursive.
constexpr int32_t kMaxValueDepth = 500;
constexpr int kMaxJsonDepth = 200;

Value too_deep() {
  return Value::error("the value is nested too deeply");
}

Value of_json_number(const json::value& number, Kind kind) {
  if (number.is_int64() && kind != Kind::kDouble) return Value::of_int(number.get_int64());
  double value = number.to_number<double>();
  if (kind == Kind::kDouble || (kind == Kind::kDyn && (number.is_double() || value >= 0x1p63)))
    return Value::of_double(value);
  if (value != std::trunc(value) || std::abs(value) >= 0x1p63)
    return Value::error(fmt::format("invalid data, expected int, got {}", value));
  return Value::of_int(number.is_uint64() ? static_cast<int64_t>(number.get_uint64())
                                          : static_cast<int64_t>(value));
}

class JsonWriter {
 public:
  explicit JsonWriter(size_t max_bytes) : left_(max_bytes) {}

  bool write(const Value& v, int depth, json::value* out) {
    if (depth > kMaxJsonDepth || !take(2 + (is_text(v) ? v.text().size() : 0))) return false;
    if (v.is(Kind::kOptional)) return !v.content() || write(*v.content(), depth + 1, out);
    if (v.is(Kind::kList)) {
      json::array& list = out->emplace_array();
      for (size_t i = 0; i < v.size(); ++i) {
        if (!write(v.at(i), depth + 1, &list.emplace_back(nullptr))) return false;
      }
      return true;
    }
    if (!has_fields(v)) return write_scalar(v, out);
    json::object& object = out->emplace_object();
    for (size_t i = 0; i < v.size(); ++i) {
      Value key = v.key_at(i);
      if (!key.is(Kind::kString) || !take(key.text().size() + 3) ||
          !write(v.at(i), depth + 1, &object[key.text()]))
        return false;
    }
    return true;
  }

 private:
  bool take(size_t bytes) {
    if (bytes > left_) return false;
    left_ -= bytes;
    return true;
  }

  static bool write_scalar(const Value& v, json::value* out) {
    if (v.is(Kind::kBool)) *out = v.is_true();
    if (v.is(Kind::kInt) || (v.is(Kind::kUint) && v.as_int() >= 0)) *out = v.as_int();
    if (v.is(Kind::kUint) && v.as_int() < 0) *out = v.as_uint();
    if (v.is(Kind::kDouble) && std::isfinite(v.as_double())) *out = v.as_double();
    if (v.is(Kind::kString)) out->emplace_string() = v.text();
    if (v.is(Kind::kBytes)) out->emplace_string() = encode_base64(v.text());
    if (v.is(Kind::kDuration)) out->emplace_string() = duration_text(v.as_int());
    if (v.is(Kind::kTimestamp)) out->emplace_string() = timestamp_text(v);
    return v.is(Kind::kNull) || !out->is_null();
  }

  size_t left_;
};

}  // namespace

std::optional<Value> Opaque::field(std::string_view) const {
  return std::nullopt;
}

Value Value::of_double(double value) {
  return {Kind::kDouble, std::bit_cast<int64_t>(value)};
}

double Value::as_double() const {
  return std::bit_cast<double>(number_);
}

Value Value::of_timestamp(int64_t seconds, int32_t nanoseconds) {
  Value out(Kind::kTimestamp, seconds);
  out.small_ = nanoseconds;
  return out;
}

Value Value::of_text(Kind kind, std::string text) {
  auto owner = std::make_shared<const std::string>(std::move(text));
  Value out = of_view(*owner);
  out.kind_ = kind;
  out.owner_ = std::move(owner);
  return out;
}

Value Value::of_view(std::string_view text) {
  Value out(Kind::kString, static_cast<int64_t>(text.size()));
  out.data_ = text.data();
  return out;
}

Value Value::of_string(std::string text) {
  return of_text(Kind::kString, std::move(text));
}

Value Value::of_bytes(std::string bytes) {
  return of_text(Kind::kBytes, std::move(bytes));
}

Value Value::of_type(std::string name) {
  return of_text(Kind::kType, std::move(name));
}

Value Value::error(std::string message, Failure failure) {
  // Messages may quote input of any size.
  constexpr size_t kMaxMessage = 1024;
  if (message.size() > kMaxMessage)
    message = message.substr(0, offset_of_code_point(message, kMaxMessage));
  Value out = of_text(Kind::kError, std::move(message));
  out.small_ = static_cast<int32_t>(failure);
  return out;
}

Value Value::substring(std::string_view part) const {
  Value out = of_view(part);
  out.owner_ = owner_;
  return out;
}

int32_t Value::depth() const {
  return kind_ >= Kind::kList && kind_ <= Kind::kOptional ? small_ : 0;
}

Value Value::of_table(Kind kind, Table table) {
  Value out(kind, static_cast<int64_t>(table.values.size()));
  for (const Value& value : table.values) out.small_ = std::max(out.small_, value.depth());
  if (++out.small_ > kMaxValueDepth) return too_deep();
  table.by_key.resize(table.keys.size());
  std::iota(table.by_key.begin(), table.by_key.end(), 0);
  std::sort(table.by_key.begin(), table.by_key.end(),
            [&](uint32_t a, uint32_t b) { return KeyLess()(table.keys[a], table.keys[b]); });
  out.owner_ = std::make_shared<const Table>(std::move(table));
  out.data_ = out.owner_.get();
  return out;
}

Value Value::of_list(std::vector<Value> elements, const Type* type) {
  Value out = of_table(Kind::kList, {.values = std::move(elements)});
  out.type_ = type;
  return out;
}

Value Value::of_map(Entries entries) {
  return of_object("", std::move(entries));
}

Value Value::of_object(std::string type_name, Entries fields) {
  Kind kind = type_name.empty() ? Kind::kMap : Kind::kObject;
  Table table{.name = std::move(type_name)};
  for (auto& [key, value] : fields) {
    table.keys.push_back(std::move(key));
    table.values.push_back(std::move(value));
  }
  return of_table(kind, std::move(table));
}

Value Value::of_optional(Value value) {
  if (value.is_error()) return value;
  Value out = none();
  out.small_ = value.depth() + 1;
  if (out.small_ > kMaxValueDepth) return too_deep();
  out.owner_ = std::make_shared<const Value>(std::move(value));
  out.data_ = out.owner_.get();
  return out;
}

Value Value::of_opaque(std::shared_ptr<const Opaque> value) {
  Value out(Kind::kOpaque, 0);
  out.data_ = value.get();
  out.owner_ = std::move(value);
  return out;
}

Value Value::of_json_string(std::string_view text, Kind kind) {
  std::optional<Value> out;
  if (kind == Kind::kString || kind == Kind::kDyn) return of_view(text);
  if (kind == Kind::kTimestamp) out = text.size() == 10 ? parse_date(text) : parse_timestamp(text);
  if (kind == Kind::kBytes) {
    if (auto bytes = decode_base64(text)) out = of_bytes(std::move(*bytes));
  }
  if (kind == Kind::kDuration) {
    if (auto nanoseconds = parse_nanoseconds(text, true)) out = of_duration(*nanoseconds);
  }
  if (out) return *out;
  return error(
      fmt::format("invalid data, expected {}, got string", cel::type_name(*simple_type(kind))));
}

Value Value::of_json(const json::value& json, const Type* type) {
  Kind kind = type ? type->kind : Kind::kDyn;
  bool any = kind == Kind::kDyn;
  if (json.is_null()) return {};
  if (json.is_string()) return of_json_string(json.get_string(), kind);
  if (json.is_bool() && (any || kind == Kind::kBool)) return of_bool(json.get_bool());
  if (json.is_number() && (any || kind == Kind::kInt || kind == Kind::kDouble))
    return of_json_number(json, kind);
  Value out;
  if (json.is_array() && (any || kind == Kind::kList)) {
    out = Value(Kind::kList, static_cast<int64_t>(json.get_array().size()));
  } else if (json.is_object() && (any || kind == Kind::kMap || kind == Kind::kObject)) {
    out = Value(any ? Kind::kMap : kind, static_cast<int64_t>(json.get_object().size()));
  } else {
    return error(fmt::format("invalid data, expected {}, got {}", cel::type_name(*type),
                             std::string_view(to_string(json.kind()))));
  }
  out.from_json_ = true;
  out.data_ = &json;
  out.type_ = any ? nullptr : type;
  return out;
}

Value Value::of_member(std::string_view key, const json::value& json) const {
  if (kind_ == Kind::kMap) return of_json(json, type_ ? type_->element.get() : nullptr);
  auto identifier = escape_field(key);
  const Field* declared = identifier ? find_field(*type_, *identifier) : nullptr;
  return of_json(json, declared ? declared->type.get() : nullptr);
}

size_t Value::size() const {
  return static_cast<size_t>(number_);
}

Value Value::at(size_t index) const {
  if (!from_json_) return table().values[index];
  if (kind_ == Kind::kList)
    return of_json(json().get_array()[index], type_ ? type_->element.get() : nullptr);
  const json::key_value_pair& member = json().get_object().begin()[index];
  return of_member(member.key(), member.value());
}

Value Value::key_at(size_t index) const {
  return from_json_ ? of_view(json().get_object().begin()[index].key()) : table().keys[index];
}

std::optional<Value> Value::find(const Value& key) const {
  if (from_json_) {
    if (!key.is(Kind::kString)) return std::nullopt;
    const json::value* member = json().get_object().if_contains(key.text());
    if (member == nullptr) return std::nullopt;
    return of_member(key.text(), *member);
  }
  const Table& t = table();
  auto found = std::partition_point(t.by_key.begin(), t.by_key.end(),
                                    [&](uint32_t i) { return KeyLess()(t.keys[i], key); });
  if (found == t.by_key.end() || compare(t.keys[*found], key) != 0) return std::nullopt;
  return t.values[*found];
}

std::optional<Value> Value::field(std::string_view name) const {
  if (kind_ == Kind::kOpaque) return opaque().field(name);
  if (kind_ == Kind::kMap) return find(of_view(name));
  if (kind_ != Kind::kObject) return std::nullopt;
  const Field* declared = from_json_ ? find_field(*type_, name) : nullptr;
  if (declared == nullptr) {
    if (from_json_ && !type_->open) return std::nullopt;
    return find(of_view(unescape_field(name)));
  }
  const json::value* member = json().get_object().if_contains(declared->json_name);
  if (member == nullptr || member->is_null()) return std::nullopt;
  return of_json(*member, declared->type.get());
}

std::string_view Value::type_name() const {
  constexpr std::string_view kNames[] = {"null_type",
                                         "bool",
                                         "int",
                                         "uint",
                                         "double",
                                         "string",
                                         "bytes",
                                         "google.protobuf.Duration",
                                         "google.protobuf.Timestamp",
                                         "list",
                                         "map",
                                         "",
                                         "optional_type",
                                         "type",
                                         "",
                                         "error"};
  if (kind_ == Kind::kOpaque) return opaque().type_name();
  if (kind_ == Kind::kObject) return from_json_ ? type_->name : table().name;
  return kNames[static_cast<size_t>(kind_)];
}

std::optional<json::value> Value::to_json(size_t max_bytes) const {
  json::value out;
  if (!JsonWriter(max_bytes).write(*this, 0, &out)) return std::nullopt;
  return out;
}

}  // namespace kubus::cel
