#include "cli/command/on_machine.h"

namespace kubus::cli::verb_member {
namespace {

void declare(Options* options) {
  options->flag("yes", "Confirm that the other members are lost for good");
}

}  // namespace

extern const Verb kVerb{
    .name = "member",
    .group = VerbGroup::kNodes,
    .summary = "List or remove the machines of the control plane, or recover from their loss",
    .usage = {"member [list]", "member remove NAME", "member api-address ADDRESS|off",
              "member recover --yes"},
    .examples = {{"kubus member list"}, {"kubus member remove m3"}, {"kubus member recover --yes"}},
    .declare = declare,
    .run = on_machine<run_member>,
    .scope = VerbScope::kMachine,
    .subcommands = {{"list", "List the machines of the control plane"},
                    {"remove", "Remove a machine from the control plane", "",
                     "The machine stops its components."},
                    {"api-address", "Change the shared address of the API", "",
                     "Run it on each member."},
                    {"recover", "Accept changes again after the majority is lost for good", "yes",
                     "This machine becomes the only member."}},
};

}  // namespace kubus::cli::verb_member
