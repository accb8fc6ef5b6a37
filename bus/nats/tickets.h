// Tickets let a machine onto the bus without a reload of a server, whose cost grows with the
// cluster. A ticket is a JWT with an agent's permissions and its public key, signed by the store.
// It is useless without the private key, which the agent derives from the machine's password.
//
// nats-server accepts either JWTs or users of its configuration, so tickets have a server of their
// own. See agents/machine/bus_users/README.md. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// So many machines are added by a reload. Smaller clusters need no further server or port.
inline constexpr size_t kMachinesWithoutTickets = 16;

// Annotations of a NodeCredential; both are JSON objects by actor. The machine sends its keys, and
// the store keeps them only if it issues tickets. The tickets are only in its answer.
inline constexpr const char* kKeysAnnotation = "kubus.io/bus-keys";
inline constexpr const char* kTicketsAnnotation = "kubus.io/bus-tickets";

using AgentKeys = std::map<std::string, std::string>;  // public keys by actor

// Which tickets a server accepts.
struct TicketRules {
  uint64_t after = 0;             // only those of later revisions
  std::set<std::string> revoked;  // public keys
  friend bool operator==(const TicketRules&, const TicketRules&) = default;
};

// Returns the port of the server for tickets, or 0 if there can be none.
uint16_t ticket_port(uint16_t nodes_port);

// Returns the value of kKeysAnnotation.
std::string keys_of(const std::string& node, std::string_view password);
// Returns nothing unless the text has a valid key for each agent of the node.
AgentKeys parse_keys(const std::string& node, std::string_view text);

struct TicketHolder {
  std::string node;
  bool ingress = false;
  AgentKeys keys;
  uint64_t revision = 0;  // that created its NodeCredential
};
// Returns the value of kTicketsAnnotation. `secret`: one that only the control plane has.
std::string issue_tickets(const ClusterName& cluster, std::string_view secret,
                          const TicketHolder& holder);

// Returns the name of the account that all tickets belong to.
std::string ticket_account(std::string_view secret);
// Returns the part of a server's configuration that makes it accept tickets.
std::string ticket_authorization(std::string_view secret, const TicketRules& rules);

}  // namespace kubus::bus
