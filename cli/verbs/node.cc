#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cstdio>

#include "agents/machine/interface/commands.h"
#include "agents/machine/interface/local_cluster.h"
#include "bus/kit/requests.h"
#include "cli/command/verb.h"
#include "cli/drain/draining.h"
#include "cli/drain/moving.h"
#include "cli/failover/failing_over.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/words.h"
#include "services/common/kinds/guests/guests.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/only_copies.h"

namespace kubus::cli::verb_node {
namespace {

// Returns whether there was such an object.
Result<bool> remove_object(Session& session, const schema::KindInfo& kind,
                           const std::string& name) {
  auto answer = call_in_command(session, kit::delete_request({&kind, "", name}, std::nullopt, {}));
  if (answer) return true;
  if (answer.error().code == Code::kNotFound) return false;
  return answer.error();
}

// Drains a node that works; the Pods of a lost one couldn't end.
Status drain_if_ready(Session& session, const std::string& name, const Invocation& call) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  if (call.options.flag("lost")) return {};
  auto node = session.get({&schema::builtin_kind("", "nodes"), "", name});
  if (!node) return node.error().code == Code::kNotFound ? Status() : Status(node.error());
  return drain_node(session, name, call.options, Deadline(session, *timeout));
}

// Each download of an imported image would wait for the missing machine. The removal has
// succeeded even if this fails.
void withdraw_image_offers(Session& session, const std::string& name) {
  auto images = session.list_all(schema::builtin_kind("kubus.io", "images"), "", "", "");
  if (!images) return;
  boost::json::object patch;
  make_object(make_object(patch, "spec"), "nodes")[name] = nullptr;
  for (const Object& image : images->items)
    (void)session.call(kit::merge_patch_request(image.key(), boost::json::serialize(patch), {}));
}

void print_restore_command(Session& session, const std::string& name, const Invocation& call) {
  auto copies = inquiry::only_copies_on(session, name);
  const auto spares = read_claim_standbys(session);
  if (!copies || !spares) return;
  const std::string state =
      call.options.given("state") ? " --state " + for_shell(session.layout().dir) : "";
  for (const ClaimStandby& one : *spares) {
    if (one.source != name || !one.state.has_copy()) continue;
    fmt::print("to use the copy of {} on {}, run: kubus node failover {}{}\n", one.title(),
               one.target, name, state);
  }
  std::erase_if(*copies, [&](auto& c) { return find_standby_copy(*spares, c.claim) != nullptr; });
  if (copies->empty()) return;
  bool none = std::ranges::all_of(*copies, [](const auto& copy) { return copy.backup.empty(); });
  std::printf("%s --lost %s%s\n",
              none ? "if you have a backup of its claims, run: kubus restore BACKUP"
                   : "to restore its claims on other machines, run: kubus restore",
              name.c_str(), state.c_str());
}

// The store deletes the Node with it.
Status remove_guest(Session& session, const std::string& name) {
  if (auto removed = remove_object(session, guests::kind(), name); !removed) return removed.error();
  fmt::print("node/{} removed, and its certificates ended; stop its programs on that machine\n",
             name);
  return {};
}

Status remove(Session& session, const std::string& name, const Invocation& call) {
  if (Status s = check_can_leave(session.layout(), name); !s) return s;
  if (Status s = review_standbys_for_removal(session, name, call.options.flag("lost")); !s)
    return s;
  if (Status s = announce_data_losses(session, {{{&schema::builtin_kind("", "nodes"), "", name}}});
      !s)
    return s;
  if (Status s = drain_if_ready(session, name, call); !s) return s;
  if (session.get({&guests::kind(), "", name})) return remove_guest(session, name);
  auto member = leave_control_plane(session, name);
  if (!member) return member.error();
  auto access = remove_object(session, schema::builtin_kind("kubus.io", "nodecredentials"), name);
  if (!access) return access.error();
  auto node = remove_object(session, schema::builtin_kind("", "nodes"), name);
  if (!node) return node.error();
  if (!*member && !*access && !*node) return Error(Code::kNotFound, "there is no node " + name);
  withdraw_image_offers(session, name);
  std::printf("node/%s removed; `kubus down` stops what runs on that machine\n", name.c_str());
  print_restore_command(session, name, call);
  return {};
}

void declare(Options* options) {
  options->flag("lost", "Don't drain it: the machine no longer works");
  options->flag("yes,y", "Don't ask");
  declare_drain_options(options);
  add_pause_option(options);
  options->text("address", "ADDRESS", "The machine's IPv4 address");
  options->text("dir", "DIR", "A new folder for the machine's files");
  options->text("os", "linux|windows", "The machine's operating system", "linux");
  options->text("ttl", "DURATION", "How long the machine can join", "24h");
}

// `failover` and `switchover`, which work from anywhere.
Status run_switch(const Invocation& call) {
  const bool is_planned = call.words[0] == "switchover";
  std::vector<std::string> unused{"lost", "ignore-daemonsets", "pod-selector"};
  if (!is_planned)
    unused.insert(unused.end(), {"delete-emptydir-data", "grace-period", "max-pause"});
  for (const std::string& name : unused) {
    if (call.options.given(name))
      return Error(Code::kBadRequest, fmt::format("`node {}` has no --{}", call.words[0], name));
  }
  const auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  std::string name = call.words[1];
  if (name.starts_with("node/")) name.erase(0, name.find('/') + 1);
  if (!is_planned) return fail_over_node(**session, name, call);
  return switch_to_standbys(**session, name, call.options, Deadline(**session, *timeout));
}

Status run(const Invocation& call) {
  if (!call.words.empty() && call.words[0] == "invite") {
    auto session = open_machine_session(call);
    if (!session) return session.error();
    return commands::run_invite({call.options, call.words, call.exit_code}, **session);
  }
  if (call.words.size() == 2 && (call.words[0] == "failover" || call.words[0] == "switchover"))
    return run_switch(call);
  if (call.words.size() < 2 || call.words[0] != "remove")
    return Error(Code::kBadRequest,
                 "usage: kubus node remove NAME…\n  kubus node switchover|failover NAME\n"
                 "  kubus node invite NAME --address ADDRESS --dir DIR");
  auto session = open_machine_session(call);
  if (!session) return session.error();
  for (size_t i = 1; i < call.words.size(); ++i) {
    if (Status s = remove(**session, call.words[i], call); !s) return s;
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "node",
    .group = VerbGroup::kNodes,
    .summary = "Remove machines, switch to their standbys, or invite guests",
    .usage = {"node remove NAME… [options]", "node switchover NAME [options]",
              "node failover NAME [--force] [--yes]",
              "node invite NAME --address ADDRESS --dir DIR [--os windows]"},
    .examples = {{"kubus node remove n2 --ignore-daemonsets"},
                 {"kubus node remove n2 --lost"},
                 {"kubus node switchover n2", "before a reboot"},
                 {"kubus node failover n2"},
                 {"kubus node invite g1 --address 10.0.0.9 --dir g1"}},
    .declare = declare,
    .run = run,
    .subcommands =
        {{"remove", "Drain and delete a node, and disconnect its machine at once",
          "lost ignore-daemonsets force delete-emptydir-data grace-period pod-selector timeout",
          "A machine of the control plane also loses its member. Run it on the control plane."},
         {"switchover", "Move the claims of a working node to their standbys, and lose nothing",
          "force delete-emptydir-data grace-period max-pause timeout",
          "The node's other claims and Pods stay."},
         {"failover",
          "Start the applications of a dead node on the standbys of their claims",
          "yes force timeout",
          "All writes since the last copies are lost. It shows their age, and asks. If a working "
          "node has older files than some of its standbys, it switches only those.",
          {{"force", "Also switch if the node still answers, or the Pods don't fit"},
           {"timeout", "Longest time to wait for the Pods (default: 10m)"}}},
         {"invite", "Admit a machine with Kubernetes' own kubelet as a guest node",
          "address dir os ttl",
          "It writes the files that the machine needs. Repeat it for a new token. Run it on the "
          "control plane."}},
};

}  // namespace kubus::cli::verb_node
