

#include "agents/machine/state/config.h"
#include "cli/command/verb.h"
#include "services/common/host/os/programs.h"

namespace kubus::cli::verb_bridge {
namespace {

void declare(Options* options) {
  options->text("config", "FILE", "The rules of the bridge, a YAML file").require();
  options->flag("check", "Only check the config");
}

// Replaces this process by kubus-bridge. A service manager must keep it running.
Status run(const Invocation& call) {
  Layout layout = layout_of(call.options.text("state"));
  std::string program = find_program("kubus-bridge");
  if (program.empty()) return Error(Code::kNotFound, "the program kubus-bridge is missing");
  std::vector<std::string> words{program, "--config", call.options.text("config")};
  if (call.options.flag("check")) words.push_back("--check");
  // The defaults of the config are this machine's cluster.
  if (read_config(layout).ok()) {
    words.insert(words.end(), {"--credentials", layout.credentials("bridge"), "--state",
                               layout.dir + "/bridge"});
  }
  return exec_program(words);
}

}  // namespace

extern const Verb kVerb{
    .name = "bridge",
    .group = VerbGroup::kIntegration,
    .summary = "Deliver events to webhooks, NATS subjects and files, as CloudEvents",
    .usage = {"bridge --config FILE [--check]"},
    .examples = {{"kubus bridge --config bridge.yaml"},
                 {"kubus bridge --config bridge.yaml --check"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_bridge
