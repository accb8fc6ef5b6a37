#include "cli/objects/private_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>

#include "services/common/host/os/files.h"

namespace kubus::cli {

Result<std::string> create_private_file(const std::string& purpose) {
  constexpr std::string_view kSuffix = ".yaml";
  const char* given = std::getenv("TMPDIR");
  std::string folder = given != nullptr && *given == '/' ? given : "/tmp";
  std::string path = fmt::format("{}/kubus-{}-XXXXXX{}", folder, purpose, kSuffix);
  int file = ::mkstemps(path.data(), static_cast<int>(kSuffix.size()));
  if (file < 0) return errno_error("can't create a file in " + folder);
  ::close(file);
  return path;
}

}  // namespace kubus::cli
