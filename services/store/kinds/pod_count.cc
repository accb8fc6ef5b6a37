#include "services/store/kinds/pod_count.h"

#include "schemas/lib/base/numbers.h"

namespace kubus::store::kinds {
namespace {

// Returns 0 if the text is no number.
int64_t number_of(std::string_view text) {
  return parse_integer<int64_t>(text).value_or(0);
}

bool all_digits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

}  // namespace

int64_t check_pod_count(const Checked& c, std::string_view key, Percentage allowed) {
  if (!c.has(key)) return 0;
  std::string_view text = c.text(key);
  bool is_text = c.value().at(key).is_string();
  if (is_text && (!text.ends_with('%') || !all_digits(text.substr(0, text.size() - 1)))) {
    c.invalid(key, "must be a number or a percentage such as 25%");
    return number_of(text);
  }
  int64_t n = is_text ? number_of(text.substr(0, text.size() - 1)) : c.number(key);
  if (n < 0) c.invalid(key, "must be at least 0");
  if (is_text && n > 100 && allowed == Percentage::kUpTo100) c.invalid(key, "must be at most 100%");
  return n;
}

void check_counts(const Checked& status, std::initializer_list<const char*> keys,
                  const char* most) {
  for (const char* key : keys) {
    if (status.number(key) < 0) status.invalid(key, "must be at least 0");
    if (most != nullptr && status.number(key) > status.number(most))
      status.invalid(key, "must be at most " + std::string(most));
  }
}

void check_collisions(const json::object& before, const Checked& status) {
  if (status.number("collisionCount") < number_in(object_in(before, "status"), "collisionCount"))
    status.invalid("collisionCount", "cannot decrease");
}

}  // namespace kubus::store::kinds
