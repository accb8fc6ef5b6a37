// The bus server's configuration in the state directory, made from config.json, the cluster's own
// users and the last known User objects.
#pragma once

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Returns the size of the server's buffer for each client. A half-full buffer delays the store, so
// half of it should hold the events of ten seconds: then the server drops a stalled client.
size_t bus_buffer_bytes(const ClusterConfig& config);

// Also creates missing credentials. The server reads the file when it starts and on SIGHUP.
Status write_bus_config(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
