// The kubeconfig that `up` writes: one cluster, one user with a client certificate, and the address
// of the bus in the cluster entry's extensions, unless the bus has no port.
#pragma once

#include <string>

#include "agents/machine/state/config.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {

std::string render_kubeconfig(const ClusterConfig& config, const Layout& layout,
                              const std::string& api_address, const std::string& ca_pem,
                              const pki::KeyPair& user);

}  // namespace kubus::machine
