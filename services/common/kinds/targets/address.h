// The URL of a target. For some types it also names the recipient, so that whoever may not change
// the URL can't choose another one. Pure.
#pragma once

#include <string>
#include <vector>

#include "services/common/net/url/url.h"

namespace kubus::targets {

enum class Type : uint8_t {
  kWebhook,
  kSlack,
  kAlertmanager,
  kOtlp,
  kJson,
  kNats,
  kEmail,
  kNtfy,
  kTelegram,
  kDiscord,
  kPagerDuty,
  kHeartbeat,
};

// Returns whether people read the target's messages: it is a chat, or e-mail.
bool is_chat(Type type);

struct Address {
  // Where requests go. For e-mail, `tls` means TLS from the start, and otherwise STARTTLS.
  Url url;
  std::vector<std::string> to = {};  // mailboxes, one topic of ntfy, or one chat of Telegram
  std::string from = {};             // of e-mail
};

// Returns kBadRequest with the rest of a sentence about the URL, such as "names no topic". The
// message never quotes `text`, which can be a credential.
Result<Address> parse_address(Type type, std::string_view text);

// Returns "smtps://example.org:465" or "https://example.org": the part without credentials.
std::string origin_of(Type type, const Url& url);

}  // namespace kubus::targets
