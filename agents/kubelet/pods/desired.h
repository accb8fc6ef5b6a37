// The desired state that a Pod object describes. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/pods/model.h"
#include "schemas/lib/object.h"

namespace kubus::core::v1 {
struct Container;
}

namespace kubus::kubelet {

DesiredPod read_pod(const Object& pod);
// Returns the init, regular and ephemeral containers, in this order.
std::vector<const core::v1::Container*> containers_of(const Object& pod);
// Null: the Pod has no container of that name.
const core::v1::Container* container_of(const Object& pod, std::string_view name);
// Returns the container whose processes the ephemeral container `name` sees; "" : none.
std::string target_of(const Object& pod, std::string_view name);
// Returns why a node with this operating system rejects the Pod; nullopt: it fits.
std::optional<Eviction> os_mismatch(const Object& pod, const std::string& os);
// Whether the cluster needs the Pod to work.
bool is_critical(const Object& pod);
// Returns the fields of the Pod that this kubelet ignores, as paths; they are shown in a condition.
std::vector<std::string> not_acted_on(const Object& pod);

}  // namespace kubus::kubelet
