// haproxy as a port. Adapters: haproxy/ (the real one), and one for tests. One call at a time,
// apart from try_out(); `done` and `handler` run on the loop.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "agents/ingress/config/plan.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress {

class Dataplane {
 public:
  virtual ~Dataplane() = default;
  // Returns what haproxy runs. If it doesn't run, but did when this machine or haproxy itself
  // ended, starts it with the files of that time.
  virtual void resume(std::function<void(Result<Running>)> done) = 0;
  // Reloads or starts haproxy, or sends the commands, and keeps the files for resume(). After an
  // error, only resume() knows what haproxy runs.
  virtual void apply(Plan plan, std::function<void(Status)> done) = 0;
  // Finds out whether haproxy starts with the files, in a process of its own that serves nobody.
  // kInvalid: it refuses them, in words that can quote Secrets and objects of any namespace. Other
  // errors say nothing about the files.
  virtual void try_out(Files files, std::function<void(Status)> done) = 0;
  // Returns those of the ports that haproxy could not use.
  virtual void find_busy(const std::string& address, std::set<uint16_t> ports,
                         std::function<void(Result<std::set<uint16_t>>)> done) = 0;
  // Ends haproxy. Removes the files, unless the machine shuts down.
  virtual void stop(std::function<void(Status)> done) = 0;
  // Calls `handler` after haproxy has ended by itself.
  virtual void on_end(std::function<void()> handler) = 0;
};

}  // namespace kubus::ingress
