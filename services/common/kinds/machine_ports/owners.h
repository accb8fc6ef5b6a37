// Who owns the ports of a machine (docs/reference/network.md#a-port-has-one-owner). Its Node has
// the record in annotations, so the scheduler, the store, the kubelet and the cloud controller all
// decide alike. Pure.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/object.h"

namespace kubus::machine_ports {

// Written by the kubelet: the ports on which programs listen.
inline constexpr std::string_view kListeners = "kubus.io/port-listeners";
// Written by the controller: the ports of workloads and Services, and "true" if the setting
// exclusivePorts is on.
inline constexpr std::string_view kHolders = "kubus.io/port-holders";
inline constexpr std::string_view kExclusive = "kubus.io/exclusive-ports";
// Written by an administrator, as in "ports.kubus.io/80-TCP". The value is a workload or kMachine.
inline constexpr std::string_view kAssignmentPrefix = "ports.kubus.io/";
// The reason of the Cause with which the store refuses a port.
inline constexpr std::string_view kRefusalReason = "PortTaken";

// The owners on the machine. All others are written "NAMESPACE/KIND/NAME", with a lower-case kind.
inline constexpr std::string_view kMachine = "machine", kIngress = "ingress", kKubus = "kubus";

struct Use {
  int port = 0;
  std::string protocol;
  std::string address;  // "": all
  std::string owner;
  bool host_network = false;  // the owner's own program listens on the port
  friend auto operator<=>(const Use&, const Use&) = default;

  bool overlaps(const Use& other) const;
  std::string_view ns() const;    // of the owner; "" for those on the machine
  std::string_view kind() const;  // the same
  std::string port_text() const;  // "80/TCP"
  std::string owner_text() const;
};
using Uses = std::vector<Use>;

// The text of an annotation has a line for each. Malformed lines are skipped.
std::string encode(const Uses& uses);
Uses decode(std::string_view text);
// Returns nullopt if that annotation isn't a valid assignment.
std::optional<Use> assignment_in(std::string_view key, std::string_view value);

// Returns the host ports of a Pod's spec.
Uses uses_in(JsonFields pod_spec, const std::string& owner);
// The same for a Pod, which may be empty. The owner is its workload, or else the Pod itself.
Uses uses_of(const Object& pod);
// Returns the ports of a Service's spec at each of the addresses.
Uses uses_at(JsonFields service_spec, const std::vector<std::string>& addresses,
             const std::string& owner);
// Returns those of the spec's externalIPs that are addresses of the Node.
std::vector<std::string> external_addresses_on(JsonFields service_spec, const Object& node);

// A port whose connections go to a holder, although a program of the machine listens on it.
struct Conflict {
  Use holder, listener;
};

struct Record {
  bool exclusive = false;
  Uses listeners = {}, holders = {}, assignments = {};
  friend bool operator==(const Record&, const Record&) = default;

  // The Node may be empty.
  static Record of(const Object& node);
  // Returns the owner that keeps `wanted` from the port; none while ports aren't exclusive. An
  // assignment comes first, then a holder, then a listener.
  std::optional<Use> obstacle_to(const Use& wanted) const;
  // The same without the owners in the namespace of `wanted`.
  std::optional<Use> foreign_obstacle_to(const Use& wanted) const;
  std::vector<Conflict> conflicts() const;
};

// Returns "port 80/TCP belongs to OWNER", and what to write instead. It has no comma.
std::string refusal_by(const Use& obstacle);

}  // namespace kubus::machine_ports
