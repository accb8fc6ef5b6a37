// kubus-replay's command line.
#pragma once

#include <string>

#include "bus/host/program.h"
#include "services/store/replay/replayer.h"

namespace kubus::store {

// A point in the history: a revision, or a time in unix nanoseconds. Neither: not given.
struct Point {
  uint64_t revision = 0;
  int64_t time_ns = 0;
};

void declare_replay_options(Options* options);

struct ReplayProgramOptions {
  ClusterName home;  // whose bus is used
  std::string file;  // the archive
  std::string work;  // directory for the restored state
  Point from, to;    // first and last
  replay::Speed speed;
  std::string name;
  bool paused = false;
  bool waits = false;
  std::vector<std::string> may;
  bool standing = false;    // stays at `to`: only reads
  bool end_at_end = false;  // the program ends a little after the last event
  std::string sweep;        // create this directory, and remove it once standard input ends
};

// kBadRequest names the option that is missing or malformed.
Result<ReplayProgramOptions> read_replay_options(const bus::HostProgram& program);

// Resolves the options in that state. kExpired, kBadRequest: it lacks a point.
Result<ReplayerOptions> replayer_options(const ReplayProgramOptions& options, const State& state);

}  // namespace kubus::store
