// Runs rclone and restic on a session's loop, and notices when one of them is stuck.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "agents/machine/session/session.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::machine {

// Tells a destination that is silent from one that is slow, by what the kernel counts: a process
// that waits for a silent one reads and writes next to nothing.
class StallWatch {
 public:
  static constexpr std::chrono::seconds kPatience{60};

  // Calls `on_stall` once if the process has had work but made no progress for kPatience.
  StallWatch(bus::Clock& clock, int pid, std::function<bool()> has_work,
             std::function<void()> on_stall);
  // For progress that the caller sees.
  void note_progress() { since_ = clock_.now(); }

 private:
  void check();

  bus::Clock& clock_;
  int pid_;
  std::function<bool()> has_work_;
  std::function<void()> on_stall_;
  bus::Instant since_;
  uint64_t bytes_ = 0;  // read and written until `since_`
  std::unique_ptr<bus::Timer> timer_;
};

Error stalled_destination();

// Runs the program to its end, and returns its exit code. `options.on_line` gets both outputs.
// kTimeout: the user has interrupted it, or with `ends_if_stalled`, it has made no progress.
// With `on_output`, that gets the standard output.
Result<int> run_helper(Session& session, stream::ProgramOptions options, bool ends_if_stalled,
                       const std::function<void(std::string_view)>& on_output = {});

}  // namespace kubus::machine
