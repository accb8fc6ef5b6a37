// Controls a replay with the keys of a terminal.
#pragma once

#include <array>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <functional>
#include <optional>

#include "cli/output/terminal.h"
#include "services/history/replay/control.h"

namespace kubus::cli {

// Returns the command for a key: space pauses and resumes, n steps, + and - double and halve the
// speed, < and > seek by a minute. nullopt: the key has no meaning in this state.
std::optional<replay::Command> command_of_key(char key, const replay::PlayState& state);

// Calls back for each key if standard input is a terminal.
class Keys {
 public:
  Keys(boost::asio::io_context& loop, std::function<void(char)> on_key);

 private:
  void read();
  Terminal terminal_;
  boost::asio::posix::stream_descriptor input_;
  std::array<char, 1> key_{};
  std::function<void(char)> on_key_;
};

}  // namespace kubus::cli
