// Records from and to the wire format, by ldns. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/dns/zone/message.h"
#include "agents/dns/zone/records.h"
#include "schemas/lib/base/result.h"

namespace kubus::dns {

// Seconds for which clients may keep what the cluster answers.
constexpr uint32_t kTtl = 5;

// Returns the namespace of a client with containers::kDockerResolver, and "" for any other client.
// It is called only if the answer may depend on it.
using ClientNamespace = std::function<std::string()>;

struct Question {
  std::string_view name;  // in wire format
  uint16_t type = 0;
  ClientNamespace client_namespace = {};  // may be empty
};

// `answers`: records of the question's name. `additional`: records that spare the client another
// question.
SharedReply encode(const Question& question, const std::vector<const Record*>& answers,
                   const std::vector<const Record*>& additional);

// Returns an answer without records: the name, or the type for this name, doesn't exist. It fits
// every question.
SharedReply encode_absence(ResponseCode code, const Record& authority);

// Returns a question to another server.
std::string encode_query(const Question& question, uint16_t id, bool dnssec);

// An answer of another server.
struct Received {
  SharedReply reply;
  bool truncated = false;
  uint32_t lifetime = 0;  // seconds for which it may be kept; 0: not at all
};
// kInvalid: the message is malformed or answers another question.
Result<Received> decode(ByteView message, const Question& question, uint16_t id);

// Returns the answer for a name that is an alias: its CNAME record, then what `target` answered.
SharedReply encode_alias(const Question& question, const Record& alias,
                         const Question& target_question, const Reply& target);

}  // namespace kubus::dns
