// Names that Queues have in common with their Secrets.
#pragma once

#include <string_view>

namespace kubus::queues {

// The label of the Secrets with credentials of Queues; its value is the Queue's name.
inline constexpr std::string_view kSecretLabel = "kubus.io/queue";

}  // namespace kubus::queues
