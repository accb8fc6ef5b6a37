#include "cli/drain/draining.h"
#include "cli/drain/moving.h"

namespace kubus::cli::verb_volume {
namespace {

void declare(Options* options) {
  options->text("to", "NODE", "The node that gets the files");
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->flag("no-wait", "Return once the VolumeMove is created");
  add_pause_option(options);
  declare_eviction_options(options);
  add_timeout_option(options, "0");
}

Status run(const Invocation& call) {
  const OptionValues& o = call.options;
  if (call.words.size() != 2 || call.words[0] != "move" || o.text("to").empty())
    return Error(Code::kBadRequest, "usage: kubus volume move CLAIM --to NODE");
  std::string claim = call.words[1];
  if (claim.starts_with("pvc/") || claim.starts_with("persistentvolumeclaim/"))
    claim.erase(0, claim.find('/') + 1);
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto move = start_move(**session, {o.text("namespace"), claim, {o.text("to")}}, o);
  if (!move) return move.error();
  return o.flag("no-wait") ? Status() : await_move(**session, *move, Deadline(**session, *timeout));
}

}  // namespace

extern const Verb kVerb{
    .name = "volume",
    .group = VerbGroup::kNodes,
    .summary = "Move the files of a local claim to another node",
    .usage = {"volume move CLAIM --to NODE [options]"},
    .details =
        "Copies the files while the claim's Pods run, evicts the Pods for the last differences, "
        "and lets them start on the other node. Their other local claims move too. The move is an "
        "object, and continues without this command. If it fails, the Pods run on the old files.",
    .examples = {{"kubus volume move data-db-0 --to n3 -n shop"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_volume
