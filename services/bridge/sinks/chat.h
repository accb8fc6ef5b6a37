// Messages as lines of text for people, in the markup and within the size that a target accepts.
// Users' text can't mention, link or format in any of them. Pure.
#pragma once

#include <string>

#include "services/bridge/sinks/formats.h"
#include "services/common/kinds/targets/address.h"

namespace kubus::bridge {

// Returns a line for each of the first messages, and counts the others.
std::string chat_text(targets::Type type, Messages messages);

// Returns the JSON for Slack, ntfy, Telegram, Discord or PagerDuty, which takes one message.
// `source` identifies the cluster.
std::string service_body(targets::Type type, const targets::Address& address, Messages messages,
                         std::string_view source);

// Returns an e-mail with its headers. Those about one subject form a thread. `unique` consists of
// letters, digits and hyphens.
std::string mail_text(const targets::Address& address, Messages messages, std::string_view unique,
                      int64_t now_ns);

}  // namespace kubus::bridge
