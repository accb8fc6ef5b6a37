// The local server of `kubus ui`: the page, the login by code, and the guards of the port.
#pragma once

#include <string>

#include "bus/host/host.h"
#include "cli/command/verb.h"
#include "services/common/http/http.h"

namespace kubus::cli {

// The source of the page's data.
struct UiBackend {
  std::string mode;  // "local" or "file"
  std::string name;  // of the cluster or the file
  // Answers requests outside /ui, on the host's loop. It gets only those with the secret.
  http::HttpServer::Handler api;
};

// Listens on --port, prints the address, opens a browser and runs the host's loop until it is
// stopped. kUnavailable: the port is in use.
Status serve_ui(const Invocation& call, bus::Host& host, UiBackend backend);

}  // namespace kubus::cli
