#include "cli/command/on_machine.h"

namespace kubus::cli::verb_stream {
namespace {

void declare(Options* options) {
  options->number("max-bytes", "N", "Size at which the stream drops its oldest events; 0: no limit")
      .range(0, INT64_MAX);
  options->flag("delete", "Also delete the events and durable consumers");
}

}  // namespace

extern const Verb kVerb{
    .name = "stream",
    .group = VerbGroup::kIntegration,
    .summary = "Keep all events in a JetStream stream, for durable NATS consumers",
    .usage = {"stream enable [--max-bytes N]", "stream status", "stream rebuild",
              "stream disable [--delete]"},
    .details = "Each machine of the control plane keeps a copy; these commands act on all.",
    .examples = {{"kubus stream enable --max-bytes 1000000000"},
                 {"kubus user create shipper --may stream:pods --out shipper.json"},
                 {"kubus stream status"}},
    .declare = declare,
    .run = on_machine<run_stream>,
    .subcommands = {{"enable", "Start copying events to the stream", "max-bytes"},
                    {"status", "Show the state of the stream"},
                    {"rebuild",
                     "Create the stream again from the history, and delete its consumers"},
                    {"disable", "Stop copying events", "delete"}},
};

}  // namespace kubus::cli::verb_stream
