#include "services/bridge/sinks/receipt.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <chrono>
#include <string_view>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::bridge {
namespace {

using targets::Type;
using Outcome = Receipt::Outcome;

Outcome outcome_of_status(int status) {
  constexpr int kContentTooLarge = 413;
  // Web application firewalls refuse content with 403 or 406, and receivers a known id with 409.
  constexpr std::array kRefusals{400, 403, 406, 409, 415, 422, 451};
  if (status == kContentTooLarge) return Outcome::kTooLarge;
  return std::ranges::count(kRefusals, status) > 0 ? Outcome::kRefused : Outcome::kFailed;
}

uint64_t take_varint(std::string_view* bytes) {
  uint64_t value = 0;
  for (int shift = 0; shift < 64 && !bytes->empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(bytes->front());
    bytes->remove_prefix(1);
    value |= uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) break;
  }
  return value;
}

// Returns partial_success.rejected_log_records of an ExportLogsServiceResponse.
uint64_t rejected_records(std::string_view body) {
  constexpr uint64_t kPartialSuccessTag = 0x0A, kRejectedTag = 0x08, kErrorMessageTag = 0x12;
  if (take_varint(&body) != kPartialSuccessTag) return 0;
  const uint64_t size = take_varint(&body);
  body = body.substr(0, size);
  uint64_t tag = take_varint(&body);
  if (tag == kErrorMessageTag) {
    const uint64_t length = take_varint(&body);
    body.remove_prefix(std::min<uint64_t>(length, body.size()));
    tag = take_varint(&body);
  }
  return tag == kRejectedTag ? take_varint(&body) : 0;
}

// Slack's API, Telegram and Uptime Kuma have `ok`, Rocket.Chat `success`, and PagerDuty `status`.
bool reports_failure(const boost::json::value& json) {
  return !flag_in(json, "ok", true) || !flag_in(json, "success", true) ||
         text_in(json, "status") == "error" || text_in(json, "status") == "invalid event";
}

// Relays and test receivers stand in for services, and confirm in one of these ways.
bool is_plain_confirmation(std::string_view body, const boost::json::value& json) {
  const std::string word = to_lower(json.is_object() ? text_in(json, "status") : body);
  return body.empty() || body == "{}" || word == "ok" || word == "success" || word == "accepted" ||
         flag_in(json, "ok") || flag_in(json, "success");
}

// The other types are spoken by many products, each with its own answer.
bool lacks_confirmation(Type type, int status, std::string_view body,
                        const boost::json::value& json) {
  constexpr int kAccepted = 202;
  if (is_plain_confirmation(body, json)) return false;
  if (type == Type::kNtfy || type == Type::kDiscord) return text_in(json, "id").empty();
  return type == Type::kTelegram || (type == Type::kPagerDuty && status != kAccepted);
}

// `why` is the rest of a sentence after the status.
Receipt receipt_of_2xx(Type type, size_t count, const ClientAnswer& answer,
                       const boost::json::value& json) {
  constexpr std::string_view kTeamsFailure = "Webhook message delivery failed";
  constexpr std::string_view kTeamsStatus = "returned HTTP error ";
  const std::string_view body = trimmed(answer.body);
  if (answer.diverted && is_web_page(answer))
    return {Outcome::kFailed, " with a web page after a redirect; check the URL and its login"};
  if (type == Type::kWebhook) return {};
  if (body.starts_with(kTeamsFailure)) {
    const size_t at = body.find(kTeamsStatus);
    const auto digits = at == body.npos ? "" : body.substr(at + kTeamsStatus.size(), 3);
    return {outcome_of_status(parse_integer<int>(digits).value_or(0)), ", but Teams failed"};
  }
  if (type == Type::kJson) return {};
  if (is_web_page(answer)) return {Outcome::kFailed, " with a web page; check the URL"};
  if (const uint64_t rejected = type == Type::kOtlp ? rejected_records(answer.body) : 0) {
    if (rejected >= count) return {Outcome::kRefused, ", but rejects the records"};
    return {Outcome::kPartlyRejected,
            fmt::format(", but rejects {} of {} records", rejected, count)};
  }
  // These are the answers of healthchecks.io and PRTG.
  if (body == "OK (not found)" || text_in(json, "Matching Sensors") == "0")
    return {Outcome::kFailed, ", but has no such check; check the URL"};
  if (body == "OK (rate limited)")
    return {Outcome::kFailed, ", but ignores the request because of its rate limit"};
  if (reports_failure(json)) {
    const bool is_too_long = text_in(json, "error") == "msg_too_long";
    const auto status = static_cast<int>(number_in(json, "error_code"));
    return {is_too_long ? Outcome::kTooLarge : outcome_of_status(status), ", but reports an error"};
  }
  if (lacks_confirmation(type, answer.status, body, json))
    return {Outcome::kFailed, ", but not as this service confirms a message; check the URL"};
  return {};
}

Receipt receipt_of_mail(const ClientAnswer& answer) {
  constexpr int kLoginRequired = 530;
  if (answer.status / 100 == 2) return {};
  if (answer.status == 0 && !answer.recipient_replies.empty()) {
    const int reply = answer.recipient_replies.begin()->second;
    const char* what = reply / 100 == 4 ? "defers the recipients"
                                        : "refuses the sender or the recipients, or needs a login";
    return {Outcome::kFailed, fmt::format("the mail server {} ({})", what, reply)};
  }
  const bool is_permanent = answer.status / 100 == 5;
  return {is_permanent && answer.status != kLoginRequired ? Outcome::kRefused : Outcome::kFailed,
          fmt::format("the mail server {} the e-mail ({})", is_permanent ? "refuses" : "defers",
                      answer.status)};
}

}  // namespace

// The type text/html alone proves nothing: Flask and Express give it to a plain "ok".
bool is_web_page(const ClientAnswer& answer) {
  constexpr std::string_view kBlanksAndByteOrderMark = " \t\r\n\xEF\xBB\xBF";
  const std::string text = to_lower(trimmed(answer.body, kBlanksAndByteOrderMark));
  if (text.starts_with("<!doctype html") || (text.starts_with('<') && text.contains("<html")))
    return true;
  return to_lower(answer.header("content-type")).contains("html") && text.contains('<');
}

Receipt receipt_of(Type type, size_t count, const Result<ClientAnswer>& answer, bool may_quote) {
  constexpr size_t kMaxQuoteBytes = 200;
  if (!answer) return {Outcome::kFailed, answer.error().message};
  if (type == Type::kEmail) return receipt_of_mail(*answer);
  boost::system::error_code ignored;
  const boost::json::value json = boost::json::parse(answer->body, ignored);
  const bool is_2xx = answer->status / 100 == 2;
  Receipt out = is_2xx ? receipt_of_2xx(type, count, *answer, json)
                       : Receipt{outcome_of_status(answer->status)};
  if (out.outcome == Outcome::kDelivered) return out;
  out.why = fmt::format("{}{}{}", phrase::kTargetAnswers, answer->status, out.why);
  const std::string_view start = utf8_prefix(answer->body, kMaxQuoteBytes);
  const std::string line = printable(start.substr(0, start.find_first_of("\r\n")));
  if (may_quote && !answer->from_inside && !line.empty()) out.why += ": " + line;
  // Telegram documents the pause only in the body.
  const int64_t pause = number_in(object_in(json, "parameters"), "retry_after");
  if (pause > 0) out.retry_after = std::chrono::seconds(std::min<int64_t>(pause, INT32_MAX));
  if (auto header = retry_after(*answer)) out.retry_after = *header;
  return out;
}

}  // namespace kubus::bridge
