#include "cli/command/on_machine.h"

namespace kubus::cli::verb_secrets {
namespace {

void declare(Options* options) {
  options->flag("drop-old", "Also delete the old keys once every Secret is re-encrypted");
}

}  // namespace

extern const Verb kVerb{
    .name = "secrets",
    .group = VerbGroup::kCluster,
    .summary = "List, rotate or delete the keys that encrypt Secrets on disk",
    .usage = {"secrets [keys]", "secrets rotate [--drop-old]", "secrets drop-old"},
    .examples = {{"kubus secrets rotate"}, {"kubus secrets drop-old"}},
    .declare = declare,
    .run = on_machine<run_secrets>,
    .subcommands = {{"keys", "List the keys"},
                    {"rotate", "Create a key, and re-encrypt every Secret with it", "drop-old"},
                    {"drop-old", "Delete the old keys"}},
};

}  // namespace kubus::cli::verb_secrets
