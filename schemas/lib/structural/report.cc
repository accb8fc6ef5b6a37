#include "schemas/lib/structural/report.h"

#include <fmt/format.h>

#include <boost/json/serializer.hpp>

#include "schemas/lib/base/utf8.h"

namespace kubus::structural {
namespace {

// An object can have an error in each of 100,000 keys, and the reply must still fit a message.
constexpr size_t kMaxCauses = 1000;
constexpr size_t kMaxPathBytes = 1024;
constexpr size_t kMaxValueBytes = 512;
constexpr size_t kMaxDetailBytes = 6 * 1024;

}  // namespace

std::string Path::text() const {
  if (parent_ == nullptr) return "";
  std::string out = parent_->text();
  if (out.size() >= kMaxPathBytes) return out;
  std::string_view name = utf8_prefix(name_, kMaxPathBytes);
  if (index_ == kChild) return out.append(out.empty() ? "" : ".").append(name);
  return out.append(index_ == kKey ? fmt::format("[{}]", name) : fmt::format("[{}]", index_));
}

std::string Path::field() const {
  return parent_ == nullptr ? "<nil>" : text();
}

std::string number_text(double number) {
  return fmt::format("{}", number);
}

std::string shown(const json::value& value) {
  if (value.is_double()) return number_text(value.get_double());
  char buffer[kMaxValueBytes + 4];
  json::serializer serializer;
  serializer.reset(&value);
  std::string_view text = serializer.read(buffer, sizeof buffer);
  if (serializer.done()) return std::string(text);
  return fmt::format("{}…", utf8_prefix(text, kMaxValueBytes));
}

bool Report::admit() {
  return ++count_ <= kMaxCauses;
}

void Report::add(const Path& path, const char* reason, std::string message,
                 std::string_view detail) {
  if (!detail.empty()) message.append(": ").append(utf8_prefix(detail, kMaxDetailBytes));
  causes_.push_back({reason, std::move(message), path.field()});
}

void Report::required(const Path& path, std::string_view detail) {
  if (admit()) add(path, "FieldValueRequired", "Required value", detail);
}

void Report::invalid(const Path& path, const json::value& value, std::string_view detail) {
  if (admit())
    add(path, "FieldValueInvalid", fmt::format("Invalid value: {}", shown(value)), detail);
}

void Report::invalid_without_value(const Path& path, std::string_view detail) {
  if (admit()) add(path, "FieldValueInvalid", "Invalid value", detail);
}

void Report::wrong_type(const Path& path, const json::value& value, std::string_view detail) {
  if (!admit()) return;
  add(path, "FieldValueTypeInvalid", fmt::format("Invalid value: {}", shown(value)), detail);
}

void Report::unsupported(const Path& path, const json::value& value, const json::array& allowed) {
  if (!admit()) return;
  std::string detail;
  for (const json::value& a : allowed) {
    if (detail.size() > kMaxDetailBytes) break;
    detail += detail.empty() ? "supported values: " : ", ";
    detail += a.is_string() ? shown(a) : shown(json::value(shown(a)));
  }
  add(path, "FieldValueNotSupported", fmt::format("Unsupported value: {}", shown(value)), detail);
}

void Report::forbidden(const Path& path, std::string_view detail) {
  if (admit()) add(path, "FieldValueForbidden", "Forbidden", detail);
}

void Report::duplicate(const Path& path, const json::value* value) {
  if (admit()) add(path, "FieldValueDuplicate", "Duplicate value", value ? shown(*value) : "");
}

void Report::too_long(const Path& path, int64_t max) {
  if (!admit()) return;
  add(path, "FieldValueTooLong", "Too long",
      fmt::format("may not be more than {} byte{}", max, max == 1 ? "" : "s"));
}

void Report::too_many(const Path& path, size_t count, int64_t max) {
  if (!admit()) return;
  add(path, "FieldValueTooMany", fmt::format("Too many: {}", count),
      fmt::format("must have at most {} item{}", max, max == 1 ? "" : "s"));
}

void Report::drop_since(size_t count) {
  count_ = count;
  if (causes_.size() > count) causes_.resize(count);
}

void Report::append(Report other) {
  count_ += other.count_ - other.causes_.size();
  for (Cause& cause : other.causes_) {
    ++count_;
    if (causes_.size() < kMaxCauses) causes_.push_back(std::move(cause));
  }
}

}  // namespace kubus::structural
