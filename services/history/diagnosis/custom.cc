// Objects of custom kinds. All that is known of them is the convention of a condition Ready.
#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

// Operators report an object as not ready while they set it up.
constexpr int64_t kSetupSeconds = 10;

// Returns the condition Ready if it is false; else null.
boost::json::value unready_condition(const Object& object) {
  boost::json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  for (const boost::json::value& condition : array_in(status, "conditions")) {
    if (text_in(condition, "type") == "Ready" && text_in(condition, "status") == "False")
      return condition;
  }
  return nullptr;
}

}  // namespace

bool is_custom(const schema::KindInfo& kind) {
  return kind.number >= schema::kFirstCustomNumber;
}

bool may_have_finding(const Object& custom) {
  return custom && (custom.terminating() || !unready_condition(custom).is_null());
}

Verdict check_custom(View& view, const Object& object) {
  boost::json::value condition = unready_condition(object);
  if (condition.is_null()) return {};
  // The operator's clock may be wrong, and the condition may come from a backup.
  int64_t written = last_write_of(object);
  int64_t since = codec::parse_time(text_in(condition, "lastTransitionTime")).value_or(written);
  since = std::clamp(since, creation_of(object), written);
  if (!view.moment().lasted(since, kSetupSeconds)) return {};
  Finding out = finding_of(object, Reason::kNotReady, "It isn't ready", since);
  std::string_view reason = text_in(condition, "reason"), message = text_in(condition, "message");
  out.message =
      fmt::format("{}{}{}", reason, reason.empty() || message.empty() ? "" : ": ", message);
  return out;
}

}  // namespace kubus::diagnosis
