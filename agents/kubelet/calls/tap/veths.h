// The veths that lead from this network namespace to others.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

struct Veth {
  int index = 0, peer_index = 0, peer_namespace_id = 0;
};

Result<std::vector<Veth>> list_veths();
// Returns whether the other end has one of these addresses.
bool leads_to(const Veth& veth, const std::vector<std::string>& addresses);
// Adds the qdisc that holds filters for both directions, unless the veth has it.
Status add_clsact(const Veth& veth);

}  // namespace kubus::kubelet
