#include "agents/kubelet/storage/backups/database_commands.h"

#include <fmt/format.h>

namespace kubus::kubelet {
namespace {

#include "agents/kubelet/storage/backups/scripts/scripts.inc"

}  // namespace

void add_database_commands(const std::string& copy_name, const CopyPlaces& places,
                           backups::Hooks* hooks) {
  using enum backups::Database;
  constexpr int64_t kKibibyte = 1024;
  const char* work = hooks->database == kPostgres ? kPostgresWork : kOtherWork;
  const std::string spare_on_node = std::to_string(places.spare_node_bytes / kKibibyte);
  std::string claims;
  for (const CopyPlaces::Mount& mount : places.claims) {
    claims += fmt::format("{} {} {}\n", mount.has_snapshot ? "snapshot" : "plain",
                          mount.spare_bytes / kKibibyte, mount.path);
  }
  auto command = [&](std::string_view script) -> std::vector<std::string> {
    std::string text = std::string(kCommonScript).append(script);
    return {"/bin/sh", "-c", text, "kubus-backup", work, copy_name, claims, spare_on_node};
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
