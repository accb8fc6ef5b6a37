// The exception from the order of messages, for all adapters of the bus.
#pragma once

#include <string_view>

namespace kubus::bus {

// Returns true for the store's subscription to requests, for a member's subscription to the
// messages of Raft, and for a subscription to a single reply subject. Their messages are in order,
// but may arrive before earlier ones of other subscriptions.
inline bool may_overtake(std::string_view pattern) {
  if (pattern.starts_with("kubus.replay.")) return false;  // the cluster's name has two tokens
  size_t cluster = pattern.find('.') + 1;
  std::string_view rest = pattern.substr(pattern.find('.', cluster) + 1);
  if (rest.starts_with("member.inbox.")) return rest.ends_with(".log");
  return rest == "api.>" || (rest.starts_with("reply.") && rest.find_first_of("*>") == rest.npos);
}

}  // namespace kubus::bus
