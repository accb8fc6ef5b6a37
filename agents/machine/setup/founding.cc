#include "agents/machine/setup/founding.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "agents/machine/state/control_plane.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

Status remove_files(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    std::error_code code;
    std::filesystem::remove(path, code);
    if (code) return Error(Code::kInternal, "cannot remove " + path + ": " + code.message());
  }
  return {};
}

// The other members may have continued since, and would stop in favour of old data.
Status check_recent(const std::string& request, int64_t now) {
  constexpr int64_t kValidSeconds = 3600;
  struct stat file {};
  if (::stat(request.c_str(), &file) != 0 || now - file.st_mtime < kValidSeconds) return {};
  return Error(
      Code::kConflict,
      "a recovery or restore was requested more than an hour ago, and would stop the other "
      "members. To confirm it, touch " +
          request + "; to cancel it, delete that file");
}

Status found_store(const Layout& layout, const std::string& member) {
  auto ended =
      kubus::run_program({find_program("kubus-store"), "--state", layout.store(), "--member",
                          member, "--found", "--secrets-keys", layout.pki("secrets.keys")});
  if (!ended) return ended.error();
  if (ended->succeeded()) return {};
  return Error(Code::kInternal, "cannot make this store the only member: " + ended->output);
}

}  // namespace

Status prepare_member(const ClusterConfig& config, const Layout& layout, int64_t now) {
  auto plane = read_control_plane(layout);
  if (!plane || !*plane) return plane ? Status() : Status(plane.error());
  auto before = read_machine_list(layout);
  if (!before) return before.error();
  PlaneFiles files(layout);
  if (Status s = remove_files({files.isolated()}); !s) return s;
  bool replicated = exists(layout.store() + "/log");
  bool restored = exists(files.restored()) && !replicated && exists(layout.store() + "/tables");
  if (before->machines.size() > 1) {
    if (Status s = check_recent(restored ? files.restored() : files.found(), now); !s) return s;
  }
  if (Status s = restored ? write_file(files.found(), "") : Status(); !s) return s;
  if (Status s = remove_files({files.restored()}); !s) return s;
  // An empty store joins under a new id.
  if (!exists(files.found())) return replicated ? Status() : remove_files({files.member_id()});
  // Each step can be repeated after a crash, until the request is removed.
  if (Status s = remove_files({files.member_id()}); !s) return s;
  if (Status s = found_store(layout, (*plane)->member); !s) return s;
  MachineList alone{std::max(before->epoch + 1, static_cast<uint64_t>(now)),
                    {own_machine(config, **plane)}};
  if (Status s = write_machine_list(layout, alone); !s) return s;
  return remove_files({layout.pki("routes-ca.key"), layout.pki("routes-ca.crt"), files.found()});
}

}  // namespace kubus::machine
