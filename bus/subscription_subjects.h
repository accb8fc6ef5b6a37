// The subjects on which Subscriptions with a NATS target publish.
#pragma once

#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// Returns "kubus.<cluster>.subscription.<namespace>". The namespace is that of the Subscription.
inline std::string subscription_root(const Subjects& subjects, std::string_view ns) {
  return subjects.prefix() + "subscription." + escape_token(ns);
}

// Matches the messages of a namespace's Subscriptions; of all namespaces if `ns` is empty.
inline Pattern subscription_messages(const Subjects& subjects, std::string_view ns) {
  return Pattern::given(ns.empty() ? subjects.prefix() + "subscription.>"
                                   : subscription_root(subjects, ns) + ".>");
}

}  // namespace kubus::bus
