// One round of a StandingGuard: reads its namespace's new events, and creates the Guards of the
// releases that are complete. Blocking.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "services/controllers/standingguards/baselines.h"
#include "services/controllers/standingguards/changes.h"

namespace kubus::controllers::standingguard {

// What a round has read, for the next one. A new leader reads it again.
struct Findings {
  std::string uid;  // of the StandingGuard
  Revision read_to = {};
  Changes pending = {};
  int64_t changed_ns = 0;  // when a release was last under way
  Baselines baselines = {};
  // Why the last release got no Guard, and when. It is reported for an hour.
  std::string missed = {};
  int64_t missed_ns = 0;
};

struct RoundPorts {
  inquiry::Source& cluster;  // with the controllers' rights
  test_requests::Sender send_tests;
  // Returns the cached objects of a kind of Kubus, such as "guards", in all namespaces.
  std::function<std::vector<Object>(const char* resource)> all;
};

// Returns the pause before the next round. After an error, call it again.
Result<bus::Duration> run_round(const RoundPorts& ports, const ObjectKey& key, Findings* findings);

}  // namespace kubus::controllers::standingguard
