// Messages in the formats of the targets. Pure.
#pragma once

#include <span>
#include <string>

#include "services/bridge/sinks/message.h"
#include "services/common/kinds/targets/json_template.h"

namespace kubus::bridge {

using Messages = std::span<const Message>;

// Returns the CloudEvent of cloudevents::encode with the message in data.message; without the
// object if it would have more than `max_bytes`. Not for kLost.
std::string cloudevent_of(const Message& message, std::string_view source, size_t max_bytes);

// A chat message has a line for each of the first messages, and counts the others.
inline constexpr size_t kChatLines = 10;

// Returns the body for Alertmanager's /api/v2/alerts. The alert of a Problem has the same labels
// when it opens and when it is resolved. It ends kAlertLifetime after `now_ns` unless it is sent
// again.
inline constexpr std::chrono::minutes kAlertLifetime{10};
std::string alerts_body(Messages messages, const boost::json::object& labels, int64_t now_ns);

// Returns an ExportLogsServiceRequest in Protocol Buffers.
std::string otlp_body(Messages messages, int64_t now_ns);

std::string template_body(const Message& message, const targets::JsonTemplate& body);

// Returns the header webhook-signature of Standard Webhooks. `key` is decoded.
std::string webhook_signature(std::string_view key, std::string_view id, int64_t unix_seconds,
                              std::string_view body);

}  // namespace kubus::bridge
