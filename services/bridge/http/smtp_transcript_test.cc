#include "services/bridge/http/smtp_transcript.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace kubus::bridge {
namespace {

TEST(SmtpTranscript, AssignsEachFinalReplyToItsCommand) {
  SmtpTranscript session;
  for (const std::string_view line : {"220 auth x", "EHLO a",      "250-AUTH GSSAPI login",
                                      "250 SIZE",   "AUTH LOGIN",  "334 x",
                                      "DATAx",      "235 ok",      "MAIL FROM:<a>",
                                      "250 ok",     "RCPT TO:<b>", "450-full",
                                      "450 later",  "RCPT TO:<c>", "250",
                                      "DATA",       "354 go",      "554-spam",
                                      "554 no",     "QUIT",        "221 bye",
                                      "4"}) {
    const std::string sent = std::string(line) + "\r\n";
    line.front() <= '9' ? session.add_reply(sent) : session.add_command(sent);
  }
  EXPECT_THAT(session.mechanisms, ::testing::ElementsAre("gssapi", "login"));
  EXPECT_THAT(session.recipient_replies, ::testing::ElementsAre(450, 250));
  EXPECT_EQ(session.content_reply, 554);
}

}  // namespace
}  // namespace kubus::bridge
