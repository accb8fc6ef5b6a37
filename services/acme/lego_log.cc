#include "services/acme/lego_log.h"

#include <boost/json/parse.hpp>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {
namespace {

constexpr std::string_view kErrorType = "urn:ietf:params:acme:error:";

struct LogEnd {
  std::string error;
  int64_t wait = 0;  // seconds
};

// Returns the rest of the line after the last `mark`; "" if there is none.
std::string_view after_last(std::string_view text, std::string_view mark) {
  size_t at = text.rfind(mark);
  text.remove_prefix(at == text.npos ? text.size() : at + mark.size());
  return take_until(&text, '\n');
}

// Only the first match is the CA's: a detail can quote the answer of a user's server.
std::string_view after_first(std::string_view text, std::string_view mark) {
  size_t at = text.find(mark);
  return at == text.npos ? std::string_view() : text.substr(at + mark.size());
}

std::string_view final_line(std::string_view text) {
  return trimmed(text.substr(text.rfind('\n') + 1));
}

// A wait until a date ends with nanoseconds, as in "59m59s998ms1234ns".
int64_t wait_seconds(std::string_view duration) {
  if (duration.ends_with("ns"))
    duration = duration.substr(0, duration.find_last_of("dhms", duration.size() - 2) + 1);
  auto wait = parse_duration(duration);
  return wait ? std::chrono::ceil<std::chrono::seconds>(*wait).count() : 0;
}

LogEnd end_of_text(std::string_view log) {
  std::string_view line = final_line(log);
  line.remove_prefix(std::min(line.size(), line.find_first_not_of("0123456789/: ")));  // the time
  std::string_view rest = after_last(line, "): retrying in ");
  const int64_t wait = line.starts_with("[DEBUG]") ? wait_seconds(take_until(&rest, ' ')) : 0;
  if (wait > 0) log = log.substr(0, log.rfind('\n'));
  return {std::string(final_line(log)), wait};
}

// lego repeats a POST itself, and its HTTP library repeats the other requests.
LogEnd end_of_json(const boost::json::object& line) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  LogEnd out{string_in(line, line.contains("error") ? "error" : "msg")};
  if (out.error.ends_with(']')) out.error.pop_back();  // each host's error is in brackets
  if (text_in(line, "msg") == "Retry.") out.wait = wait_seconds(text_in(line, "duration"));
  if (text_in(line, "msg") == "retrying request") out.wait = number_in(line, "timeout") / kSecondNs;
  return out;
}

LogEnd end_of_log(std::string_view log) {
  boost::system::error_code code;
  const boost::json::value line = boost::json::parse(final_line(trimmed(log)), code);
  return line.is_object() ? end_of_json(line.get_object()) : end_of_text(trimmed(log));
}

Failure failure_at(const LogEnd& end) {
  if (std::string_view detail = after_first(end.error, kErrorType); !detail.empty())
    return {fault::kOrderFailed, "the CA reports " + std::string(detail)};
  if (end.wait > 0) return {fault::kOrderFailed, "the CA has requested a pause"};
  for (const char* mark : {"Could not create client: ", "set up client: "}) {
    if (std::string_view why = after_first(end.error, mark); !why.empty())
      return {fault::kCannotOrder, "lego can't reach the CA: " + std::string(why)};
  }
  return {fault::kOrderFailed, "lego reports: " + end.error};
}

}  // namespace

Outcome read_lego_log(std::string_view log, int64_t now) {
  constexpr size_t kMaxMessageBytes = 400, kDateBytes = 10, kTimeBytes = 19;
  constexpr int64_t kUnknownWait = int64_t{3} * 3600, kLongestWait = int64_t{31} * 86'400;
  const LogEnd end = end_of_log(log);
  const std::string_view detail = after_first(end.error, kErrorType);
  Outcome out{failure_at(end)};
  out.failure.message = printable(clipped_to_bytes(out.failure.message, kMaxMessageBytes));
  if (end.wait <= 0 && !detail.starts_with("rateLimited") &&
      !after_first(end.error, "acme: error: ").starts_with("503"))
    return out;
  // lego 4.9 hides the header, but Let's Encrypt repeats its time in the detail.
  std::string time(after_last(detail, "retry after ").substr(0, kTimeBytes));
  if (time.size() == kTimeBytes) time[kDateBytes] = 'T';
  const int64_t wait = std::max(end.wait, codec::parse_time(time + "Z").value_or(now) - now);
  out.failure.fault = fault::kRateLimited;
  out.retry_at = now + 1 + (wait > 0 ? std::min(wait, kLongestWait) : kUnknownWait);
  return out;
}

int64_t announced_wait(std::string_view log) {
  return end_of_log(log).wait;
}

bool lacks_account(std::string_view log) {
  return after_first(end_of_log(log).error, kErrorType).starts_with("accountDoesNotExist");
}

}  // namespace kubus::acme
