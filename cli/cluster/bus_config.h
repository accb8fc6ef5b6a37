// The bus server's configuration in the state directory, made from config.json, the cluster's own
// users and the last known User objects.
#pragma once

#include "cli/cluster/config.h"

namespace kubus::cli {

// The bytes that may wait in the server for one slow client. From half of them on it delays the
// store, and so everybody: they must outlast the ten seconds after which it drops such a client.
size_t bus_buffer_bytes(const ClusterConfig& config);

// Also creates missing credentials. The server reads the file when it starts and on SIGHUP.
Status write_bus_config(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::cli
