#include "cli/command/on_machine.h"

namespace kubus::cli::verb_member {
namespace {

void declare(Options* options) {
  options->flag("yes", "recover: confirm that the other members are lost for good");
}

}  // namespace

extern const Verb kVerb{
    .name = "member",
    .group = VerbGroup::kNodes,
    .summary = "List or remove the machines of the control plane, or recover from their loss",
    .usage = {"member [list]", "member remove NAME", "member api-address ADDRESS|off",
              "member recover --yes"},
    .details =
        "A machine whose member is removed stops its components. `member recover` restores "
        "changes after the majority is lost for good: this machine becomes the only member. "
        "`member api-address` changes the shared address of the API; run it on each member.",
    .examples = {{"kubus member list"}, {"kubus member remove m3"}, {"kubus member recover --yes"}},
    .declare = declare,
    .run = on_machine<run_member>,
    .scope = VerbScope::kMachine,
};

}  // namespace kubus::cli::verb_member
