// NodePorts on 127.0.0.1. Packets from there may leave the machine only with the kernel setting
// route_localnet, which would also let neighbours reach programs that listen on 127.0.0.1. So rules
// in a table that all clusters on the machine share drop what arrives from outside with such an
// address, before any address is rewritten.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::proxy {

// Writes these rules, then changes the setting. `user`: the name of a cluster's table. May be
// repeated. kUnavailable: the setting can't be changed.
Status open_localnet(const std::string& user);
// Whether the kernel has the rules.
bool is_localnet_guarded(const std::string& user);
// Without other users, restores the setting and removes the rules.
Status close_localnet(const std::string& user);

}  // namespace kubus::proxy
