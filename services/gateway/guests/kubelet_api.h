// Translates between our messages and the HTTPS API of Kubernetes' kubelet. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <vector>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/object.h"
#include "services/common/net/streaming/streaming.h"

namespace kubus::gateway {

inline constexpr const char* kSummaryTarget = "/stats/summary?only_cpu_and_memory=true";

// Leaves out peer and host. Returns kMethodNotAllowed for what only our kubelet serves.
Result<streaming::Request> kubelet_request(const wire::StreamCommandT& command);

// Returns the summary as a kit::Report::kUsage. Only the containers of `pods`, which are bound to
// the guest, count: it must not steer the autoscalers of other Pods.
boost::json::object usage_of_summary(const boost::json::value& summary,
                                     const std::vector<Object>& pods, int64_t at_ms);

}  // namespace kubus::gateway
