// What the agent, keepalived and `kubus-ingress --leave` share in haproxy's directory.
#pragma once

#include <set>
#include <string>

#include "agents/ingress/routing/model.h"

namespace kubus::ingress::visitors {

struct Folder {
  std::string haproxy;  // its directory

  std::string path() const { return haproxy + "/visitors"; }
  // The cluster's setting, for a start without the store.
  std::string address() const { return path() + "/address"; }
  // Has the id of the process that shuts the machine down.
  std::string leaving() const { return path() + "/leaving"; }
  // Exists while somebody checks the health URL.
  std::string checked() const { return path() + "/checked"; }

  // Returns the addresses and ports of haproxy's configuration. 0.0.0.0 stands for all addresses.
  std::set<Endpoint> listeners() const;
};

}  // namespace kubus::ingress::visitors
