// The next step for an autoscaler. Pure; times are unix seconds.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/controllers/autoscaler/adapters.h"
#include "services/controllers/autoscaler/limits.h"
#include "services/controllers/autoscaler/load.h"

namespace kubus::controllers::autoscaler {

// The scale subresource of the target.
struct Scale {
  ObjectKey target = {};
  Revision revision = {};
  int64_t wanted = 0, present = 0;  // spec.replicas and status.replicas
  std::string selector;
};

struct Observed {
  const Object& autoscaler;
  const boost::json::object& value;  // the same, as JSON
  const Result<Scale>& scale;
  std::vector<Object> pods;  // that the scale selects
  const Loads& loads;        // by the kubelets
  Readings readings = {};    // of the metrics that aggregated APIs serve
};

struct Plan {
  std::optional<int64_t> replicas;  // the target's new number
  std::string reason;               // of that
  boost::json::object status;       // complete
  struct Event {
    std::string reason, message;
  };
  std::vector<Event> events;  // warnings
};

// Adds its proposal to the history. The caller adds changes once they are made.
Plan plan(const Observed& observed, History* history, int64_t now);

}  // namespace kubus::controllers::autoscaler
