// The authorities that a TLS connection to the bus trusts. For nats_bus.cc.
#pragma once

#include <nats/nats.h>

#include <string>

namespace kubus::bus {

// Turns TLS on, with these authorities and without those of the system. `authorities`: a path, or
// the certificates themselves. It must be the first TLS option that is set.
natsStatus trust_only(natsOptions* options, const std::string& authorities);

}  // namespace kubus::bus
