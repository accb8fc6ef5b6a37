#include "cli/objects/command_group.h"

#include <cstdlib>
#include <filesystem>

#include "services/common/host/os/programs.h"
#include "services/history/releases/origin.h"

namespace kubus::cli {
namespace {

// Returns no hash if git is missing, or if the first path is in no checkout.
releases::Commit checked_out_commit(const std::vector<std::string>& paths) {
  std::error_code error;
  std::vector<std::string> files;
  for (const std::string& path : paths) {
    std::filesystem::path file = std::filesystem::canonical(path, error);
    if (!error) files.push_back(file.string());
  }
  if (files.empty()) return {};
  std::filesystem::path folder = files.front();
  if (!std::filesystem::is_directory(folder, error)) folder = folder.parent_path();
  auto git = [&](std::vector<std::string> words) {
    // Git's warnings are no part of its answer.
    words.insert(words.begin(),
                 {"sh", "-c", "exec \"$@\" 2>/dev/null", "sh", "git", "--no-optional-locks",
                  "--literal-pathspecs", "-c", "core.fsmonitor=", "-C", folder.string()});
    return run_program(words, Capture::kBoth, "");
  };
  auto head = git({"rev-parse", "HEAD"});
  if (!head || !releases::is_commit_hash(head->output)) return {};
  files.insert(files.begin(), {"status", "--porcelain", "--"});
  auto changes = git(files);
  return {head->output, !changes || !changes->succeeded() || !changes->output.empty()};
}

}  // namespace

Status record_commit(const std::vector<std::string>& paths) {
  auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(value != nullptr ? value : "");
  };
  releases::Commit commit{variable("KUBUS_COMMIT")};
  if (commit.hash == "none") return {};
  if (commit.hash.empty()) {
    commit = checked_out_commit(paths);
  } else if (!releases::is_commit_hash(commit.hash)) {
    return Error(Code::kBadRequest,
                 "KUBUS_COMMIT must be `none`, or 7 to 64 hexadecimal digits in lower case");
  }
  for (const char* name : {"GITHUB_SHA", "CI_COMMIT_SHA"}) {
    if (commit.hash.empty() && releases::is_commit_hash(variable(name)))
      commit.hash = variable(name);
  }
  origin_of_command() += commit.mark();
  return {};
}

}  // namespace kubus::cli
