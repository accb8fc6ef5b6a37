// The users of the bus as which the agents of a node connect, with their rights.
#pragma once

#include <string>
#include <vector>

#include "bus/nats/server_config.h"

namespace kubus::machine {

// `ingress`: whether the node serves Ingresses.
std::vector<bus::BusUser> node_users(const std::string& node, bool ingress);

}  // namespace kubus::machine
