#include "services/bridge/sinks/receipt.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace kubus::bridge {
namespace {

using targets::Type;
using enum Receipt::Outcome;

Receipt::Outcome outcome_for(Type type, const ClientAnswer& answer, size_t count = 1) {
  return receipt_of(type, count, answer, true).outcome;
}

struct AnswerCase {
  Type type;
  int status;
  std::string body;
  Receipt::Outcome outcome;
};

TEST(Receipt, FollowsEachServicesSignOfSuccess) {
  const std::string teams =
      "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error ";
  const AnswerCase cases[] = {
      {Type::kSlack, 200, "1", kDelivered},
      {Type::kSlack, 200, R"({"success":true})", kDelivered},
      {Type::kSlack, 200, R"({"name":"spaces/a/messages/b","text":"<html>"})", kDelivered},
      {Type::kSlack, 200, R"({"success":false})", kFailed},
      {Type::kSlack, 200, R"({"ok":false,"error":"invalid_auth"})", kFailed},
      {Type::kSlack, 200, R"({"ok":false,"error":"msg_too_long"})", kTooLarge},
      {Type::kSlack, 200, teams + "429 with ContextId", kFailed},
      {Type::kSlack, 200, teams + "400 with ContextId", kRefused},
      {Type::kJson, 200, teams + "413 with ContextId", kTooLarge},
      {Type::kSlack, 200, "Webhook message delivery failed with error: no contact", kFailed},
      {Type::kSlack, 400, "invalid_payload", kRefused},
      {Type::kSlack, 410, "channel_is_archived", kFailed},
      {Type::kNtfy, 200, R"({"id":"a","event":"message"})", kDelivered},
      {Type::kNtfy, 200, R"({"version":"1"})", kFailed},
      {Type::kDiscord, 200, R"({"id":"1","content":"a"})", kDelivered},
      {Type::kDiscord, 200, "Welcome", kFailed},
      {Type::kTelegram, 200, R"({"ok":true,"result":{}})", kDelivered},
      {Type::kTelegram, 200, R"({"ok":false,"error_code":400})", kRefused},
      {Type::kTelegram, 200, "Welcome", kFailed},
      {Type::kPagerDuty, 202, R"({"dedup_key":"a"})", kDelivered},
      {Type::kPagerDuty, 202, R"({"status":"invalid event"})", kFailed},
      {Type::kPagerDuty, 200, "Welcome", kFailed},
      {Type::kAlertmanager, 200, R"({"status":"error"})", kFailed},
      {Type::kHeartbeat, 202, "Got it, thanks!", kDelivered},
      {Type::kHeartbeat, 200, "OK (not found)\n", kFailed},
      {Type::kHeartbeat, 200, "OK (rate limited)", kFailed},
      {Type::kHeartbeat, 200, R"({"ok":false,"msg":"Monitor not found or not active."})", kFailed},
      {Type::kHeartbeat, 200, R"({"status":"Ok","Matching Sensors":"0"})", kFailed},
      {Type::kWebhook, 200, R"({"ok":false})", kDelivered},
      {Type::kJson, 200, R"({"ok":false})", kDelivered},
      {Type::kWebhook, 303, "", kFailed},
      {Type::kEmail, 250, "", kDelivered},
      {Type::kEmail, 451, "", kFailed},
      {Type::kEmail, 530, "", kFailed},
      {Type::kEmail, 554, "", kRefused}};
  for (const AnswerCase& c : cases)
    EXPECT_EQ(outcome_for(c.type, {c.status, {}, c.body}), c.outcome) << c.status << " " << c.body;
}

TEST(Receipt, APageIsADeliveryOnlyAtTheOwnAddressOfAGenericReceiver) {
  const http::Headers html{{"content-type", "text/html; charset=utf-8"}};
  for (Type type :
       {Type::kWebhook, Type::kJson, Type::kSlack, Type::kAlertmanager, Type::kOtlp, Type::kNtfy,
        Type::kTelegram, Type::kDiscord, Type::kPagerDuty, Type::kHeartbeat}) {
    const bool is_generic = type == Type::kWebhook || type == Type::kJson;
    for (ClientAnswer page : {ClientAnswer{200, {}, "\xEF\xBB\xBF\n<!DOCTYPE HTML>"},
                              ClientAnswer{200, html, "Log in <form>"}}) {
      EXPECT_EQ(outcome_for(type, page), is_generic ? kDelivered : kFailed);
      page.diverted = true;
      EXPECT_EQ(outcome_for(type, page), kFailed);
    }
    for (const char* body : {"", "OK\n", "{}"})
      EXPECT_EQ(outcome_for(type, {200, html, body, true}), kDelivered) << body;
  }
}

TEST(Receipt, ReadsThePartialSuccessOfOtlp) {
  auto outcome = [](const char* body, size_t count) {
    return outcome_for(Type::kOtlp, {200, {}, body}, count);
  };
  EXPECT_EQ(outcome("\x0a\x05\x08\x02\x12\x01x", 3), kPartlyRejected);
  EXPECT_EQ(outcome("\x0a\x05\x12\x01x\x08\x02", 2), kRefused);
  EXPECT_EQ(outcome("\x0a\x03\x12\x01x", 1), kDelivered) << "only a warning";
  EXPECT_EQ(outcome("\x0a\xff\xff\x7f\x12\xff\xff", 1), kDelivered) << "cut off";
}

TEST(Receipt, NeverQuotesAnAnswerFromInsideTheCluster) {
  ClientAnswer answer{200, {}, R"({"ok":false,"rows":1})"};
  EXPECT_THAT(receipt_of(Type::kNtfy, 1, answer, true).why, ::testing::HasSubstr("rows"));
  answer.from_inside = true;
  EXPECT_EQ(receipt_of(Type::kNtfy, 1, answer, true).why,
            "the target answers 200, but reports an error");
}

TEST(Receipt, HasThePauseThatTelegramRequests) {
  const ClientAnswer answer{429, {}, R"({"ok":false,"parameters":{"retry_after":35}})"};
  EXPECT_EQ(receipt_of(Type::kTelegram, 1, answer, true).retry_after, std::chrono::seconds(35));
}

}  // namespace
}  // namespace kubus::bridge
