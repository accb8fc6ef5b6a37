#include "agents/kubelet/storage/rsync/rsync.h"

#include <fmt/format.h>

#include <sstream>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::kubelet {
namespace {

// Leaves out the paths and numbers, which differ in each round: a new text is a write to the store.
std::string lasting_reason(const std::string& line) {
  std::istringstream words(line.substr(line.rfind(':') + 1));
  std::string out;
  for (std::string word; words >> word;) {
    if (word.size() == 1 || word.find_first_of("0123456789") == word.npos) out += " " + word;
  }
  return out.empty() ? out : ":" + out;
}

}  // namespace

// In place, a changed file needs no room for a second copy, and only its differences are written.
std::vector<std::string> rsync_options(bool last) {
  std::vector<std::string> out{"--archive",     "--hard-links", "--acls",   "--xattrs",
                               "--numeric-ids", "--inplace",    "--delete", "--modify-window=-1"};
  out.emplace_back("--xattrs");  // twice, to include the attributes user.rsync.*
  if (last) out.emplace_back("--checksum");
  return out;
}

Status CopyProgram::start(boost::asio::io_context& loop, const CopyPass& pass,
                          stream::ProgramOptions options) {
  const std::string name = pass.round.empty() ? "rsync" : "btrfs";
  options.argv.insert(options.argv.begin(), find_program(name));
  if (options.argv[0].empty()) {
    return Error(Code::kInvalid, "both nodes need " + name + "; " +
                                     how_to_install(pass.round.empty() ? "rsync" : "btrfs-progs"));
  }
  options.variables.insert({{"LC_ALL", "C"}, {"RSYNC_PROTECT_ARGS", "0"}});
  options.on_started = [this](int pid) { pid_ = pid; };
  options.on_line = [this](std::string_view line) {
    for (const char* harmless : {"file has vanished", "At s", "Chroot to "}) {
      if (line.starts_with(harmless)) return;
    }
    if (first_error_.empty()) first_error_ = line;
  };
  auto started = stream::start_program(loop, std::move(options));
  if (!started) return started.error();
  pipe_ = *std::move(started);
  return {};
}

// On the target, a child of rsync writes the files.
bool CopyProgram::has_progressed() {
  int child = leading_integer<int>(read_or_empty(fmt::format("/proc/{0}/task/{0}/children", pid_)));
  std::string now;
  for (int pid : {pid_, child}) now += read_or_empty(fmt::format("/proc/{}/io", pid));
  return std::exchange(counters_, now) != now;
}

Status CopyProgram::result(const stream::End& end, const CopyPass& pass) const {
  constexpr int kSocketError = 10, kStreamError = 12, kFilesVanished = 24;
  int code = end.exit_code;
  if (code != 0 && !pass.round.empty())
    return Error(Code::kInternal, "btrfs can't copy the snapshot" + lasting_reason(first_error_));
  if (code == 0 || (code == kFilesVanished && !pass.last)) return end.status;
  return Error(code == kSocketError || code == kStreamError ? Code::kUnavailable : Code::kInternal,
               first_error_.empty() ? fmt::format("rsync ended with {}", code) : first_error_);
}

}  // namespace kubus::kubelet
