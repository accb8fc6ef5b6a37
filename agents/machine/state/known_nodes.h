// A copy of the NodeCredentials on disk. With it the bus server accepts the machines that joined as
// soon as it starts, before the store does.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"
#include "bus/nats/tickets.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct KnownNode {
  std::string name;
  std::string password_hash;
  bool ingress = false;
  std::string keys = {};  // the value of bus::kKeysAnnotation
  friend bool operator==(const KnownNode&, const KnownNode&) = default;
};

// Empty if there is no file yet. kBadRequest if it is malformed.
Result<std::vector<KnownNode>> read_known_nodes(const Layout& layout);
Status write_known_nodes(const Layout& layout, const std::vector<KnownNode>& nodes,
                         Disk& disk = real_disk());

struct AcceptedTickets : bus::TicketRules {
  std::string history;  // see bus/nats/ticket_history.h
  friend bool operator==(const AcceptedTickets&, const AcceptedTickets&) = default;
};

// The files of the server for tickets. It runs only while there are rules.
std::string tickets_bus_config(const Layout& layout);
Result<std::optional<AcceptedTickets>> read_ticket_rules(const Layout& layout);
Status write_ticket_rules(const Layout& layout, const std::optional<AcceptedTickets>& rules,
                          Disk& disk);

}  // namespace kubus::machine
