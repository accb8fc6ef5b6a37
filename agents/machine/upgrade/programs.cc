#include "agents/machine/upgrade/programs.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <sstream>

#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine {
namespace {

namespace fs = std::filesystem;

// A bundle is first, because its launchers need it. kComponentsFile is last: a machine that crashes
// earlier reports its old programs.
std::vector<std::string> installed_files(const std::string& installation, bool with_bundle) {
  std::vector<std::string> out{"/images/pause.tar", "/bin/kubus"};
  if (with_bundle) out.insert(out.begin(), kBundleFolder);
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(installation + "/bin", ignored)) {
    std::string file = "/bin/" + entry.path().filename().string();
    if (file.starts_with("/bin/kubus-") && file != kComponentsFile && file != kBundleFolder)
      out.push_back(file);
  }
  out.emplace_back(kComponentsFile);
  return out;
}

// One of the two may be missing.
bool exchange_files(const std::string& a, const std::string& b) {
  if (::renameat2(AT_FDCWD, a.c_str(), AT_FDCWD, b.c_str(), RENAME_EXCHANGE) == 0) return true;
  if (errno == ENOENT && ::rename(a.c_str(), b.c_str()) == 0) return true;
  return errno == ENOENT && ::rename(b.c_str(), a.c_str()) == 0;
}

}  // namespace

Result<std::string> digest_of_programs(const std::string& installation) {
  return agents::sha256_of_file(installation + kComponentsFile);
}

Result<std::string> running_digest() {
  bool bundled = !own_bundle().empty() && runs_installed(::getpid(), "kubus-components");
  return bundled ? digest_of_programs(own_installation())
                 : agents::sha256_of_file("/proc/self/exe");
}

namespace {

// Adds the libraries that earlier releases didn't need, so that machines without their packages
// can upgrade. The programs look for them in bin/kubus-libraries.
Result<std::string> add_libraries(const std::string& archive, const std::string& installation) {
  auto needed = output_of_program({"ldd", installation + kComponentsFile});
  if (!needed) return needed;
  std::vector<std::string> tar{"tar", "-rhf", archive, "--transform=s|.*/|./bin/kubus-libraries/|"};
  std::istringstream words(*needed);
  for (std::string word; words >> word;) {
    for (const char* library : {"/libcctz.", "/libnghttp2.", "/libre2.", "/libsqlite3."}) {
      if (word.find(library) != std::string::npos) tar.push_back(word);
    }
  }
  return output_of_program(tar);
}

}  // namespace

Result<std::string> pack_programs(const std::string& installation, const Layout& layout) {
  std::string path = layout.run() + "/programs.tar";
  std::vector<std::string> tar{"tar", "-cf", path, "-C", installation};
  bool bundled = !own_bundle().empty();
  for (const std::string& file : installed_files(installation, bundled)) tar.push_back("." + file);
  auto out = output_of_program(tar);
  if (out && !bundled) out = add_libraries(path, installation);
  if (out) out = read_file(path);
  ::unlink(path.c_str());
  return out;
}

StagedPrograms::StagedPrograms(const std::string& installation)
    : installation_(installation), dir_(installation + "/.upgrade") {}

StagedPrograms::~StagedPrograms() {
  std::error_code ignored;
  fs::remove_all(dir_, ignored);
}

Status StagedPrograms::unpack(const std::string& archive, const std::string& digest) {
  std::error_code ignored;
  fs::remove_all(dir_, ignored);
  std::string path = dir_ + "/programs.tar";
  if (Status s = make_directories(dir_); !s) return s;
  if (Status s = write_file(path, archive); !s) return s;
  if (auto r = output_of_program({"tar", "-xf", path, "-C", dir_, "-o"}); !r) return r.error();
  auto found = digest_of_programs(dir_);
  if (!found) return found.error();
  if (*found != digest) return Error(Code::kConflict, "the programs have another digest");
  if (auto r = output_of_program({dir_ + kComponentsFile, "--version"}); !r)
    return Error(Code::kInvalid, "the new programs don't run there: " + r.error().message);
  files_ = installed_files(dir_, exists(dir_ + kBundleFolder));
  auto synced = output_of_program({"sync", "-f", dir_});
  return synced ? Status() : Status(synced.error());
}

Status StagedPrograms::exchange() {
  auto one = [this](size_t i) {
    return exchange_files(dir_ + files_[i], installation_ + files_[i]);
  };
  for (size_t i = 0; i < files_.size(); ++i) {
    if (one(i)) continue;
    std::string why = std::strerror(errno);
    for (size_t done = 0; done < i; ++done) one(done);
    return Error(Code::kInternal, "cannot replace " + installation_ + files_[i] + ": " + why);
  }
  return {};
}

}  // namespace kubus::machine
