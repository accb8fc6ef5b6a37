// How a node reports that it lacks only a network plugin.
#pragma once

#include <string_view>

namespace kubus {

// The start of the message of the Node's condition Ready=False. A directory follows.
inline constexpr std::string_view kNoNetworkPlugin =
    "no CNI plugin has written a valid configuration to ";

}  // namespace kubus
