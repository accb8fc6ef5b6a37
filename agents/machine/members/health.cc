#include "agents/machine/members/health.h"

#include "agents/machine/state/settings.h"
#include "schemas/bus/members.h"

#include <fmt/format.h>

#include <algorithm>

namespace kubus::machine {
namespace {

std::string state_of(const Roster& roster, const ListedMember& member) {
  const MemberStatus *status = roster.member(member.id), *leader = roster.leader();
  if (status == nullptr) return "silent";
  if (status->impaired) return "impaired";
  if (leader == nullptr || status->leader.empty()) return "no leader";
  if (status->id == leader->id) return "leader";
  if (!member.votes) return "joining";
  return status->copying || status->revision + wire::kMaxMemberLag < leader->revision ? "behind"
                                                                                      : "follower";
}

}  // namespace

std::vector<std::string> member_table(const Roster& roster, const MachineList& machines) {
  auto line = [](const auto&... cells) { return fmt::format("{:<16} {:<16} {:<10} {}", cells...); };
  std::vector<std::string> out{line("NAME", "ADDRESS", "STATE", "REVISION")};
  for (const ListedMember& member : roster.listed()) {
    const MachineStatus* reported = roster.machine(member.name);
    const PlaneMachine* machine = reported ? &reported->machine : machines.find(member.name);
    const MemberStatus* status = roster.member(member.id);
    out.push_back(line(member.name, machine ? machine->address : "-", state_of(roster, member),
                       status ? std::to_string(status->revision) : "-"));
  }
  return out;
}

std::vector<Finding> member_problems(const Roster& roster) {
  std::vector<Finding> out;
  bool led = roster.leader() != nullptr;
  if (!led) {
    out.push_back({"the store has no majority, so nothing can be changed",
                   "start the other members; if they are lost for good, `kubus member recover`"});
  }
  for (const ListedMember& member : roster.listed()) {
    std::string state = state_of(roster, member);
    if (state == "silent") {
      out.push_back({"the member " + member.name + " doesn't respond",
                     "run `kubus doctor` on its machine; if that is gone, `kubus node remove " +
                         member.name + " --lost`"});
    } else if (state == "impaired") {
      out.push_back(
          {"the member " + member.name + " is short of disk, lacks a key, hangs or has no API",
           "run `kubus doctor` and read logs/store.log on its machine"});
    } else if (led && state != "leader" && state != "follower") {
      out.push_back({"the member " + member.name + " hasn't caught up with the leader",
                     "if that lasts, read logs/store.log on its machine"});
    }
  }
  return out;
}

std::vector<Finding> member_risks(const Roster& roster) {
  std::vector<Finding> out;
  std::vector<ListedMember> members = roster.listed();
  if (std::ranges::count(members, true, &ListedMember::votes) == 2) {
    out.push_back({"the store has two members, so the loss of either stops all changes",
                   "add a third with `kubus token create --control-plane`"});
  }
  const MachineStatus* first = nullptr;
  for (const ListedMember& member : members) {
    const MachineStatus* status = roster.machine(member.name);
    if (status == nullptr) continue;
    if (first == nullptr) first = status;
    std::string both = first->machine.name + " and " + member.name;
    if (status->keys != first->keys)
      out.push_back({both + " have different keys of Secrets", "`kubus secrets rotate`"});
    // Such a machine follows the ClusterSettings, whose status has the differences.
    if (status->settings.empty() || first->settings.empty()) continue;
    if (status->authentication != first->authentication) {
      out.push_back({both + " differ in single sign-on or --service-account-issuer",
                     "if that lasts, one of them runs an earlier release: `kubus upgrade`"});
    }
    if (status->settings != first->settings) {
      out.push_back({both + " differ in one of " + option_names(changeable_settings(true)),
                     "run `kubus up --restart` with the same values on each"});
    }
  }
  return out;
}

}  // namespace kubus::machine
