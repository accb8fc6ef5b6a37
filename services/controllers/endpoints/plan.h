// The Endpoints that a Service with a selector should have. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::endpoints {

inline constexpr std::string_view kManagedBy = "endpoints.kubernetes.io/managed-by";
inline constexpr std::string_view kManager = "endpoint-controller";

struct Plan {
  std::optional<boost::json::object> create;
  std::string patch;  // of the existing ones; "" : they are current
};
// `service` has a selector. `slices`: those of the Service. `endpoints`: empty if there are none.
// They list up to `max_addresses`, ready ones first.
Plan plan(const Object& service, const std::vector<Object>& slices, const Object& endpoints,
          size_t max_addresses = 1000);

}  // namespace kubus::controllers::endpoints
