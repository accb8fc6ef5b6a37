#include "services/common/net/messages/messages.h"

#include <gtest/gtest.h>

#include "services/common/net/messages/answer_parser.h"

namespace kubus::http {
namespace {

TEST(RequestHead, StatesTheLengthOnce) {
  EXPECT_EQ(request_head("GET", "/", {{"Host", "h"}}, 0), "GET / HTTP/1.1\r\nHost: h\r\n\r\n");
  EXPECT_EQ(request_head("POST", "/", {{"content-Length", "9"}}, 0),
            "POST / HTTP/1.1\r\nContent-Length: 0\r\n\r\n");
}

TEST(AnswerParser, OnlyAnAnswerWithoutALengthEndsWithItsConnection) {
  auto fault_after = [](std::string_view text) {
    AnswerParser parser(false);
    return parser.feed(text) && parser.finish() ? "" : parser.fault().message();
  };
  EXPECT_EQ(fault_after(""), "end of stream");
  EXPECT_EQ(fault_after("HTTP/1.1 200 OK\r\n"), "partial message");
  EXPECT_EQ(fault_after("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na"), "partial message");
  EXPECT_EQ(fault_after("HTTP/1.1 200 OK\r\n\r\na"), "");
}

TEST(AnswerParser, ReadsAnAnswerThatIsSplitAnywhere) {
  constexpr std::string_view kText =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
      "2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
  for (size_t at = 1; at < kText.size(); ++at) {
    AnswerParser parser(false);
    ASSERT_TRUE(parser.feed(kText.substr(0, at)));
    EXPECT_FALSE(parser.is_done());
    ASSERT_TRUE(parser.feed(kText.substr(at)));
    EXPECT_TRUE(parser.is_reusable());
    EXPECT_EQ(parser.answer().body, "abc");
  }
}

}  // namespace
}  // namespace kubus::http
