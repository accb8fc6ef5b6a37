// The authorities that a TLS connection to the bus trusts, and its login. For nats_bus.cc.
#pragma once

#include <nats/nats.h>

#include <string>

namespace kubus::bus {

// Turns TLS on, with these authorities and without those of the system. `authorities`: a path, or
// the certificates themselves. It must be the first TLS option that is set.
natsStatus trust_only(natsOptions* options, const std::string& authorities);

// Connects as natsConnection_Connect does, but also returns if TLS fails during the login.
natsStatus log_in(natsOptions* options, natsConnection** connection);

}  // namespace kubus::bus
