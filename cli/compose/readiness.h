// Waits for the services of a Compose project, and says why one isn't ready.
#pragma once

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"
#include "schemas/bus/release_plan_generated.h"

namespace kubus::cli::compose {

wire::Readiness readiness_of(const Workload& workload, Dependency::Condition condition);

// Prints once what holds a service up, and then when it is ready.
class ReadinessNotes {
 public:
  ReadinessNotes(Session& session, const Place& place) : session_(session), place_(place) {}

  // Call it again and again while the service isn't ready.
  void waits(const ObjectKey& workload);
  void is_ready(const std::string& service, wire::Readiness readiness);
  bool has_trouble() const { return has_trouble_; }

 private:
  Session& session_;
  const Place& place_;
  std::string service_;
  bus::Instant looked_at_;
  bool has_trouble_ = false;
};

// Returns kTimeout with the service and the reason why it isn't ready.
Error unreadiness_of(Session& session, const Place& place, const ObjectKey& workload);
// Prints notes as above. The error is the one above.
Status await_service(Session& session, const Place& place, const Workload& workload,
                     Dependency::Condition wanted, const Deadline& deadline);

// Whether the command of a workload has ended, so that `up` runs it again.
bool has_ended(Session& session, const Place& place, const Object& workload);
// Whether it is scaled to zero, or `compose stop` has stopped it.
bool is_stopped(const Object& workload, const std::vector<Object>& pods);

// Returns why the Pod isn't ready; "": it is, or nothing says why. `see_logs` follows an exit code.
std::string trouble_of(Session& session, const Object& pod, const std::string& see_logs);

}  // namespace kubus::cli::compose
