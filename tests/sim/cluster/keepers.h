// The keepers of agents/machine beside a replicated store: the processes "store-0-member",
// "store-0-users", … and "machine-agent-n1", …. Each machine has a real state directory, and a
// model of its supervisor and of its kernel's addresses.
#pragma once

#include <deque>

#include "agents/machine/state/control_plane.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {

struct MemberMachine;

struct FallibleDisk : machine::Disk {
  Status write(const std::string& path, std::string_view content, int mode) override;
  int writes_left = -1;  // until it is full; -1: no limit
};

struct KeptMachine {
  std::string name;
  machine::Layout layout;
  machine::ClusterConfig config;
  FallibleDisk disk;
  MemberMachine* member = nullptr;  // null on a node
  std::vector<Process*> keepers;    // first the one of the member or node
  int64_t address_until = 0;        // when the kernel removes the API's address
  bool isolated = false;            // as of the supervisor's last reload
  bool stopped = false;             // its keeper has reported that it is no member
  bool crashes_at_signal = false;   // the next keeper that signals the supervisor dies just before
  std::vector<std::unique_ptr<bus::Timer>> pending;
};

class Keepers {
 public:
  // Starts them. The cluster must have members, and must start no process after this has ended.
  explicit Keepers(Cluster& cluster);
  ~Keepers();
  Keepers(const Keepers&) = delete;

  std::deque<KeptMachine>& plane() { return plane_; }
  std::deque<KeptMachine>& nodes() { return nodes_; }
  KeptMachine& of(const MemberMachine& member);
  // The machines whose kernels have the API's address.
  std::vector<const KeptMachine*> holders() const;
  // The machine to which the neighbours send packets for that address.
  const KeptMachine* announced() const { return announced_; }
  // Founds the control plane again on this machine alone.
  void recover(KeptMachine& m);

 private:
  void add_member(MemberMachine& member);
  void add_node(const std::string& name);
  void install(KeptMachine& m);
  void replace(KeptMachine& m);
  std::shared_ptr<void> run_member(KeptMachine& m, bus::Ports ports);
  std::shared_ptr<void> run_node(KeptMachine& m, bus::Ports ports);
  std::shared_ptr<bus::Bus> connect(KeptMachine& m, const std::string& url);
  void on_signal(KeptMachine& m, Process& sender);
  void later(KeptMachine& m, bus::Duration delay, std::function<void()> f);

  Cluster& cluster_;
  std::deque<KeptMachine> plane_, nodes_;
  machine::MachineList first_list_;
  const KeptMachine* announced_ = nullptr;
  int addresses_ = 0;
};

}  // namespace kubus::sim
