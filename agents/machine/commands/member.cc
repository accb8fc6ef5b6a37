#include <cstdio>

#include "agents/machine/interface/commands.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/members/changes.h"
#include "agents/machine/members/health.h"

namespace kubus::machine::commands {
namespace verb_member {
namespace {

Status list(Session& session) {
  auto machines = read_machine_list(session.layout());
  if (!machines) return machines.error();
  Roster roster(session.host().ports(), session.client().subjects());
  if (!session.run_until([&] { return roster.complete(); }))
    return Error(Code::kTimeout, "interrupted");
  for (const std::string& line : member_table(roster, *machines)) std::puts(line.c_str());
  return {};
}

Status remove(Session& session, const std::string& name) {
  auto removed = remove_member(session, name);
  if (!removed) return removed.error();
  if (!*removed) return Error(Code::kNotFound, "there is no member " + name);
  std::printf("member %s removed; `kubus node remove %s --lost` removes its node\n", name.c_str(),
              name.c_str());
  return {};
}

Status recover(Session& session, bool confirmed) {
  if (!confirmed) {
    return Error(Code::kBadRequest,
                 "this makes this machine the only member. Changes that haven't reached it are "
                 "lost, and the others must join again; add --yes to do it");
  }
  auto before = read_machine_list(session.layout());
  if (!before) return before.error();
  if (Status s = recover_alone(session); !s) return s;
  auto now = read_machine_list(session.layout());
  if (!now) return now.error();
  std::printf("this machine is the only member; the cluster accepts changes again\n");
  for (const PlaneMachine& former : before->machines) {
    if (now->find(former.name) != nullptr) continue;
    std::printf("`kubus node remove %s --lost` removes a former member's node\n",
                former.name.c_str());
  }
  return delete_plane_tokens(session);
}

Status set_api_address(Session& session, const std::string& word) {
  // They would give new members the old address.
  if (Status s = delete_plane_tokens(session); !s) return s;
  if (Status s = change_api_address(session, word == "off" ? "" : word); !s) return s;
  std::printf(
      "this machine and its kubeconfig now use %s; repeat the command on each other member, and "
      "change the other kubeconfigs\n",
      word == "off" ? "no shared address" : word.c_str());
  return {};
}

Status run(const Command& call) {
  std::string what = call.words.empty() ? "list" : call.words[0];
  bool valid = what == "remove" || what == "api-address"
                   ? call.words.size() == 2
                   : call.words.size() <= 1 && (what == "list" || what == "recover");
  if (!valid)
    return Error(Code::kBadRequest,
                 "usage: kubus member list, remove NAME, api-address ADDRESS or recover");
  auto session = open_session(call);
  if (!session) return session.error();
  if (!is_replicated((*session)->layout())) {
    return Error(Code::kNotFound,
                 "the control plane runs on this machine alone; `kubus token create "
                 "--control-plane` adds others");
  }
  if (what == "list") return list(**session);
  if (what == "remove") return remove(**session, call.words[1]);
  if (what == "api-address") return set_api_address(**session, call.words[1]);
  return recover(**session, call.options.flag("yes"));
}

}  // namespace
}  // namespace verb_member

Status run_member(const Command& call) {
  return verb_member::run(call);
}

}  // namespace kubus::machine::commands
