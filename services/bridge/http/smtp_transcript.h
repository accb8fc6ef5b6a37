// Collects the replies of an SMTP session that libcurl doesn't report. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::bridge {

struct SmtpTranscript {
  enum class Step : uint8_t { kOther, kGreeting, kRecipient, kContent };

  // Each takes one line. Commands must not be pipelined.
  void add_command(std::string_view line);
  void add_reply(std::string_view line);

  Step step = Step::kOther;                       // the command that awaits a reply
  std::set<std::string, std::less<>> mechanisms;  // that the server offers, in lower case
  std::vector<int> recipient_replies;             // in the order of the commands
  int content_reply = 0;                          // 0: there was none
};

}  // namespace kubus::bridge
