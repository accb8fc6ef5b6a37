// Writes measurements to the kept files, and answers questions about them. Blocks on the disk.
#pragma once

#include <boost/json/object.hpp>

#include "agents/kubelet/kept/kept_files.h"
#include "agents/kubelet/node/usage.h"
#include "services/common/kinds/kept/query.h"

namespace kubus::kubelet {

// Records the memory in `now`, and the average CPU since `before`.
Status record_usage(KeptFiles& files, const UsageSample& before, const UsageSample& now);

// As the table Pressure of schemas/bus/reports.fbs.
struct PodPressure {
  std::string resource, name;
  uint64_t part = 0, total = 0;
};
Status record_pressure(KeptFiles& files, const std::string& uid, const PodPressure& pressure,
                       int64_t now);

// Both return the forms of kept::Query. `ns` "": all namespaces.
// Returns the last measurement up to the query's time. kNotFound: the minute before it has none.
Result<boost::json::object> usage_at(const KeptFiles& files, const std::string& ns,
                                     const kept::Query& query);
// With Query::detailed, returns the pressures in place of the points.
boost::json::object usage_series(const KeptFiles& files, const std::string& ns,
                                 const kept::Query& query, int64_t since_ns);

}  // namespace kubus::kubelet
