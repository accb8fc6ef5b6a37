// How many Pods a metric asks for, by Kubernetes' rules for Pods that aren't measured or
// not ready yet. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/usage/usage.h"

namespace kubus::controllers::autoscaler {

// The measurements of Pods by namespace and name.
struct PodLoad {
  usage::PodUsage usage;
  int64_t at = 0;                      // unix seconds
  std::optional<int64_t> custom = {};  // instead of `usage`: a custom metric, in thousandths
};
using Loads = std::map<std::pair<std::string, std::string>, PodLoad>;

// One resource and its target.
struct Metric {
  std::string resource;   // "cpu" or "memory"; "" for a custom metric
  std::string container;  // "" : all of a Pod
  // In percent of the requests, or thousandths of the resource's unit for each Pod.
  bool utilization = true;
  int64_t target = 0;
};

// How far a metric may be off its target without a change, as a share of it.
struct Tolerance {
  double up = 0, down = 0;
};

struct Proposal {
  int64_t replicas = 0;
  int64_t utilization = 0;  // in percent of the target's base
  int64_t average = 0;      // in thousandths of the unit
};

// In an error, these enclose a request that is missing: "cpu in container app".
inline constexpr char kMissingRequest[] = "missing request for ";
inline constexpr char kOfPod[] = " of Pod ";

// `current`: the present number of replicas. `pods`: those of the target; finished and terminating
// ones don't count. An error says which figures are missing.
Result<Proposal> propose(const Metric& metric, int64_t current, const std::vector<Object>& pods,
                         const Loads& loads, const Tolerance& tolerance, int64_t now);

// The same for one value of an object or of something external, in thousandths. The target is
// for the entire value or, if `averaged`, for each of the `present` Pods.
struct Total {
  int64_t value = 0, target = 0;
  bool averaged = false;
};
Result<Proposal> propose(const Total& total, int64_t current, int64_t present,
                         const std::vector<Object>& pods, const Tolerance& tolerance);

// Reads the items of a PodMetricsList or of a MetricValueList of Pods.
Loads loads_of(const boost::json::array& items, std::string_view ns);
// Returns the sum of the items' values in thousandths; kNotFound if there are none.
Result<int64_t> sum_of(const boost::json::array& items);

}  // namespace kubus::controllers::autoscaler
