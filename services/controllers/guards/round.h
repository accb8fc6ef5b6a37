// One step of a Guard that hasn't ended, or that checks the requests after its revert: reads what
// decide.h needs, and executes the decision. Blocking.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/controllers/guards/decide.h"
#include "services/controllers/guards/recent_figures.h"
#include "services/controllers/guards/writes.h"

namespace kubus::controllers::guard {

// What a round has read, for the next one. A new leader reads it again.
struct Findings {
  std::string uid;  // of the Guard
  Command command;
  std::set<ObjectKey> problems;      // those that the watched objects would have
  std::set<std::string> namespaces;  // of the watched objects
  std::unique_ptr<verdict::Observer> observer;
  std::map<std::string, bool> readable_calls = {};  // see RecentGauges
  Successors successors;
  Decision to_revert;     // for the details that the status lacks, while it is Reverting
  int64_t polled_at = 0;  // Unix seconds
  std::optional<int64_t> refused_since;  // see revert()
  Aftermath aftermath;
};

struct RoundPorts {
  inquiry::Source& cluster;  // with the controllers' rights
  bus::Log& log;
  test_requests::Sender send_tests;
  // Returns all claims, Guards and objects with owners.
  std::function<Result<std::vector<Object>>()> dependents;
  std::vector<Object> guards;  // all
  const RecentFigures& figures;
  int64_t leading_since = 0;  // Unix seconds
};

// Returns the time of the next decision in Unix seconds; 0: the Guard has ended or is gone. After
// an error, call it again.
Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings);

}  // namespace kubus::controllers::guard
