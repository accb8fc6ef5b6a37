#include "agents/machine/commands/cluster/store_program.h"

#include <cstdio>

#include "agents/machine/supervisor/supervisor.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine::commands {

Status require_stopped(const Layout& layout) {
  pid_t pid = exists(layout.lock()) ? lock_owner(layout.lock()) : 0;
  if (pid == 0) return {};
  return Error(Code::kConflict, "the cluster in " + layout.dir +
                                    " is running, supervised by process " + std::to_string(pid) +
                                    "; stop it with `kubus down`");
}

Status exec_store(const Layout& layout, const std::vector<std::string>& options) {
  std::vector<std::string> words{find_program("kubus-store"), "--state", layout.store()};
  std::string keys = layout.pki("secrets.keys");
  if (exists(keys)) words.insert(words.end(), {"--secrets-keys", keys});
  words.insert(words.end(), options.begin(), options.end());
  return exec_program(words);
}

}  // namespace kubus::machine::commands
