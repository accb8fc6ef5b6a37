#include "tests/sim/checkers/keeper_rules.h"

#include <boost/json.hpp>

#include "bus/nats/server_config.h"
#include "tests/sim/cluster/members.h"

namespace kubus::sim {
namespace {

constexpr auto kRulesTick = std::chrono::milliseconds(100);
// The kernel keeps the address of a dead keeper for 4 s.
constexpr auto kAddressLinger = std::chrono::milliseconds(4500);
// Longer than a restart of the bus delays one connection against another.
constexpr auto kLeaderKnownAfter = std::chrono::seconds(5);
constexpr auto kIsolationDue = std::chrono::seconds(15), kStopDue = std::chrono::seconds(8);

}  // namespace

KeeperRules::KeeperRules(Cluster& cluster, Keepers& keepers, Story& story)
    : cluster_(cluster),
      keepers_(keepers),
      story_(story),
      clock_(cluster.outside("keeper-rules").ports().clock) {
  bus::Subjects subjects(cluster.client_options("admin").cluster);
  for (const KeptMachine& m : keepers.plane()) {
    witnesses_[m.name].roster =
        std::make_unique<machine::Roster>(cluster.outside(m.name + "-witness").ports(), subjects);
  }
  on_tick_timeout();
}

void KeeperRules::on_tick_timeout() {
  tick_ = clock_.after(kRulesTick, [this] { on_tick_timeout(); });
  check_address();
  for (const KeptMachine& m : keepers_.plane()) check_machine(m, witnesses_[m.name]);
}

bool KeeperRules::lasts(const std::string& key, bool holds, bus::Duration limit) {
  if (holds) return clock_.now() - since_.try_emplace(key, clock_.now()).first->second > limit;
  since_.erase(key);
  return false;
}

void KeeperRules::check_address() {
  auto holders = keepers_.holders();
  auto holds = [&](const KeptMachine& m) { return std::ranges::count(holders, &m) > 0; };
  for (const KeptMachine& m : keepers_.plane()) {
    for (const KeptMachine& other : keepers_.plane()) {
      if (m.name < other.name &&
          lasts(m.name + other.name, holds(m) && holds(other), kAddressLinger))
        story_.wrong("address", m.name + " and " + other.name + " both keep it");
    }
    if (lasts(m.name + " unannounced", holds(m) && keepers_.announced() != &m, kAddressLinger))
      story_.wrong("address", m.name + " has it, but the neighbours send to another machine");
  }
}

void KeeperRules::check_machine(const KeptMachine& m, Witness& witness) {
  Process& keeper = *m.keepers.front();
  bool same_life = std::exchange(witness.life, keeper.lives()) == keeper.lives();
  bool works = keeper.runs() && same_life && !keeper.host()->paused();
  const machine::MemberStatus* leader = witness.roster->leader();
  bool has_leader = lasts(m.name + " led", leader != nullptr, kLeaderKnownAfter);
  if (works && leader == nullptr) witness.unled += kRulesTick;
  if (lasts(m.name + " listens", works && has_leader, std::chrono::seconds(1))) witness.unled = {};
  if (!std::exchange(witness.isolated, m.isolated) && m.isolated) {
    story_.count("isolation");
    if (has_leader && witness.unled < kLeaderKnownAfter)
      story_.wrong("isolation", m.name + " drops its nodes, but reaches the leader");
  }
  bool cut_off = works && leader == nullptr && m.disk.writes_left < 0;
  if (lasts(m.name + " open", cut_off && !m.isolated, kIsolationDue))
    story_.wrong("isolation", m.name + " is cut off and keeps its nodes");
  if (lasts(m.name + " closed", works && leader != nullptr && m.isolated, kLeaderKnownAfter))
    story_.wrong("isolation", m.name + " reaches the leader and accepts no nodes");
  if (!std::exchange(witness.stopped, m.stopped) && m.stopped) {
    story_.count("stop of a removed machine");
    if (!m.member->to_be_removed) story_.wrong("removal", m.name + " stops, but is a member");
  }
  bool unlisted = leader != nullptr && leader->members_settled && leader->find(m.name) == nullptr;
  if (lasts(m.name + " unlisted", works && unlisted && m.member->to_be_removed, kStopDue))
    story_.wrong("removal", m.name + " was removed and goes on");
}

void KeeperRules::check_list(const KeptMachine& m, const machine::MachineList& expected) {
  if (*machine::read_machine_list(m.layout) != expected)
    story_.wrong("lists", m.name + " has another list of machines than the leader");
  if (m.member != nullptr) return;
  for (const bus::BusUser& user : bus::node_users(m.name, false)) {
    auto credentials = boost::json::parse(*read_file(m.layout.credentials(user.actor)));
    if (credentials.at("servers") != boost::json::value_from(expected.nodes_urls()))
      story_.wrong("lists", user.actor + " has the servers " + serialize(credentials));
  }
}

void KeeperRules::check_end() {
  const KeptMachine& leader = keepers_.of(*cluster_.members()->leader());
  if (keepers_.holders() != std::vector{&leader} || keepers_.announced() != &leader)
    story_.wrong("address", "the leader " + leader.name + " isn't its only holder");
  machine::MachineList list = *machine::read_machine_list(leader.layout);
  if (list.machines.size() != keepers_.plane().size())
    story_.wrong("lists", "the leader lists " + std::to_string(list.machines.size()) + " machines");
  for (const KeptMachine& m : keepers_.plane()) {
    const machine::PlaneMachine* listed = list.find(m.name);
    if (listed == nullptr || listed->address != m.config.address)
      story_.wrong("lists", "the leader lacks the address of " + m.name);
    if (m.isolated || m.stopped) story_.wrong("isolation", m.name + " accepts no nodes in the end");
    check_list(m, list);
  }
  for (const KeptMachine& m : keepers_.nodes()) check_list(m, list);
}

}  // namespace kubus::sim
