// Decides whether a failed `restic check` has found damage, or couldn't read the repository. Pure.
//
// restic has one exit code for both, and rclone reports a refused download to it as a missing file.
// So the files that restic couldn't load are downloaded again. Each is named after its SHA-256,
// which shows whether it is sound.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::machine {

class FailedCheck {
 public:
  // Takes a line of restic's output.
  void add(std::string_view line);
  void set_exit_code(int code);

  // Returns the filters with which rclone selects the repository's files to download.
  std::vector<std::string> filters() const;
  // `sums`: the lines of a successful `rclone hashsum sha256` for these files.
  bool shows_damage(const std::vector<std::string>& sums) const;

 private:
  std::set<std::string> unloaded_;  // the starts of the names of some files
  bool is_disturbed_ = false;       // restic has crashed, or lacks room for its cache
};

}  // namespace kubus::machine
