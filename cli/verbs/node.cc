#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cstdio>

#include "agents/machine/interface/local_cluster.h"
#include "bus/kit/requests.h"
#include "cli/command/verb.h"
#include "cli/drain/draining.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/words.h"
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
  if (!copies || copies->empty()) return;
  bool none = std::ranges::all_of(*copies, [](const auto& copy) { return copy.backup.empty(); });
  std::string state =
      call.options.given("state") ? " --state " + for_shell(session.layout().dir) : "";
  std::printf("%s --lost %s%s\n",
              none ? "if you have a backup of its claims, run: kubus restore BACKUP"
                   : "to restore its claims on other machines, run: kubus restore",
              name.c_str(), state.c_str());
}

Status remove(Session& session, const std::string& name, const Invocation& call) {
  if (Status s = check_can_leave(session.layout(), name); !s) return s;
  if (Status s = announce_data_losses(session, {{{&schema::builtin_kind("", "nodes"), "", name}}});
      !s)
    return s;
  if (Status s = drain_if_ready(session, name, call); !s) return s;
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
  declare_drain_options(options);
}

Status run(const Invocation& call) {
  if (call.words.size() < 2 || call.words[0] != "remove")
    return Error(Code::kBadRequest, "usage: kubus node remove NAME…");
  auto session = open_session(call);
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
    .summary = "Remove machines from the cluster",
    .usage = {"node remove NAME… [options]"},
    .details =
        "Drains the node, deletes it, and disconnects its machine from the cluster at once. A "
        "machine of the control plane also loses its member.",
    .examples = {{"kubus node remove n2 --ignore-daemonsets"}, {"kubus node remove n2 --lost"}},
    .declare = declare,
    .run = run,
    .scope = VerbScope::kMachine,
};

}  // namespace kubus::cli::verb_node
