// Passes the programs of an installation from one machine to another.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/os/installation.h"

namespace kubus::machine {

// Contains everything that a machine runs after joining, so its digest identifies the programs.
// Beside a bundle it is a launcher, which ends with the digest of the bundle.
inline constexpr const char* kComponentsFile = "/bin/kubus-components";

// Returns the SHA-256 of the installation's kComponentsFile.
Result<std::string> digest_of_programs(const std::string& installation);
// Returns the digest of the programs that this process is a part of.
Result<std::string> running_digest();
// Returns the installation's programs and sandbox image as a tar archive.
Result<std::string> pack_programs(const std::string& installation, const Layout& layout);

// Programs in a temporary directory of an installation, which the destructor removes.
class StagedPrograms {
 public:
  explicit StagedPrograms(const std::string& installation);
  ~StagedPrograms();
  StagedPrograms(const StagedPrograms&) = delete;

  // Unpacks the archive. Fails unless its programs have this digest and can run on this machine.
  Status unpack(const std::string& archive, const std::string& digest);
  // Exchanges the staged files with the installed ones: all or, after an error, none. A second call
  // reverts the first.
  Status exchange();

 private:
  std::string installation_, dir_;
  std::vector<std::string> files_;  // "/bin/kubus"
};

}  // namespace kubus::machine
