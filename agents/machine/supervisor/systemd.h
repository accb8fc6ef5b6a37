// Runs a cluster under a systemd service: the package's, or one that is written to /run.
//
// Each service runs `kubus up --wait 0`, so programs of every release work with every release's
// unit. `kubus up` in a terminal prepares the cluster itself, starts the service, and hands its
// claims to the service's `kubus up`, which then only starts the supervisor.
#pragma once

#include <string>

#include "agents/machine/state/layout.h"
#include "agents/machine/supervisor/environment.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Whether a service can run the cluster: this process is root in the namespaces of a running
// systemd, and KUBUS_SERVICE isn't "off".
bool can_use_systemd();
// Returns the service whose start or stop command this process is; "" if it isn't one.
const std::string& controlled_service();

// Starts the supervisor of a prepared cluster under its service. Returns the service's name.
Result<std::string> start_service(const Layout& layout);
// For the command of a service: receives the claims of a waiting start_service(). Returns false if
// none waits.
bool take_over_start(const Layout& layout);
// For the command of a service: returns its variables, and those of the last start_service().
Variables service_variables(const Layout& layout);
// For the command of a service: arranges `kubus down` for the machine's shutdown.
Status protect_pods(const Layout& layout);
// Reverts protect_pods().
void end_protection(const Layout& layout);
// Stops the cluster's service, and removes it if it is in /run.
Status stop_services(const Layout& layout);

// Returns the unit file of a service that runs `program up` for the state directory.
std::string service_unit(const std::string& program, const Layout& layout);

}  // namespace kubus::machine
