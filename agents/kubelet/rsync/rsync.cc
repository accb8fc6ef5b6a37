#include "agents/kubelet/rsync/rsync.h"

#include <fmt/format.h>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::kubelet {

// In place, a changed file needs no room for a second copy, and only its differences are written.
std::vector<std::string> rsync_options(bool last) {
  std::vector<std::string> out{"--archive",     "--hard-links", "--acls",   "--xattrs",
                               "--numeric-ids", "--inplace",    "--delete", "--modify-window=-1"};
  out.emplace_back("--xattrs");  // twice, to include the attributes user.rsync.*
  if (last) out.emplace_back("--checksum");
  return out;
}

Status Rsync::start(boost::asio::io_context& loop, stream::ProgramOptions options) {
  options.argv.insert(options.argv.begin(), find_program("rsync"));
  if (options.argv[0].empty())
    return Error(Code::kInvalid, "both nodes need rsync; " + how_to_install("rsync"));
  options.variables.insert({{"LC_ALL", "C"}, {"RSYNC_PROTECT_ARGS", "0"}});
  options.on_started = [this](int pid) { pid_ = pid; };
  options.on_line = [this](std::string_view line) {
    if (first_error_.empty() && !line.starts_with("file has vanished")) first_error_ = line;
  };
  auto started = stream::start_program(loop, std::move(options));
  if (!started) return started.error();
  pipe_ = *std::move(started);
  return {};
}

// On the target, a child of rsync writes the files.
bool Rsync::has_progressed() {
  int child = leading_integer<int>(read_or_empty(fmt::format("/proc/{0}/task/{0}/children", pid_)));
  std::string now;
  for (int pid : {pid_, child}) now += read_or_empty(fmt::format("/proc/{}/io", pid));
  return std::exchange(counters_, now) != now;
}

Status Rsync::result(const stream::End& end, bool last) const {
  constexpr int kSocketError = 10, kStreamError = 12, kFilesVanished = 24;
  int code = end.exit_code;
  if (code == 0 || (code == kFilesVanished && !last)) return end.status;
  return Error(code == kSocketError || code == kStreamError ? Code::kUnavailable : Code::kInternal,
               first_error_.empty() ? fmt::format("rsync ended with {}", code) : first_error_);
}

}  // namespace kubus::kubelet
