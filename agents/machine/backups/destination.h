// A directory of this machine, of another one or of an object store, which rclone reaches.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "services/common/host/os/child_process.h"

namespace kubus::machine {

class BackupDestination {
 public:
  // kBadRequest: see check_destination(); kUnavailable: rclone isn't installed.
  static Result<BackupDestination> open(Session& session, const std::string& root);

  const std::string& root() const { return root_; }
  bool is_local() const { return root_.starts_with('/'); }
  std::string path(const std::string& name) const;
  // A path in a private directory, which ends with this object.
  std::string scratch(const std::string& name) const { return scratch_ + "/" + name; }

  // Returns the command line of rclone with these arguments.
  std::vector<std::string> command(std::vector<std::string> words) const;
  // Runs it, and returns the lines that it prints. kNotFound: a file or directory is missing;
  // kTimeout: see run_helper(). `private_files`: where the destination has modes.
  Result<std::vector<std::string>> run(std::vector<std::string> words,
                                       bool private_files = false) const;
  // Returns the sizes of the files in the root by their names; none if it doesn't exist.
  Result<std::map<std::string, int64_t>> files() const;
  // Copies a file to scratch(name), and returns that path. kNotFound: the root doesn't list it.
  Result<std::string> download(const std::string& name) const;
  // Returns the error for a file that rclone has skipped, although it exists.
  Error undelivered(const std::string& name) const;
  // Where restic keeps its cache.
  const std::string& cache() const { return cache_; }

 private:
  BackupDestination(Session& session, std::string root)
      : session_(session), root_(std::move(root)) {}

  Session& session_;
  std::string root_, program_, scratch_, cache_;
  std::unique_ptr<TemporaryDirectory> directory_;
};

}  // namespace kubus::machine
