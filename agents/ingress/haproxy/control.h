// A haproxy process, its sockets, and its files in a directory. It runs on its own, so that it
// serves while the agent restarts. The functions block; one caller at a time, and a second one
// for try_out().
#pragma once

#include <cstdint>
#include <string>

#include "agents/ingress/config/dataplane.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress {

// Whether the process exists, and isn't a zombie.
bool is_alive(int process);

class Control {
 public:
  // `now`: from when the default certificate is valid, in unix seconds.
  Control(std::string directory, int64_t now) : directory_(std::move(directory)), now_(now) {}

  // See Dataplane.
  Result<Running> resume();
  Status apply(const Plan& plan);
  Status try_out(const Files& files) const;
  Status stop();

  // The process; 0: it doesn't run.
  int pid() const;

 private:
  Result<Running> inspect() const;
  bool machine_leaves() const;
  bool serves(int process) const;
  int find_listener() const;
  Status prepare() const;
  Status write(const std::string& name, const std::string& text) const;
  Status write_next(const Files& files, const std::string& main) const;
  Status replace_main() const;
  Status run_trial(const Files& files) const;
  Status start() const;
  bool start_again() const;
  Status reload(const std::string& id) const;
  Status send(const Plan& plan) const;
  Status send_to_current(const std::string& id, const std::string& commands) const;
  void remove_files_except(const Files& files) const;
  std::string path(const std::string& name) const { return directory_ + "/" + name; }

  std::string directory_;
  int64_t now_;
  bool is_trial_ = false;
};

}  // namespace kubus::ingress
