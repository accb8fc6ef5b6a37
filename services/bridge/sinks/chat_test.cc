#include "services/bridge/sinks/chat.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"

namespace kubus::bridge {
namespace {

Message naming(std::string_view value, int times = 1) {
  Message m = test_message("c", "shop", "s", 1);
  m.link = m.dashboard = "https://k.example/ui/";
  m.sentence = {};
  for (int i = 0; i < times; ++i) m.sentence.words("set ").value(value);
  return m;
}

TEST(Chat, UsersTextIsNoMarkup) {
  const std::vector messages{naming("`@everyone </code><b>")};
  EXPECT_THAT(chat_text(targets::Type::kTelegram, messages),
              ::testing::StartsWith("set <code>`@everyone &lt;/code&gt;&lt;b&gt;</code> <a href="));
  EXPECT_EQ(service_body(targets::Type::kDiscord, {}, messages, ""),
            R"x({"content":"set `'@everyone </code><b>` [Open](<https://k.example/ui/>)",)x"
            R"("allowed_mentions":{"parse":[]}})");
}

TEST(Chat, StaysWithinTheLimitsOfEachService) {
  for (const int length : {1, 3, 8, 100}) {
    const std::vector messages(50, naming(std::string(400, '"'), length));
    EXPECT_LE(chat_text(targets::Type::kDiscord, messages).size(), 2000U);
    EXPECT_LE(chat_text(targets::Type::kTelegram, messages).size(), 4096U);
    EXPECT_LE(service_body(targets::Type::kNtfy, {}, messages, "").size(), 8192U);
    EXPECT_THAT(chat_text(targets::Type::kDiscord, messages), ::testing::HasSubstr("more, in"));
  }
}

TEST(Chat, WarningsHideNoOutage) {
  std::vector messages(20, naming("warning"));
  Message& outage = messages.emplace_back(naming("outage"));
  outage.name = "web";
  outage.critical = true;
  EXPECT_THAT(chat_text(targets::Type::kNtfy, messages), ::testing::StartsWith("set outage"));
}

TEST(Chat, UsersTextAddsNoHeaderToAnEMail) {
  const std::vector messages{naming("ä\r\nBcc: x@example.org\r\n.\r\n", 50)};
  const std::string mail = mail_text({{}, {"a@example.org"}, "k@example.org"}, messages, "id", 0);
  EXPECT_THAT(mail, ::testing::StartsWith("Date: Thu, 01 Jan 1970 00:00:00 +0000\r\n"));
  EXPECT_EQ(mail.substr(0, mail.find("\r\n\r\n")).find("Bcc"), mail.npos);
  for (const std::string& line : split(mail, '\n')) EXPECT_LE(line.size(), 78U) << line;
}

TEST(Chat, AddressesNameTheirRecipients) {
  using targets::parse_address;
  const auto mail =
      parse_address(targets::Type::kEmail, "smtp://m?from=k@a.org&to=a+b@a.org,c%40a.org");
  EXPECT_THAT(mail->to, ::testing::ElementsAre("a+b@a.org", "c@a.org"));
  EXPECT_EQ(mail->url.port, "587");
  for (const char* bad :
       {"smtp://m?from=k@a.org", "smtp://m?from=k@a.org&to=a@a.org%0D%0ADATA",
        "https://m?from=k@a.org&to=a@a.org", "smtp://m?from=k@a.org&to=a@a.org&cc=b"})
    EXPECT_FALSE(parse_address(targets::Type::kEmail, bad).ok()) << bad;
  EXPECT_EQ(parse_address(targets::Type::kTelegram, "https://t/bot1:x?chat_id=-5")->url.target,
            "/bot1:x/sendMessage");
  EXPECT_EQ(parse_address(targets::Type::kNtfy, "https://n/sub/topic?auth=x")->url.target,
            "/sub/?auth=x");
  EXPECT_FALSE(parse_address(targets::Type::kNtfy, "https://n/").ok());
}

}  // namespace
}  // namespace kubus::bridge
