#include "services/controllers/values.h"

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::controllers {

namespace json = boost::json;

json::object part_of(const Object& object, std::string_view field) {
  json::value part = codec::part_to_value(object.kind(), object.bytes(), field);
  return part.is_object() ? std::move(part.get_object()) : json::object();
}

std::optional<int64_t> int_in(const json::object& o, std::string_view key) {
  const json::value* v = o.if_contains(key);
  if (!v || !v->is_number()) return std::nullopt;
  boost::system::error_code code;
  auto n = v->to_number<int64_t>(code);
  return code ? std::nullopt : std::optional(n);
}

int64_t share_in(const json::object& o, std::string_view key, int64_t total, bool up,
                 std::string_view otherwise) {
  if (auto n = int_in(o, key)) return *n;
  std::string_view text = text_in(o, key);
  if (text.empty()) text = otherwise;
  auto n = leading_integer<int64_t>(text);
  return text.ends_with('%') ? (n * total + (up ? 99 : 0)) / 100 : n;
}

std::vector<std::string> changed_members(const json::object& old, const json::object& now) {
  std::vector<std::string> out;
  for (const auto& m : now) {
    bool same = m.value().is_string()
                    ? text_in(old, m.key()) == std::string_view(m.value().get_string())
                    : int_in(old, m.key()).value_or(0) == int_in(now, m.key());
    if (!same) out.emplace_back(m.key());
  }
  return out;
}

json::object map_patch(const json::object& before, const json::object& after) {
  json::object out;
  for (const auto& [key, v] : after) {
    const json::value* old = before.if_contains(key);
    if (!old || *old != v) out[key] = v;
  }
  for (const auto& [key, v] : before) {
    if (!after.if_contains(key)) out[key] = nullptr;
  }
  return out;
}

std::string time_text(int64_t unix_seconds) {
  return codec::format_time(unix_seconds);
}

std::optional<int64_t> parse_time_text(std::string_view text) {
  return codec::parse_time(text);
}

}  // namespace kubus::controllers
