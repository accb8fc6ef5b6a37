// Restarts the components of this machine with the programs of an installation.
#pragma once

#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Whether the supervisor and the store run the present files of this program's installation.
bool runs_own_installation(const Layout& layout);
// Whether the supervisor is the main process of the installed systemd service.
bool runs_as_service(const Layout& layout);
// Blocks until the components have run for some seconds and the node is Ready. Containers keep
// running. `service`: systemd restarts the supervisor, so that it still watches it afterwards.
Status restart_components(Session& session, const std::string& installation, bool service);

}  // namespace kubus::machine
