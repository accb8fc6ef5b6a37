#include <boost/json/serialize.hpp>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::validation {
namespace {

// Truncates long values.
std::string shown(const json::value& value) {
  constexpr size_t kMaxShown = 200;
  return clipped_to_bytes(json::serialize(value), kMaxShown);
}

std::string with(std::string text, std::string_view detail) {
  if (!detail.empty()) text.append(": ").append(detail);
  return text;
}

// An object can have an error in each of 100,000 keys. More causes wouldn't fit in a reply.
constexpr size_t kMaxCauses = 1000;

void add_cause(std::vector<Cause>* causes, Cause cause) {
  if (causes->size() < kMaxCauses) causes->push_back(std::move(cause));
}

}  // namespace

void FieldErrors::required(std::string field, std::string_view detail) {
  add_cause(&causes_, {"FieldValueRequired", with("Required value", detail), std::move(field)});
}

void FieldErrors::invalid(std::string field, const json::value& value, std::string_view detail) {
  add_cause(&causes_, {"FieldValueInvalid", with("Invalid value: " + shown(value), detail),
                       std::move(field)});
}

void FieldErrors::not_supported(std::string field, const json::value& value,
                                const std::vector<std::string>& allowed) {
  std::string detail;
  for (const std::string& a : allowed)
    detail += (detail.empty() ? "supported values: \"" : ", \"") + a + '"';
  add_cause(&causes_, {"FieldValueNotSupported",
                       with(phrase::kUnsupportedValue + shown(value), detail), std::move(field)});
}

void FieldErrors::forbidden(std::string field, std::string_view detail) {
  add_cause(&causes_, {"FieldValueForbidden", with("Forbidden", detail), std::move(field)});
}

void FieldErrors::duplicate(std::string field, const json::value& value) {
  add_cause(&causes_,
            {"FieldValueDuplicate", "Duplicate value: " + shown(value), std::move(field)});
}

void FieldErrors::not_found(std::string field, const json::value& value) {
  add_cause(&causes_, {"FieldValueNotFound", "Not found: " + shown(value), std::move(field)});
}

void FieldErrors::too_long(std::string field, size_t most) {
  add_cause(&causes_,
            {"FieldValueTooLong",
             "Too long: at most " + std::to_string(most) + " bytes are allowed", std::move(field)});
}

void FieldErrors::too_many(std::string field, size_t have, size_t most) {
  add_cause(&causes_, {"FieldValueTooMany",
                       "Too many: " + std::to_string(have) + ": at most " + std::to_string(most) +
                           " items are allowed",
                       std::move(field)});
}

void FieldErrors::type_invalid(std::string field, const json::value& value,
                               std::string_view detail) {
  add_cause(&causes_, {"FieldValueTypeInvalid", with("Invalid value: " + shown(value), detail),
                       std::move(field)});
}

Error FieldErrors::error(std::string_view kind, std::string_view name) const {
  std::string message = std::string(kind) + " \"" + std::string(name) + "\" is invalid: ";
  if (causes_.size() > 1) message += '[';
  for (size_t i = 0; i < causes_.size(); ++i) {
    message += (i == 0 ? "" : ", ") + causes_[i].field + ": " + causes_[i].message;
  }
  if (causes_.size() >= kMaxCauses) message += ", …";
  if (causes_.size() > 1) message += ']';
  return Error(Code::kInvalid, std::move(message), causes_);
}

}  // namespace kubus::validation
