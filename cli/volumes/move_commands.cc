#include <fmt/format.h>

#include "cli/drain/draining.h"
#include "cli/drain/moving.h"
#include "cli/volumes/commands.h"
#include "schemas/lib/base/printable.h"
#include "services/history/inquiry/claim_standbys.h"

namespace kubus::cli {
namespace {

void declare_move_options(Options* options) {
  options->text("class", "NAME",
                "The StorageClass that a move gives the claim: snapshots or local");
  add_pause_option(options);
  declare_eviction_options(options);
}

Result<std::string> standby_node_of(Session& session, const std::string& ns,
                                    const std::string& claim) {
  const auto all = read_claim_standbys(session, ns);
  if (!all) return all.error();
  std::string why;
  for (const ClaimStandby& one : *all) {
    if (!one.has_claim(claim) && one.key.name != claim) continue;
    if (!one.target.empty()) return one.target;
    why = ": " + one.state.message;
  }
  return Error(Code::kBadRequest,
               printable(fmt::format("pvc/{} in {} has no standby{}", claim, ns, why)) +
                   "\n  usage: kubus volume move CLAIM --to NODE, --class NAME, or both");
}

Status run_move(const Invocation& call, const std::string& claim) {
  const OptionValues& o = call.options;
  const std::string new_class = o.text("class");
  if (o.text("to").empty() && new_class.empty() && (o.given("to") || o.given("class")))
    return Error(Code::kBadRequest, "--to and --class need a name");
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  Result<std::string> to = std::string(o.text("to"));
  if (to->empty() && new_class.empty()) to = standby_node_of(**session, o.text("namespace"), claim);
  if (!to) return to.error();
  auto move = start_move(**session, {o.text("namespace"), claim, {*to}}, o, new_class);
  if (!move) return move.error();
  if (o.flag("no-wait")) return {};
  if (Status s = await_move(**session, *move, Deadline(**session, *timeout)); !s) return s;
  if (new_class.empty()) return {};
  fmt::print(
      "If a manifest, chart or Compose file names the claim's class, change it to {}. Leave the "
      "volumeClaimTemplates of a StatefulSet as they are.\n",
      new_class);
  return {};
}

}  // namespace

VolumeTopic move_topic() {
  return {
      .commands = {{{"move",
                     "Move a claim to another node or class",
                     "to class no-wait max-pause force delete-emptydir-data grace-period",
                     "It copies the files while the claim's Pods run, evicts the Pods for the last "
                     "differences, and lets them start on the other node. Their other local claims "
                     "move too. The move is an object, and continues without this command. If it "
                     "fails, the Pods run on the old files. With --class it converts the claim, by "
                     "default on the same node. Snapshots stay behind. Without --to and --class, "
                     "it switches to the claim's standby.",
                     {{"to", "The node"}}},
                    "CLAIM [--to NODE] [--class NAME]",
                    1,
                    1,
                    run_move}},
      .examples = {{"kubus volume move data-db-0 --to n3 -n shop"},
                   {"kubus volume move data-db-0 --class snapshots"}},
      .declare = declare_move_options,
  };
}

}  // namespace kubus::cli
