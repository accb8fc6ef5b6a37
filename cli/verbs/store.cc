#include "cli/command/verb.h"
#include "cli/history/store_program.h"

namespace kubus::cli::verb_store {
namespace {

Status run(const Invocation& call) {
  if (call.words != std::vector<std::string>{"check"})
    return Error(Code::kBadRequest, "usage: kubus store check");
  return exec_store(layout_of(call.options.text("state")), {"--check"});
}

}  // namespace

extern const Verb kVerb{
    .name = "store",
    .group = VerbGroup::kCluster,
    .summary = "Check the consistency of the store's files",
    .usage = {"store check"},
    .details =
        "Works while the cluster runs and while it is down. Reports the first inconsistency.",
    .examples = {{"kubus store check"}},
    .run = run,
};

}  // namespace kubus::cli::verb_store
