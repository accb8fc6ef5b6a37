#include "schemas/lib/table/table.h"

#include <algorithm>
#include <boost/json/value.hpp>
#include <span>
#include <utility>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/reader.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/selectors/selectors.h"
#include "schemas/lib/table/rows.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::table {

void Row::put(std::string_view column, json::value cell) {
  const std::vector<schema::Column>& columns = object_.kind().columns;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].name == column) cells_[i] = std::move(cell);
  }
}

std::string or_none(std::string s) {
  return s.empty() ? "<none>" : s;
}

std::string age(std::optional<int64_t> time, int64_t now) {
  int64_t seconds = 0;
  if (!time || __builtin_sub_overflow(now, *time, &seconds)) return "<unknown>";
  return human_duration(seconds);
}

std::string human_duration(int64_t s) {
  constexpr int64_t kMinute = 60, kHour = 3600, kDay = 86400, kYear = 365 * kDay;
  auto two = [](int64_t a, const char* ua, int64_t b, const char* ub) {
    return std::to_string(a) + ua + (b ? std::to_string(b) + ub : "");
  };
  if (s < -1) return "<invalid>";
  if (s < 0) return "0s";
  if (s < 2 * kMinute) return std::to_string(s) + "s";
  if (s < 10 * kMinute) return two(s / kMinute, "m", s % kMinute, "s");
  if (s < 3 * kHour) return std::to_string(s / kMinute) + "m";
  if (s < 8 * kHour) return two(s / kHour, "h", s % kHour / kMinute, "m");
  if (s < 2 * kDay) return std::to_string(s / kHour) + "h";
  if (s < 8 * kDay) return two(s / kDay, "d", s % kDay / kHour, "h");
  if (s < 2 * kYear) return std::to_string(s / kDay) + "d";
  if (s < 8 * kYear) return two(s / kYear, "y", s % kYear / kDay, "d");
  return std::to_string(s / kYear) + "y";
}

namespace {

using flatbuffers::Table;
using schema::FieldInfo;
using schema::ValueKind;

constexpr int64_t kMicroseconds = 1'000'000;

// The fields on the way to that of a column. The registry has checked that they exist.
std::vector<const FieldInfo*> steps_of(const schema::TypeInfo& root, std::string_view path) {
  std::vector<const FieldInfo*> steps;
  const schema::TypeInfo* type = &root;
  while (field_path::take_dot(&path)) {
    steps.push_back(type->find(field_path::take_name(&path)));
    field_path::skip_item(&path);
    type = steps.back()->type;
  }
  return steps;
}

// The field of a column in one object.
class ColumnReader {
 public:
  ColumnReader(const Object& object, const schema::Column& column, int64_t now)
      : object_(object), column_(column), now_(now) {}

  // Numbers and booleans stay what they are; all else is text.
  json::value cell(const std::vector<const FieldInfo*>& steps) {
    const FieldInfo& field = *steps.back();
    const Table* root = codec::root_of(object_.bytes());
    bool many = column_.path.find("[*]") != std::string::npos;
    bool is_int = field.kind == ValueKind::kInt32 || field.kind == ValueKind::kInt64;
    if (many || field.is_list || !(is_int || field.kind == ValueKind::kBool)) {
      std::string text;
      collect(steps, root, &text);
      return json::string(text.empty() ? column_.absent : text);
    }
    for (size_t i = 0; root != nullptr && i + 1 < steps.size(); ++i)
      root = codec::read_pointer<Table>(*root, *steps[i]);
    bool present = false;
    int64_t value = root != nullptr ? codec::read_number(*root, field, &present) : 0;
    return is_int ? json::value(value) : json::value(value != 0);
  }

 private:
  // Appends the field's texts below `t`, separated by commas.
  void collect(std::span<const FieldInfo* const> steps, const Table* t, std::string* out) {
    const FieldInfo& f = *steps.front();
    if (t == nullptr || !t->CheckField(f.voffset)) return;
    if (steps.size() == 1) return leaf(f, *t, out);
    if (!f.is_list) return collect(steps.subspan(1), codec::read_pointer<Table>(*t, f), out);
    for (const Table* item : *codec::read_pointer<codec::Tables>(*t, f))
      collect(steps.subspan(1), item, out);
  }

  void leaf(const FieldInfo& f, const Table& t, std::string* out) {
    if (f.is_map) return map(f, t, out);
    if (f.is_list) {
      if (f.kind != ValueKind::kString) return;
      for (const auto* s : *codec::read_pointer<codec::Strings>(t, f)) append(text_of(s), out);
      return;
    }
    switch (f.kind) {
      case ValueKind::kString:
      case ValueKind::kQuantity:
        return append(text_of(codec::read_pointer<flatbuffers::String>(t, f)), out);
      case ValueKind::kIntOrString:
        return int_or_string(*codec::read_pointer<meta::v1::IntOrString>(t, f), out);
      case ValueKind::kTable:
        if (f.type->name == "LabelSelector") append(selector(), out);
        return;
      case ValueKind::kBool:
      case ValueKind::kInt32:
      case ValueKind::kInt64:
      case ValueKind::kDecimal:
      case ValueKind::kTime:
      case ValueKind::kMicroTime:
        return number(f, t, out);
      default:
        return;
    }
  }

  void number(const FieldInfo& f, const Table& t, std::string* out) {
    bool present = false;
    int64_t n = codec::read_number(t, f, &present);
    if (f.kind == ValueKind::kTime)
      return append(column_.type == "date" ? codec::format_time(n) : age(n, now_), out);
    if (f.kind == ValueKind::kMicroTime) return append(age(n / kMicroseconds, now_), out);
    append(std::to_string(n), out);
  }

  static void int_or_string(const meta::v1::IntOrString& v, std::string* out) {
    if (v.text() != nullptr) return append(text_of(v.text()), out);
    append(std::to_string(v.number().value_or(0)), out);
  }

  static void map(const FieldInfo& f, const Table& t, std::string* out) {
    if (f.kind != ValueKind::kString || codec::entry_value(f).is_list) return;
    for (const Table* e : *codec::read_pointer<codec::Tables>(t, f)) {
      append(text_of(e->GetPointer<const flatbuffers::String*>(codec::kEntryKey)), out);
      *out += '=';
      *out += text_of(e->GetPointer<const flatbuffers::String*>(codec::kEntryValue));
    }
  }

  std::string selector() const {
    std::string_view path = std::string_view(column_.path).substr(1);
    auto parsed = selectors::LabelSelector::from_value(
        codec::part_to_value(object_.kind(), object_.bytes(), path));
    return parsed ? parsed->str() : "<error>";
  }

  static void append(std::string_view text, std::string* out) {
    if (!out->empty()) *out += ',';
    *out += text;
  }

  const Object& object_;
  const schema::Column& column_;
  int64_t now_;
};

}  // namespace

boost::json::array RowBuilder::cells(const Object& object) {
  const schema::KindInfo& kind = object.kind();
  if (kind.custom) {
    if (std::exchange(kind_, &kind) != &kind) {
      paths_.clear();
      for (const schema::Column& c : kind.columns) {
        auto path = jsonpath::Path::parse(c.path);
        paths_.push_back(path ? std::optional(*path) : std::nullopt);
      }
    }
    return custom_cells(object, paths_, now_);
  }
  if (kind_ != &kind) {
    kind_ = &kind;
    fill_ = computed_cells(kind.type->full_name);
    steps_.clear();
    for (const schema::Column& c : kind.columns) steps_.push_back(steps_of(*kind.type, c.path));
  }
  json::array out(kind.columns.size(), json::value());
  Row row(object, now_, &out);
  if (fill_ != nullptr) fill_(row);
  for (size_t i = 0; i < steps_.size(); ++i) {
    if (!steps_[i].empty()) out[i] = ColumnReader(object, kind.columns[i], now_).cell(steps_[i]);
  }
  return out;
}

}  // namespace kubus::table
