// The server of Queues: a nats-server apart from the bus, which runs while the cluster has Queues.
#pragma once

#include <array>
#include <string>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Writes the server's configuration, in which kubus-cloud replaces the accounts.
Status write_queue_server_config(const ClusterConfig& config, const Layout& layout,
                                 const std::string& admin_password);

using NatsVersion = std::array<int, 3>;
// Runs the program to ask it.
Result<NatsVersion> nats_server_version(const std::string& program);

// The program, as the user chose it or found on PATH; "" : there is none.
std::string queue_server_program(const ClusterConfig& config);
// Why that program can't serve Queues, with the remedy; "" : it can.
std::string queue_server_problem(const ClusterConfig& config);

}  // namespace kubus::machine
