// Decides which workloads and Services hold the ports of a node. Pure.
#pragma once

#include <functional>

#include "services/common/kinds/machine_ports/owners.h"

namespace kubus::controllers::portowners {

struct Holders {
  machine_ports::Uses all;
  bool has_absent = false;  // some have a port only because they may return
};

// `present`: the uses that get connections now. A holder that isn't among them keeps its port while
// `returns` is true for it, unless the port has another user or was reassigned.
Holders next_holders(const machine_ports::Record& record, const machine_ports::Uses& present,
                     const std::function<bool(const machine_ports::Use&)>& returns);

}  // namespace kubus::controllers::portowners
