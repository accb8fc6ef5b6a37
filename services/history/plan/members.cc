#include "services/history/plan/members.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::plan {

Members::Members(const boost::json::value& value, std::string path, Status* status)
    : object_(value.if_object()), path_(std::move(path)), status_(status) {
  if (object_ == nullptr) fail("", "must be a JSON object");
}

std::string Members::path_of(std::string_view name) const {
  return fmt::format("{}{}{}", path_, path_.empty() || name.empty() ? "" : ".", name);
}

void Members::fail(std::string_view name, std::string_view problem) {
  constexpr size_t kMaxShownBytes = 64;
  if (!*status_) return;
  std::string path = path_of(printable(clipped_to_bytes(name, kMaxShownBytes)));
  *status_ =
      Error(Code::kBadRequest, fmt::format("{}: {}", path.empty() ? "the body" : path, problem),
            {{"FieldValueInvalid", std::string(problem), path}});
}

const boost::json::value* Members::find(std::string_view name) {
  read_.emplace(name);
  return object_ != nullptr ? object_->if_contains(name) : nullptr;
}

std::string Members::text(std::string_view name, size_t max_bytes) {
  const boost::json::value* v = find(name);
  if (v == nullptr) return "";
  if (v->is_string() && v->get_string().size() <= max_bytes) return std::string(v->get_string());
  fail(name, v->is_string() ? fmt::format("longer than {} bytes", max_bytes) : "must be a string");
  return "";
}

bool Members::flag(std::string_view name, bool absent) {
  const boost::json::value* v = find(name);
  if (v != nullptr && !v->is_bool()) fail(name, "must be true or false");
  return v != nullptr && v->is_bool() ? v->get_bool() : absent;
}

uint64_t Members::number(std::string_view name) {
  const boost::json::value* v = find(name);
  if (v == nullptr) return 0;
  if (v->is_uint64()) return v->get_uint64();
  if (v->is_int64() && v->get_int64() >= 0) return static_cast<uint64_t>(v->get_int64());
  fail(name, "must be a whole number that is not negative");
  return 0;
}

size_t Members::index_in(std::string_view name, Names names) {
  if (find(name) == nullptr) return 0;
  auto found = std::ranges::find(names, text(name));
  if (found != names.end()) return static_cast<size_t>(found - names.begin());
  fail(name, fmt::format("must be one of {}",
                         fmt::join(names.subspan(names.front().empty() ? 1 : 0), ", ")));
  return 0;
}

void Members::each(std::string_view name, const std::function<void(Members&)>& read) {
  const boost::json::value* list = find(name);
  if (list == nullptr) return;
  if (!list->is_array()) return fail(name, "must be a list");
  for (size_t i = 0; i < list->get_array().size() && *status_; ++i) {
    Members item(list->get_array()[i], fmt::format("{}[{}]", path_of(name), i), status_);
    read(item);
  }
}

void Members::refuse_others(std::string_view context) {
  if (object_ == nullptr) return;
  for (const auto& member : *object_) {
    if (!read_.contains(std::string_view(member.key())))
      return fail(member.key(), fmt::format("{} has no such member", context));
  }
}

}  // namespace kubus::plan
