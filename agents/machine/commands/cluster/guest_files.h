// The files with which a machine becomes a guest node: the settings of Kubernetes' kubelet, of
// kube-proxy and of flanneld, and a script that starts each. Pure.
#pragma once

#include <map>
#include <string>

#include "schemas/lib/token/join.h"

namespace kubus::machine::commands {

// The texts go into scripts as they are, so the store must have accepted the name and the address.
struct Invitation {
  std::string name, address;
  bool for_windows = false;
  token::JoinToken token;
  std::string api_url, ca_pem;
  std::string pod_range, service_range, dns_address;  // IPv4
};

// Returns the contents by the files' names.
std::map<std::string, std::string> guest_files(const Invitation& invitation);

}  // namespace kubus::machine::commands
