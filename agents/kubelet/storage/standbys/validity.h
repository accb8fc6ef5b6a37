// Decides whether a source's files are still the valid ones. Pure.
#pragma once

#include <optional>

#include "agents/kubelet/storage/moves/move_files.h"

namespace kubus::kubelet {

// From fresh reads of the store, in this order, and from the standby's last answer.
struct SourceFindings {
  bool has_standby = false, fails_over = false;
  bool has_left = false;     // a volume is on another node
  bool is_restored = false;  // since the files were last known to be valid
  bool is_confirmed = false;
  std::optional<Confirmation> answer = {};  // kUndecided also for silence
};

enum class SourceStep : uint8_t {
  kWait,
  kSend,  // the files are valid
  kEnd,   // the pair has ended, and the files stay where they are
  kSetAside
};

// A restore can hide a switch in either direction, so only the standby can tell what has happened.
// If it is silent, a running application goes on.
inline SourceStep next_source_step(const SourceFindings& found) {
  if (found.fails_over || (found.has_standby && found.has_left)) return SourceStep::kWait;
  const bool is_superseded = found.answer == Confirmation::kSuperseded;
  if (found.has_left && (is_superseded || !found.is_restored)) return SourceStep::kSetAside;
  if (found.is_restored) {
    if (!found.answer || is_superseded) return SourceStep::kWait;
    if (found.answer == Confirmation::kUndecided && (found.has_left || !found.is_confirmed))
      return SourceStep::kWait;
  }
  if (!found.has_standby) return SourceStep::kEnd;
  // The reads may be older than the answer.
  return is_superseded ? SourceStep::kWait : SourceStep::kSend;
}

}  // namespace kubus::kubelet
