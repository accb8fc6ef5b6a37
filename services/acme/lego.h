// Runs lego, version 4 (from 4.9 on) or 5, for one order at a time. Loop thread only.
#pragma once

#include "bus/ports/clock.h"
#include "services/acme/orders.h"
#include "services/common/host/os/child_process.h"

namespace kubus::acme {

struct LegoOptions {
  std::string directory, email, ca_pem;
  std::string folder;  // exists only during an order
};

class Lego {
 public:
  // Sets the variables that lego inherits. Call it before any thread starts.
  static void prepare_environment(const LegoOptions& options);

  Lego(bus::Clock& clock, LegoOptions options) : clock_(clock), options_(std::move(options)) {
    stop();
  }
  ~Lego() { stop(); }

  // Calls `done` once, after it has returned, unless stop() comes first.
  void order(const Hosts& hosts, const std::string& account_key, std::function<void(Outcome)> done);
  void stop();

 private:
  enum class Step { kOrder, kRegister };

  Status start(const std::string& account_key);
  std::string account_folder() const;
  std::string key_file() const;
  Status write_files(const std::string& account_key) const;
  Status run(Step step);
  void register_account();
  void poll_after(const Status& started);
  void poll();
  void finish(Outcome outcome);

  bus::Clock& clock_;
  LegoOptions options_;
  std::string program_;
  bool is_version_4_ = false;
  Step step_ = Step::kOrder;
  std::vector<std::string> hosts_;
  std::function<void(Outcome)> done_;
  bus::Instant deadline_;
  std::unique_ptr<ChildProcess> process_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::acme
