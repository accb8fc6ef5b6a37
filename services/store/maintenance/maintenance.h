// Deletes Kubernetes Events that are too old or too many, a range of the oldest in each request.
// Each still gets a revision: a watch must be able to resume after any of them. Reports a disk that
// is nearly full. (The state compacts its history itself.) Loop thread only.
#pragma once

#include <memory>

#include "bus/ports/ports.h"
#include "services/store/intake/intake.h"
#include "services/store/state/state.h"

namespace kubus::store {

struct MaintenanceOptions {
  bus::Duration event_ttl = std::chrono::hours(1);
  uint64_t max_events = 20'000;
};

class Maintenance {
 public:
  Maintenance(bus::Ports ports, State& state, Intake& intake, MaintenanceOptions options);
  Maintenance(const Maintenance&) = delete;
  void start();
  void stop() { timer_.reset(); }
  uint64_t removed() const { return removed_; }

 private:
  void tick();
  void report_disk();

  bus::Ports ports_;
  State& state_;
  Intake& intake_;
  MaintenanceOptions options_;
  std::unique_ptr<bus::Timer> timer_;
  uint64_t removed_ = 0;
  Revision from_;        // no living Event was created earlier
  View::Name removing_;  // the first of the last request
  bus::Instant requested_;
};

}  // namespace kubus::store
