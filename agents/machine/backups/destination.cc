#include "agents/machine/backups/destination.h"

#include <chrono>

#include "agents/machine/backups/names.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine {

Result<BackupDestination> BackupDestination::open(Session& session, const std::string& root) {
  if (Status s = check_destination(root); !s) return s.error();
  BackupDestination out(session, root);
  out.program_ = find_program("rclone");
  if (out.program_.empty())
    return Error(Code::kUnavailable, "rclone is not installed; " + how_to_install("rclone"));
  out.scratch_ = session.layout().run() + "/backup-" + session.host().ports().random.uuid();
  auto directory = TemporaryDirectory::create(out.scratch_);
  if (!directory) return directory.error();
  out.directory_ = *std::move(directory);
  return out;
}

std::string BackupDestination::path(const std::string& name) const {
  return path_at(root_, name);
}

std::vector<std::string> BackupDestination::command(std::vector<std::string> words) const {
  words.insert(words.begin(), {program_, "--retries=1", "--ask-password=false"});
  return words;
}

Result<std::vector<std::string>> BackupDestination::run(std::vector<std::string> words) const {
  constexpr std::chrono::milliseconds kExitPoll{5};
  auto process = ChildProcess::start(command(std::move(words)), scratch("rclone.log"));
  if (!process) return process.error();
  std::vector<std::string> lines;
  while (auto line = (*process)->line()) lines.push_back(*std::move(line));
  while ((*process)->runs()) {
    if (!session_.run_for(kExitPoll)) return Error(Code::kTimeout, "interrupted");
  }
  if ((*process)->exit_code() == 0) return lines;
  return Error(Code::kUnavailable, "rclone: " + (*process)->last_error());
}

}  // namespace kubus::machine
