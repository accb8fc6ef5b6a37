// Runs `kubus ui`: the local port, its links and the browser.
#pragma once

#include <functional>
#include <string>

#include "cli/command/session.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli {

// The source of the page's data.
struct UiSource {
  std::string mode;               // "local" or "file"
  std::string name;               // "": the cluster's
  remote::Context context;        // the gateway, and the user's credentials
  std::function<Status()> check;  // optional; is called every second, and an error ends the command
};

// Listens on --port, prints a link, opens a browser and runs until the session is interrupted.
// kUnavailable: the port is in use, or the gateway can't be reached or has no dashboard.
Status serve_ui(const Invocation& call, Session& session, UiSource source);

}  // namespace kubus::cli
