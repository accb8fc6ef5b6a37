// An installation of Kubus: a directory with bin/ and images/, such as /usr/lib/kubus.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// Contains everything that a machine runs after joining, so its digest identifies the programs.
inline constexpr const char* kComponentsFile = "/bin/kubus-components";

// Returns the installation of which this program is a part.
std::string own_installation();
// Returns the file's SHA-256 in hexadecimal digits.
Result<std::string> digest_of_file(const std::string& path);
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
