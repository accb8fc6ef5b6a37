// Variants of a main file, for starts that must not use its ports.
#pragma once

#include <string>

namespace kubus::ingress {

// Returns the text for a haproxy that listens on Unix sockets in its directory. It runs the Lua
// file `script`.
std::string for_trial(const std::string& text, const std::string& script);

// Returns the text without the frontends of Gateways whose ports another program uses now. If there
// are any, it has another id.
std::string without_busy_ports(const std::string& text);

}  // namespace kubus::ingress
