// The sockets in haproxy's directory.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::ingress {

// Sends a line of commands, separated by ';', and returns all answers. kUnavailable: nobody
// answers.
Result<std::string> ask(const std::string& directory, const std::string& socket,
                        const std::string& commands);

// Read and write one of haproxy's variables. One that isn't set is 0.
Result<int> get_variable(const std::string& directory, const std::string& name);
Status set_variable(const std::string& directory, const std::string& name, int value);

// Returns a descriptor that listens without blocking, for any user who can reach the directory.
Result<int> listen_at(const std::string& directory, const std::string& socket);

// Returns a connected descriptor, without blocking.
Result<int> connect_at(const std::string& directory, const std::string& socket);

// The process that listens on the socket; 0: none, or one that starts or reloads.
int listener_of(const std::string& directory, const std::string& socket);

}  // namespace kubus::ingress
