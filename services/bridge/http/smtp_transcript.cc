#include "services/bridge/http/smtp_transcript.h"

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::bridge {

void SmtpTranscript::add_command(std::string_view line) {
  step = Step::kOther;
  if (line.starts_with("EHLO ")) step = Step::kGreeting;
  if (line.starts_with("RCPT TO:")) step = Step::kRecipient;
  if (trimmed(line) == "DATA") step = Step::kContent;
}

void SmtpTranscript::add_reply(std::string_view line) {
  constexpr size_t kCodeBytes = 3;
  constexpr int kSendContent = 354;
  const std::string text = to_lower(trimmed(line));
  const auto code = parse_integer<int>(std::string_view(text).substr(0, kCodeBytes));
  if (!code || text.size() < kCodeBytes) return;
  const std::string rest = text.substr(kCodeBytes);
  if (step == Step::kGreeting && (rest.starts_with("-auth ") || rest.starts_with(" auth "))) {
    const std::vector<std::string> names = split(rest.substr(sizeof "auth "), ' ');
    mechanisms = {names.begin(), names.end()};
  }
  if (rest.starts_with('-') || *code == kSendContent) return;  // the final reply follows
  if (step == Step::kRecipient) recipient_replies.push_back(*code);
  if (step == Step::kContent) content_reply = *code;
  step = Step::kOther;
}

}  // namespace kubus::bridge
