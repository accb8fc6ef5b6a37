// Faults of a replicated store.
#include "tests/sim/cluster/members.h"
#include "tests/sim/faults/injector.h"

namespace kubus::sim {

// Half of the time it is the leader.
MemberMachine* Injector::pick_member() {
  Members* members = cluster_.members();
  if (members == nullptr) return nullptr;
  if (ports().random.below(2) == 0) return members->leader();
  MemberMachine& any = members->machines()[ports().random.below(members->machines().size())];
  return any.member != nullptr ? &any : nullptr;
}

// Cuts links between members, each direction by chance. Clients still reach all of them.
void Injector::partition(const Step& step) {
  MemberMachine* apart = pick_member();
  if (apart == nullptr) return;
  bool one_sided = ports().random.below(3) == 0;
  std::vector<Cluster::Link> links;
  for (const MemberMachine& other : cluster_.members()->machines()) {
    if (&other == apart) continue;
    for (auto link : {std::pair(apart->name, other.name), std::pair(other.name, apart->name)}) {
      if (!one_sided || ports().random.below(2) == 0) links.push_back(link);
    }
  }
  count(step, apart->name + (one_sided ? ", in part" : ""));
  for (const Cluster::Link& link : links) cluster_.cut_link(link);
  repair_later(step, [this, links] {
    for (const Cluster::Link& link : links) cluster_.repair_link(link);
  });
}

// The member fails in the middle of its next write. "all": every member does.
void Injector::power_cut(const Step& step) {
  MemberMachine* one = pick_member();
  if (one == nullptr) return;
  count(step, step.name() == "all" ? "all" : one->name);
  for (MemberMachine& machine : cluster_.members()->machines()) {
    if (&machine == one || step.name() == "all")
      machine.log->cut_power([this] { return ports().random.next(); });
  }
}

void Injector::restart_member(const Step& step) {
  MemberMachine* machine = pick_member();
  if (machine == nullptr || cluster_.process(machine->name).host()->paused()) return;
  count(step, machine->name);
  cluster_.members()->close(*machine);
}

// Only while no other member is missing. Half of them are removed first.
void Injector::replace_member(const Step& step) {
  MemberMachine* machine = pick_member();
  if (machine == nullptr || replacing_ || !cluster_.members()->complete()) return;
  count(step, machine->name);
  replacing_ = true;
  if (ports().random.below(2) == 0) cluster_.members()->remove(*machine);
  repair_later(step, [this, machine] {
    cluster_.members()->wipe(*machine);
    cluster_.process(machine->name).start();
    replacing_ = false;
  });
}

}  // namespace kubus::sim
