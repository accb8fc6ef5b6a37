// From the configuration that haproxy runs to that of a new model: by commands that change its
// servers, or by a reload. Pure.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/ingress/config/files.h"

namespace kubus::ingress {

struct Running {
  std::string id;  // Files::id; "": haproxy doesn't run
  Slots slots;
  friend bool operator==(const Running&, const Running&) = default;
};

struct Plan {
  Files files;
  Slots slots;
  bool reload = false;                // with the files
  std::vector<std::string> commands;  // instead of a reload
};

// A reload is necessary if more than endpoints has changed, or if a backend has more endpoints than
// servers.
Plan make_plan(const Running& running, const Model& model, const Settings& settings);

// Reads the answers to "show info" and "show servers state", one after the other.
Running parse_running(std::string_view answers);

// Returns the commands that keep requests from dead Pods, and let them reach all others. `answer`:
// to "show servers state". If all Pods of a backend seem dead, all stay: the probes can be wrong.
std::vector<std::string> health_commands(std::string_view answer,
                                         const std::function<bool(const Endpoint&)>& is_dead);

}  // namespace kubus::ingress
