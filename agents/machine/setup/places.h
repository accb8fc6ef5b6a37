// The ports and address ranges of a cluster: chosen when it is created, kept from then on, and
// claimed while it runs, so that clusters on one machine don't disturb each other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agents/machine/state/claims.h"
#include "agents/machine/state/config.h"

namespace kubus::machine {

// What the command line asks for. Port 0: any free one.
struct RequestedPlaces {
  std::optional<uint16_t> bus_port, api_port, nodes_port;
  std::optional<std::string> pod_cidr, service_cidr;
};

// Chooses for a new cluster: what is requested, else the default, else the next that is free.
// `config` must have its listen addresses, and its ranges set to the defaults. kBadRequest names
// the option that is wrong.
Status choose_places(const RequestedPlaces& requested, ClusterConfig* config, Claims* claims);

// Claims what an existing cluster has. Only ports can be changed. kConflict names the port that is
// in use, by whom, and the option that avoids it. Ranges stay even if another cluster uses them,
// because earlier versions gave all clusters the same: then it returns a warning, else "".
Result<std::string> keep_places(const RequestedPlaces& requested, ClusterConfig* config,
                                Claims* claims);

// Chooses the port on which the node serves logs and commands: 10250 or the next that is free.
Status choose_stream_port(ClusterConfig* config, Claims* claims);

// Chooses the port of the server of Queues, at each start: a Service leads to it.
Status choose_queues_port(ClusterConfig* config, Claims* claims);

// Chooses the ports on which other machines connect to the bus. kBadRequest: the cluster has an
// address that they can't reach.
Status accept_machines(uint16_t preferred, ClusterConfig* config, Claims* claims);

// Whether the node serves Ingresses, and on which ports of its address.
struct RequestedIngress {
  std::optional<bool> on;
  std::optional<uint16_t> http_port, https_port;
  bool all_addresses = false;
  bool decides_ipv6 = false;  // the configuration has the requested value
};

// Keeps the Ingress to the node's address if a program has one of its ports at another one. Returns
// a warning if all addresses were requested. Unless IPv6 was requested, it is turned off with them,
// and if its own ports aren't free. Call it only while haproxy doesn't run.
std::string fit_ingress_addresses(const RequestedIngress& requested, ClusterConfig* config);

// Decides for a new cluster: as requested; else yes, if haproxy is installed and the ports are
// free. Returns the reason if Ingresses aren't served although nobody said so, else "". kConflict:
// it is requested, but a port is in use.
Result<std::string> choose_ingress(const RequestedIngress& requested, ClusterConfig* config,
                                   Claims* claims);

// Changes an existing cluster as requested, and claims its ports. Returns a warning if another
// cluster has one of them, else "".
std::string keep_ingress(const RequestedIngress& requested, ClusterConfig* config, Claims* claims);

// kConflict if a requested port that the running cluster would change to is in use, or one of its
// ports at a new `address`.
Status check_new_ports(const RequestedPlaces& requested, const ClusterConfig& config,
                       const std::string& address = "");

// "port 4222 of the bus is in use by another program; …" if a port of this running cluster belongs
// to another program; "" if not.
std::string describe_lost_port(const ClusterConfig& config, const Layout& layout);

}  // namespace kubus::machine
