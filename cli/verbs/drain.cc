#include "cli/command/verb.h"
#include "cli/objects/draining.h"

namespace kubus::cli::verb_drain {
namespace {

Status run(const Invocation& call) {
  if (call.words.empty()) return Error(Code::kBadRequest, "name a node, as in `kubus drain n1`");
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  Deadline deadline(**session, *timeout);
  for (const std::string& node : call.words) {
    if (Status s = drain_node(**session, node, call.options, deadline); !s) return s;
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
                 {"kubus drain n1 --force --delete-emptydir-data --grace-period 10 --timeout 5m"}},
    .declare = declare_drain_options,
    .run = run,
};

}  // namespace kubus::cli::verb_drain
