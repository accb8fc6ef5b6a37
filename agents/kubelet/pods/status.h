// The status of a Pod, computed from the runtime's state. Pure. The kubelet writes phase, reason,
// message, its own types of conditions, hostIP(s), podIP(s), startTime, observedGeneration and
// (init)containerStatuses; others write qosClass and nominatedNodeName.
#pragma once

#include <boost/json/value.hpp>
#include <string>

#include "agents/kubelet/pods/model.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

struct NodeFacts {
  std::string name, address, runtime_name;
  std::string ipv6_address = {};  // of the node; "" : none
};

// Returns the whole new status, based on the present one.
boost::json::object status_of(const Object& pod, const DesiredPod& desired,
                              const ObservedPod& observed, const PodMemory& memory,
                              const NodeFacts& node, int64_t now,
                              boost::json::storage_ptr storage = {});

// Whether the phase or the condition Ready changes: other components wait for those.
bool turns(const Object& pod, const boost::json::object& status);

// Returns the merge patch {"status": …}; "" if nothing changes. An error: `status` is malformed.
Result<std::string> status_patch(const Object& pod, const boost::json::value& status);

}  // namespace kubus::kubelet
