// Decides from the members' statuses whether one member has lost the majority, and words what it
// sees. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

// Counts ticks instead of time, because a process that was stalled hasn't listened meanwhile.
class MajorityWatch {
 public:
  enum class State : uint8_t { kUnknown, kPresent, kLost };
  // An election takes under a second, and the restart of a member a few seconds.
  static constexpr int kLostAfterTicks = 15, kPresentAfterTicks = 5;

  explicit MajorityWatch(std::string member) : member_(std::move(member)) {}

  // Records a status of any member. `listed`: the members in its log.
  void on_status(const std::string& name, bool has_leader, std::vector<std::string> listed);
  // Call it each second. A second without a status of the own member proves nothing.
  void tick();

  State state() const { return state_; }
  // Returns the message for the state kLost or kPresent. `start_ns` identifies the outage.
  Message message(const std::string& cluster, int64_t start_ns, int64_t now_ns) const;

 private:
  void add_silent_members(Sentence* sentence) const;

  std::string member_;
  std::vector<std::string> listed_;
  std::map<std::string, int64_t> heard_at_;           // in ticks
  bool heard_own_ = false, heard_of_leader_ = false;  // since the last tick
  int64_t ticks_ = 0, ticks_with_leader_ = 0, ticks_without_leader_ = 0;
  State state_ = State::kUnknown;
};

}  // namespace kubus::bridge
