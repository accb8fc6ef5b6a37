#include "agents/machine/commands/cluster/backup_arguments.h"

#include <filesystem>

#include "agents/machine/backups/names.h"
#include "agents/machine/backups/saved_keys.h"
#include "agents/machine/backups/schedule.h"
#include "agents/machine/state/config.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {

bool is_at_remote(const std::string& backup) {
  return !backup.starts_with('/') && !exists(backup) && check_destination(backup);
}

std::string backup_path(const std::string& backup) {
  std::error_code ignored;
  return is_at_remote(backup)
             ? backup
             : std::filesystem::absolute(backup, ignored).lexically_normal().string();
}

std::string own_destination(const Layout& layout) {
  if (auto schedule = read_backup_schedule(layout)) return schedule->destination;
  auto config = read_config(layout);
  return config ? config->backup_destination : "";
}

Result<std::string> keys_option(const Command& call, const Layout& cluster) {
  if (call.options.given("keys")) return find_saved_keys(call.options.text("keys"));
  if (auto own = find_saved_keys(cluster.pki(""))) return own;
  return Error(Code::kBadRequest, "name the folder of `kubus backup save-keys` with --keys");
}

}  // namespace kubus::machine::commands
