// The rules for Nodes under a vendor's cloud controller. The store applies them, so a machine needs
// no option, and may be of an earlier release.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Gives a Node the taint's value and the annotation that Kubernetes' kubelet would set. Keeps the
// InternalIPs of our kubelets when others write the addresses.
Step prepare_cloud_node(Scope& s, Draft* draft);
// Removes the machine's access with its Node, if the Node has a providerID and isn't Ready.
Step end_access_of_server(Scope& s, Draft* removed);

}  // namespace kubus::store
