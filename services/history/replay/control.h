// Controls a replay: receives text commands on its control subject and replies with its state. Loop
// thread only.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/history/replay/player.h"

namespace kubus::replay {

// "state", "pause", "resume", "step [N]", "seek REVISION|TIME", "speed N|max|step".
struct Command {
  enum class What : uint8_t { kState, kPause, kResume, kStep, kSeek, kSpeed };
  What what = What::kState;
  uint64_t steps = 1;
  Revision revision;    // kSeek, unless a time is given
  int64_t time_ns = 0;  // unix
  Speed speed;

  // kBadRequest lists the commands.
  static Result<Command> parse(std::string_view text);
  std::string str() const;  // what parse() reads
};

// The request on a replay's control subject.
Buffer encode_command(const std::string& words);
// One JSON object: position, time, from, to, speed, paused, ended, played; or error.
std::string state_json(const Result<PlayState>& state);
// Reads a replay's answer. Returns the error in it, or kInternal if it is malformed.
Result<PlayState> parse_state(std::string_view message);

class Control {
 public:
  // `home`: the cluster whose administrator may send commands.
  Control(bus::Ports ports, ClusterName home, std::string_view name, Player& player,
          Source& source);
  Control(const Control&) = delete;

  // Executes the command. Calls `done` once, immediately or later, with the new state or an error.
  void obey(const Command& command, std::function<void(Result<PlayState>)> done);

 private:
  void on_message(const bus::Message& message);

  bus::Ports ports_;
  bus::Subjects home_;
  Player& player_;
  Source& source_;
  std::unique_ptr<bus::Subscription> subscription_;
  Lifetime lifetime_;
};

}  // namespace kubus::replay
