#include "cli/command/verb.h"
#include "cli/drain/draining.h"
#include "cli/drain/moving.h"
#include "cli/objects/changes.h"

namespace kubus::cli::verb_drain {
namespace {

void declare(Options* options) {
  declare_drain_options(options);
  options->flag("volumes",
                "First move the node's local claims to their standbys or the roomiest nodes");
  add_pause_option(options);
}

Status run(const Invocation& call) {
  if (call.words.empty()) return Error(Code::kBadRequest, "name a node, as in `kubus drain n1`");
  bool volumes = call.options.flag("volumes");
  if (volumes && call.options.given("pod-selector"))
    return Error(Code::kBadRequest, "--volumes can't be combined with --pod-selector");
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  Deadline deadline(**session, *timeout);
  // No claim moves to a node that is drained next.
  for (size_t i = 1; volumes && i < call.words.size(); ++i) {
    if (Status s = set_unschedulable(**session, call.words[i], true); !s) return s;
  }
  for (const std::string& node : call.words) {
    if (Status s = drain_node(**session, node, call.options, deadline, volumes); !s) return s;
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "drain",
    .group = VerbGroup::kNodes,
    .summary = "Mark nodes unschedulable and evict their Pods",
    .usage = {"drain NODE… [options]"},
    .details = "Evicts no Pod if one of them may not be evicted.",
    .examples = {{"kubus drain n1 --ignore-daemonsets"},
                 {"kubus drain n1 --volumes", "also move the files of its claims"},
                 {"kubus drain n1 --force --delete-emptydir-data --grace-period 10 --timeout 5m"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_drain
