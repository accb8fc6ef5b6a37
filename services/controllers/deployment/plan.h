// The next step for a Deployment. Pure; times are unix seconds.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::deployment {

// A ReplicaSet of the Deployment.
struct Set {
  Object object;
  int64_t spec = 0;  // spec.replicas
  int64_t replicas = 0, ready = 0, available = 0, terminating = 0;
  int64_t revision = 0;
  int64_t created = 0;
  bool rejected = false;  // a Guard has reverted its template

  // The status may be older than a smaller spec.replicas.
  int64_t confirmed_available() const { return available < spec ? available : spec; }
};
Set set_of(const Object& object);

struct Observed {
  const Object& deployment;
  std::vector<Object> sets;  // its own, including those being adopted
  // Whether another ReplicaSet has that name.
  std::function<bool(const std::string& set_name)> taken;
  // Whether a set has Pods that aren't finished.
  std::function<bool(const Object& set)> has_pods;
  bool held = false;  // a Guard lets a rolling update start only one new Pod
};

struct Change {
  Object set;
  std::string patch;  // merge patch of the set
  std::string event;  // the message of an Event; "" : none
};

struct Plan {
  std::vector<Object> remove;
  std::optional<boost::json::object> create;
  std::vector<Change> changes;
  std::string event;            // for `create`
  std::string metadata_patch;   // of the Deployment; "" : none
  std::string status_patch;     // "" : none
  bool urgent = false;          // others wait for what the status patch reports
  bool starts_rollout = false;  // it is the first step of a rolling update
  std::optional<int64_t> retry_in;
};

Plan plan(const Observed& observed, int64_t now);

}  // namespace kubus::controllers::deployment
