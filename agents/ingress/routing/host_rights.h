// Which objects may serve a host. Hosts are written as in the Model. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/hosts/owners.h"

namespace kubus::ingress {

struct HostRights {
  acme::HostOwners reserved = {};  // these hosts get only their namespace's certificates
  hosts::Owners owners = {};
  bool is_exclusive = false;  // otherwise, only `reserved` keeps other namespaces out

  // `settings` may be empty. `objects`: the Ingresses and Gateways of Kubus, and all routes.
  static HostRights of(const Object& settings, const std::vector<Object>& leases,
                       const std::vector<Object>& objects);

  // Returns why the object can't use the host; "": it can. `gateway_ns`: that of the Gateway
  // through which a route would serve it.
  std::string refusal(const std::string& host, const Object& object,
                      std::string_view gateway_ns = "") const;
  // Returns what refusal() would if hosts were exclusive.
  std::string conflict(const std::string& host, const Object& object,
                       std::string_view gateway_ns = "") const;
};

}  // namespace kubus::ingress
