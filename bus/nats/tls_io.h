// Makes libnats' reads and writes of a TLS connection safe. For nats_bus.cc.
#pragma once

#include <nats/nats.h>

namespace kubus::bus {

// Lets one thread read the connection while another writes it. Every TLS connection that log_in()
// opens needs this option.
natsStatus share_tls_between_threads(natsOptions* options);

// Connects as natsConnection_Connect does, but also returns if TLS fails during the login.
natsStatus log_in(natsOptions* options, natsConnection** connection);

}  // namespace kubus::bus
