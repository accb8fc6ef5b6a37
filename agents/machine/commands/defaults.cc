#include "agents/machine/state/defaults.h"

#include <fmt/format.h>

#include <algorithm>

#include "agents/machine/interface/commands.h"
#include "services/common/host/os/installation.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine::commands {

Status run_defaults(const Command& call) {
  const Layout layout = layout_of(call.options.text("state"));
  const auto config = read_config(layout);
  if (!config) return config.error();
  for (const std::string& word : call.words) {
    if (std::ranges::count(new_defaults(), word, &NewDefault::option) == 0)
      return Error(Code::kBadRequest, word + " is no such setting; `kubus defaults` lists them");
  }
  std::vector<const NewDefault*> lacking = lacking_defaults(*config);
  std::erase_if(lacking, [&](const NewDefault* one) {
    return !call.words.empty() && std::ranges::count(call.words, one->option) == 0;
  });
  if (lacking.empty()) {
    fmt::print("this machine has {} of a new one\n",
               call.words.empty() ? "all defaults" : "these defaults");
    return {};
  }
  std::vector<std::string> up{own_program_folder() + "/kubus", "up", "--restart", "--state",
                              layout.dir};
  fmt::print("{:<30} {:<7} {:<9} {}\n", "SETTING", "SINCE", "OF", "EFFECT");
  for (const NewDefault* one : lacking) {
    const bool is_of_node = one->setting().owner == Setting::Owner::kNode;
    fmt::print("{:<30} {:<7} {:<9} {}\n", one->option, one->version,
               is_of_node ? "node" : "cluster", one->effect);
    up.insert(up.end(), {fmt::format("--{}", one->option), one->value()});
  }
  if (call.options.flag("adopt")) return exec_program(up);
  fmt::print(
      "\n`kubus defaults --adopt` turns on all of them, or those that you name. No Pod restarts.\n"
      "Repeat it on each node for the settings of that node.\n");
  return {};
}

}  // namespace kubus::machine::commands
