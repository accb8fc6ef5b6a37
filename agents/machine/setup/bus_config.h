// The bus server's configuration in the state directory, made from config.json, the cluster's own
// users and the last known User objects.
#pragma once

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Returns the memory from which on the main server collects its garbage eagerly.
size_t bus_memory_bytes(const ClusterConfig& config);

// Removes the files of event streams from before the last `stream disable --delete`.
void remove_deleted_streams(const ClusterConfig& config, const Layout& layout);

// Also creates missing credentials. The server reads the file when it starts and on SIGHUP.
Status write_bus_config(const ClusterConfig& config, const Layout& layout);
// Makes the next configuration measure the room for the event stream. No bus server may be running.
void reset_stream_limit(const Layout& layout);

}  // namespace kubus::machine
