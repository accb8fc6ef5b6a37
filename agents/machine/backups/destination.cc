#include "agents/machine/backups/destination.h"

#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/helper.h"
#include "agents/machine/backups/names.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"

namespace kubus::machine {

Result<BackupDestination> BackupDestination::open(Session& session, const std::string& root) {
  if (Status s = check_destination(root); !s) return s.error();
  BackupDestination out(session, root);
  out.program_ = find_program("rclone");
  if (out.program_.empty())
    return Error(Code::kUnavailable, "rclone is not installed; " + how_to_install("rclone"));
  // A backup can also be verified on a machine without a cluster.
  const Layout& layout = session.layout();
  std::error_code ignored;
  bool has_state = exists(layout.run());
  out.scratch_ =
      (has_state ? layout.run() : std::filesystem::temp_directory_path(ignored).string()) +
      "/backup-" + session.host().ports().random.uuid();
  out.cache_ = has_state ? layout.dir + "/backup-cache" : out.scratch("cache");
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

Result<std::vector<std::string>> BackupDestination::run(std::vector<std::string> words,
                                                        bool private_files) const {
  constexpr int kNoDirectory = 3, kNoFile = 4;  // exit codes of rclone
  std::string log = scratch("rclone.log");
  std::remove(log.c_str());
  // A server can take long to move or delete, without a sign of progress.
  bool transfers = words.front() != "moveto" && words.front() != "purge";
  words.insert(words.begin(), "--log-file=" + log);
  std::vector<std::string> lines;
  auto code = run_helper(session_,
                         {.argv = command(std::move(words)),
                          .on_line = [&](std::string_view line) { lines.emplace_back(line); },
                          .private_files = private_files},
                         transfers);
  if (!code) return code.error();
  if (*code == 0) return lines;
  std::ranges::copy(read_lines(log), std::back_inserter(lines));
  return Error(*code == kNoDirectory || *code == kNoFile ? Code::kNotFound : Code::kUnavailable,
               "rclone: " + (lines.empty() ? "exit code " + std::to_string(*code)
                                           : printable(lines.back())));
}

Result<std::map<std::string, int64_t>> BackupDestination::files() const {
  auto lines = run({"lsf", "--files-only", "--format=sp", root_});
  if (!lines && lines.error().code != Code::kNotFound) return lines.error();
  std::map<std::string, int64_t> out;
  for (std::string_view line : lines ? *lines : std::vector<std::string>()) {
    auto size = leading_integer<int64_t>(take_until(&line, ';'));
    out.emplace(line, size);
  }
  return out;
}

Error BackupDestination::undelivered(const std::string& name) const {
  return {Code::kUnavailable, path(name) + " is listed, but can't be downloaded"};
}

Result<std::string> BackupDestination::download(const std::string& name) const {
  auto copied = run({"copyto", path(name), scratch(name)});
  // On an object store, copying a missing file succeeds.
  if (copied && exists(scratch(name))) return scratch(name);
  if (!copied && copied.error().code != Code::kNotFound) return copied.error();
  // An object store that refuses a download can look the same.
  auto listed = files();
  if (!listed) return listed.error();
  if (listed->contains(name)) return undelivered(name);
  return Error(Code::kNotFound, path(name) + " doesn't exist");
}

}  // namespace kubus::machine
