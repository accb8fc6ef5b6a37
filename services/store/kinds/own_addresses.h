// Keeps objects from taking the addresses at which the cluster serves its visitors, its API and its
// bus. Nodes translate addresses before their own programs get a packet, so a Service or a hostPort
// there would get all that traffic.
#pragma once

#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

struct AddressOwner {
  std::string name;  // "node/NAME" or "the API"
  bool is_control_plane = false, is_node = false;
};
std::optional<AddressOwner> owner_of_address(const Context& ctx, std::string_view address);

// kForbidden: the Service gains such an external address and port. `before` is null on create.
Status check_external_ips(const Context& ctx, const json::object* before,
                          const json::object& service);
// kForbidden: a hostPort of the new Pod would get the visitors of ClusterSettings' ingressAddress.
// A namespace that enforces the Pod Security level "privileged" is exempt.
Status check_visitors_ports(const Context& ctx, const json::object& pod);
// kForbidden: a host port of the new Pod belongs to the machine or to another namespace, on the
// node that the Pod names, or on all nodes if the Pod has no controller. Others wait for the
// scheduler. Also if it is the node port of another namespace's Service.
Status check_port_owners(const Context& ctx, const json::object& pod);
// Returns the refusal if the machine or another namespace owns that port of a node; otherwise "".
std::string refusal_of_node_port(const Context& ctx, int port, const std::string& protocol);

}  // namespace kubus::store::kinds
