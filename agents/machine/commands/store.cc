#include "agents/machine/commands/cluster/store_program.h"
#include "agents/machine/interface/commands.h"

namespace kubus::machine::commands {

Status run_store(const Command& call) {
  if (call.words != std::vector<std::string>{"check"})
    return Error(Code::kBadRequest, "usage: kubus store check");
  return exec_store(layout_of(call.options.text("state")), {"--check"});
}

}  // namespace kubus::machine::commands
