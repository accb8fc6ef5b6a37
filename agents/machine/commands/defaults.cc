#include "agents/machine/state/defaults.h"

#include <fmt/format.h>

#include <algorithm>

#include "agents/machine/interface/commands.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/installation.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/requests/refusals.h"

namespace kubus::machine::commands {
namespace {

Status check_no_host_conflict(const Layout& layout) {
  auto session = open_running(layout);
  if (!session) return session.error();
  auto problems = (*session)->list_all(schema::builtin_kind("kubus.io", "problems"), "", "", "");
  if (!problems) return problems.error();
  for (const Object& problem : problems->items) {
    if (text_in(codec::part_to_value(problem.kind(), problem.bytes(), "spec"), "reason") !=
        requests::kHostConflict)
      continue;
    return Error(
        Code::kConflict,
        fmt::format("with exclusive-hosts, {} in the namespace {} would lose a host. First "
                    "resolve each HostConflict in `kubus get problems -A`; nothing was changed",
                    problem.name(), problem.ns()));
  }
  return {};
}

}  // namespace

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
  if (call.options.flag("adopt")) {
    const Status safe =
        std::ranges::count(up, "--exclusive-hosts") > 0 ? check_no_host_conflict(layout) : Status();
    return safe ? exec_program(up) : safe;
  }
  fmt::print(
      "\n`kubus defaults --adopt` turns on all of them, or those that you name. No Pod restarts.\n"
      "Repeat it on each node for the settings of that node.\n");
  return {};
}

}  // namespace kubus::machine::commands
