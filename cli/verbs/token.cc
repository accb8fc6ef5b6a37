#include "cli/command/on_machine.h"

namespace kubus::cli::verb_token {
namespace {

void declare(Options* options) {
  options->text("ttl", "DURATION", "How long machines can join with it", "24h");
  options->number("nodes", "N", "How many machines can join with it; 0: any number", 0)
      .range(0, INT32_MAX);
  options->flag("control-plane", "The machines also run the control plane");
  options->text("api-address", "ADDRESS",
                "With the first --control-plane: an unused IPv4 address of the machines' network, "
                "which moves to one that works");
}

}  // namespace

extern const Verb kVerb{
    .name = "token",
    .group = VerbGroup::kNodes,
    .summary = "Manage the tokens with which machines join the cluster",
    .usage = {"token create [--ttl DURATION] [--nodes N] [--control-plane [--api-address ADDRESS]]",
              "token list", "token delete ID…"},
    .examples = {{"kubus token create"},
                 {"kubus token create --ttl 1h --nodes 3"},
                 {"kubus token create --control-plane --api-address 10.0.0.100"}},
    .declare = declare,
    .run = on_machine<run_token>,
    .scope = VerbScope::kMachine,
    .subcommands = {{"create", "Create a token, and print the command to run on the other machine",
                     "ttl nodes control-plane api-address",
                     "The first token starts a second bus server, which accepts TLS connections on "
                     "this machine's address. The first one with `--control-plane` makes the store "
                     "replicated, which restarts the components."},
                    {"list", "List the tokens"},
                    {"delete", "Delete tokens"}},
};

}  // namespace kubus::cli::verb_token
