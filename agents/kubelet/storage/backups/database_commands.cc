#include "agents/kubelet/storage/backups/database_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace kubus::kubelet {
namespace {

#include "agents/kubelet/storage/backups/scripts/scripts.inc"

}  // namespace

void add_database_commands(const std::string& copy_name, backups::Hooks* hooks) {
  using enum backups::Database;
  // pg_basebackup skips names with this prefix, and MySQL's recovery skips hidden folders.
  const char* work = hooks->database == kPostgres ? "pgsql_tmp.kubus-backup" : ".kubus-backup";
  const std::string mounts = fmt::to_string(fmt::join(hooks->claim_mounts, "\n"));
  auto command = [&](std::string_view script) -> std::vector<std::string> {
    std::string text = std::string(kCommonScript).append(script);
    return {"/bin/sh", "-c", text, "kubus-backup", work, copy_name, mounts};
  };
  hooks->after = command(kRemoveScript);
  if (hooks->database == kPostgres) {
    hooks->before = command(kPostgresScript);
  } else if (hooks->database == kRedis) {
    hooks->before = command(kRedisScript);
    hooks->before.insert(hooks->before.end(), hooks->arguments.begin(), hooks->arguments.end());
  } else {
    hooks->before = command(kMysqlScript);
  }
}

}  // namespace kubus::kubelet
