#include "cli/drain/draining.h"
#include "cli/drain/moving.h"
#include "cli/volumes/commands.h"

namespace kubus::cli {
namespace {

void declare_move_options(Options* options) {
  add_pause_option(options);
  declare_eviction_options(options);
}

Status run_move(const Invocation& call, const std::string& claim) {
  const OptionValues& o = call.options;
  if (o.text("to").empty())
    return Error(Code::kBadRequest, "usage: kubus volume move CLAIM --to NODE");
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto move = start_move(**session, {o.text("namespace"), claim, {o.text("to")}}, o);
  if (!move) return move.error();
  return o.flag("no-wait") ? Status() : await_move(**session, *move, Deadline(**session, *timeout));
}

}  // namespace

VolumeTopic move_topic() {
  return {
      .commands = {{.name = "move",
                    .arguments = "CLAIM --to NODE",
                    .options = "to no-wait max-pause force delete-emptydir-data grace-period",
                    .run = run_move}},
      .details =
          "`move` copies the files while the claim's Pods run, evicts the Pods for the last "
          "differences, and lets them start on the other node. Their other local claims move too. "
          "The move is an object, and continues without this command. If it fails, the Pods run on "
          "the old files.",
      .examples = {{"kubus volume move data-db-0 --to n3 -n shop"}},
      .declare = declare_move_options,
  };
}

}  // namespace kubus::cli
