// Objects of custom kinds. All that is known of them is the conventions for a status.
#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

// Operators report an object as not ready while they set it up.
constexpr int64_t kSetupSeconds = 10, kLongSetupSeconds = 60;

constexpr std::string_view kGoodTypes[] = {"Accepted",   "Available",  "Established",  "Healthy",
                                           "Programmed", "Reconciled", "ResolvedRefs", "Succeeded",
                                           "Synced",     "Valid"};
constexpr std::string_view kBadWords[] = {"degraded",         "error",       "errored",  "failed",
                                          "failedvalidation", "failing",     "failure",  "invalid",
                                          "stalled",          "unavailable", "unhealthy"};

struct BadStatus {
  std::string impact, message;
  std::optional<int64_t> since = {};
  int64_t patience = kSetupSeconds;
};

// "SyncError" and "PartiallyFailed" do, "NoError" and "NotDegraded" don't.
bool names_failure(std::string_view name) {
  for (std::string_view negation : {"No", "Not"}) {
    if (name.starts_with(negation) && name.size() > negation.size() && name[negation.size()] < 'a')
      return false;
  }
  std::string lower = to_lower(name);
  return std::ranges::any_of(kBadWords,
                             [&](std::string_view word) { return lower.ends_with(word); });
}

std::string with_colons(std::vector<std::string_view> parts) {
  std::erase(parts, "");
  return fmt::format("{}", fmt::join(parts, ": "));
}

// `ready`: the condition Ready is true, so only well-known conditions count against it.
bool is_bad_condition(const boost::json::value& condition, bool ready) {
  std::string_view type = text_in(condition, "type"), status = text_in(condition, "status"),
                   reason = text_in(condition, "reason");
  if (reason.ends_with("Paused") || reason.ends_with("Suspended")) return false;
  if (ready && type != "Degraded" && type != "Stalled" && type != "Synced") return false;
  // Argo CD's conditions have no status.
  if (names_failure(type)) return status == "True" || status.empty();
  return status == "False" && (std::ranges::count(kGoodTypes, type) > 0 || names_failure(reason));
}

std::optional<BadStatus> bad_condition_in(const boost::json::array& conditions) {
  auto found =
      std::ranges::find(conditions, "Ready", [](const auto& c) { return text_in(c, "type"); });
  std::string_view ready = found == conditions.end() ? "" : text_in(*found, "status");
  BadStatus out{"It isn't ready", ""};
  if (ready != "False") {
    found = std::ranges::find_if(
        conditions, [&](const auto& c) { return is_bad_condition(c, ready == "True"); });
    if (found == conditions.end()) return {};
    out = {"Its status reports a failure",
           fmt::format("{} is {}", text_in(*found, "type"), text_in(*found, "status") != "False"),
           {},
           kLongSetupSeconds};
  }
  out.message = with_colons({out.message, text_in(*found, "reason"), text_in(*found, "message")});
  out.since = codec::parse_time(text_in(*found, "lastTransitionTime"));
  return out;
}

std::optional<BadStatus> bad_status_of(const Object& object) {
  boost::json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  if (auto bad = bad_condition_in(array_in(status, "conditions"))) return bad;
  for (JsonFields part : {JsonFields(status), JsonFields(object_in(status, "health"))}) {
    for (const char* field : {"phase", "state", "status", "health"}) {
      std::string_view word = text_in(part, field);
      // A sentence may end with "0 failed".
      if (word.find(' ') != word.npos || !names_failure(word)) continue;
      return BadStatus{"Its status reports a failure",
                       with_colons({word, text_in(part, "reason"), text_in(part, "failureReason"),
                                    text_in(part, "error"), text_in(part, "message")}),
                       codec::parse_time(text_in(part, "lastTransitionTime"))};
    }
  }
  return {};
}

// Operators pass through these states each time that they try again.
bool is_unsettled(const Object& object) {
  constexpr std::string_view kWords[] = {"creating",     "initializing", "pending", "progressing",
                                         "provisioning", "reconciling",  "unknown", "updating"};
  boost::json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  for (const boost::json::value& condition : array_in(status, "conditions")) {
    if (text_in(condition, "type") == "Ready") return text_in(condition, "status") != "True";
  }
  std::array words{text_in(status, "phase"), text_in(status, "state"),
                   text_in(object_in(status, "health"), "status")};
  return std::ranges::any_of(
      words, [&](std::string_view word) { return std::ranges::count(kWords, to_lower(word)) > 0; });
}

}  // namespace

bool is_custom(const schema::KindInfo& kind) {
  return kind.number >= schema::kFirstCustomNumber;
}

bool may_have_finding(const Object& custom) {
  return custom && (custom.terminating() || bad_status_of(custom) || is_unsettled(custom));
}

Verdict check_custom(View& view, const Object& object) {
  auto bad = bad_status_of(object);
  if (!bad) return {};
  // The operator's clock may be wrong, and the condition may come from a backup.
  int64_t written = last_write_of(object);
  int64_t since = std::clamp(bad->since.value_or(written), creation_of(object), written);
  if (!view.moment().lasted(since, bad->patience)) return {};
  Finding out = finding_of(object, Reason::kNotReady, bad->impact, since);
  out.message = bad->message;
  return out;
}

}  // namespace kubus::diagnosis
