// A control plane on several machines: what this machine keeps about it in DIR/control-plane.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"
#include "agents/machine/state/disk.h"

namespace kubus::machine {

// The bus user with which a machine asks another for its MachineList when they have no route.
inline constexpr const char* kPeerUser = "peer";

// Fixed when the machine becomes a member.
struct ControlPlane {
  std::string member;
  uint16_t route_port = 0;
  // The rest is equal on all machines.
  std::string first_node;   // the one without a NodeCredential; "" : none
  std::string api_address;  // held by the leader's machine; "" : none
  bool ingress = false;     // whether the first machine served Ingresses
  std::string peer_password;
};

struct PlaneMachine {
  std::string name, address;
  uint16_t nodes_port = 0, route_port = 0;

  std::string nodes_url() const { return "tls://" + address + ":" + std::to_string(nodes_port); }
  friend bool operator==(const PlaneMachine&, const PlaneMachine&) = default;
};

// Nodes that joined keep it too.
struct MachineList {
  uint64_t epoch = 0;                  // grows when one machine founds the control plane again
  std::vector<PlaneMachine> machines;  // the oldest first

  const PlaneMachine* find(const std::string& name) const;
  std::vector<std::string> nodes_urls() const;
  friend bool operator==(const MachineList&, const MachineList&) = default;
};

struct PlaneFiles {
  std::string dir;

  explicit PlaneFiles(const Layout& layout) : dir(layout.dir + "/control-plane") {}
  std::string settings() const { return dir + "/settings.json"; }
  std::string machines() const { return dir + "/machines.json"; }
  // The id under which the leader has listed this machine's store.
  std::string member_id() const { return dir + "/member-id"; }
  // Exists if the machine is no longer a member, and contains the reason.
  std::string removed() const { return dir + "/removed"; }
  // Exists while the machine reaches no leader. It then accepts no nodes, so they try another.
  std::string isolated() const { return dir + "/isolated"; }
  // Exists if the next start must make this machine the only member.
  std::string found() const { return dir + "/found"; }
  // The same, but only if the restore has succeeded.
  std::string restored() const { return dir + "/restored"; }
};

bool is_replicated(const Layout& layout);
// nullopt: the control plane isn't replicated, or doesn't run here. kBadRequest: the file is
// malformed.
Result<std::optional<ControlPlane>> read_control_plane(const Layout& layout);
Status write_control_plane(const Layout& layout, const ControlPlane& plane);

// Empty if there is no file. kBadRequest: it is malformed.
Result<MachineList> read_machine_list(const Layout& layout);
Status write_machine_list(const Layout& layout, const MachineList& list, Disk& disk = real_disk());

PlaneMachine own_machine(const ClusterConfig& config, const ControlPlane& plane);
// Returns 4226 if that port of the address is free, else another one.
uint16_t choose_route_port(const std::string& address);
// kForbidden, with the way to join again, if this machine is no longer a member.
Status check_not_removed(const Layout& layout);

}  // namespace kubus::machine
