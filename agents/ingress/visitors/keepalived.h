// The keepalived that agrees with the other machines by VRRP on who holds the visitors' address.
// Like haproxy it runs on its own, so the address stays while the agent restarts. The functions
// block, and need root.
#pragma once

#include <string>

#include "agents/ingress/visitors/folder.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress::visitors {

struct Candidacy {
  ip::Address shared, own;
  std::string interface;
  int haproxy = 0;  // the process without which the machine must not hold the address
};
// Pure.
std::string keepalived_config(const Candidacy& candidacy);

// Starts keepalived, unless it already runs with these values.
Status run_keepalived(const Folder& folder, const ip::Address& shared, int haproxy);
// Another machine then takes the address within half a second.
void stop_keepalived(const Folder& folder);

// Returns the interface on which keepalived has put the address; "": another machine has it.
std::string holding_interface(const ip::Address& shared);

}  // namespace kubus::ingress::visitors
