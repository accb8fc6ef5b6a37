// Runs lego, version 4.9 or a later 4, for one order at a time. Loop thread only.
#pragma once

#include "bus/ports/clock.h"
#include "services/acme/orders.h"
#include "services/common/host/os/child_process.h"

namespace kubus::acme {

struct LegoOptions {
  std::string directory, email, ca_pem;
  std::string folder;  // exists only during an order
};

// Returns the failure in the log of a run that has got no certificate. Pure.
Outcome read_lego_log(std::string_view log, int64_t now);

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
  Status start(const std::string& account_key);
  void poll();
  void finish(Outcome outcome);

  bus::Clock& clock_;
  LegoOptions options_;
  std::vector<std::string> hosts_;
  std::function<void(Outcome)> done_;
  bus::Instant deadline_;
  std::unique_ptr<ChildProcess> process_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::acme
