#include "agents/machine/daemons/daemons.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_supervise {
namespace {

void declare(Options* options) {
  options
      ->number("report", "N", "File descriptor of a pipe that receives the result of the start", 0)
      .range(0, INT32_MAX);
}

}  // namespace

extern const Verb kVerb{
    .name = "supervise",
    .group = VerbGroup::kHidden,
    .summary = "Run the processes of a prepared cluster; `kubus up` starts this",
    .usage = {"supervise --state DIR"},
    .declare = declare,
    .run =
        [](const Invocation& call) {
          return supervise(layout_of(call.options.text("state")),
                           static_cast<int>(call.options.number("report")));
        },
};

}  // namespace kubus::cli::verb_supervise
