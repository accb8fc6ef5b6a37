#include "agents/machine/state/layout.h"

#include <cstdlib>
#include <filesystem>

#include "agents/machine/containerd/containerd.h"

namespace kubus::machine {

std::string Layout::id() const {
  return agents::bridge_name(containerd());
}

Layout layout_of(const std::string& state) {
  std::string dir = state;
  if (const char* set = std::getenv("KUBUS_STATE"); dir.empty() && set) dir = set;
  if (dir.empty()) {
    const char* home = std::getenv("HOME");
    dir = std::string(home ? home : "/root") + "/.kubus/default";
  }
  std::error_code code;
  std::string absolute =
      std::filesystem::weakly_canonical(std::filesystem::absolute(dir), code).string();
  if (code) absolute = std::filesystem::absolute(dir).lexically_normal().string();
  while (absolute.size() > 1 && absolute.back() == '/') absolute.pop_back();
  return {absolute};
}

}  // namespace kubus::machine
