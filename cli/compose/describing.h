// Lets nodes pull images and report what those declare. It needs only the right to create Pods.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

struct ImageQuestion {
  const Workload* workload;  // whose nodes the Pod gets
  std::string container, image, pull_policy;
};

// Returns the description of each image, as containers::kDescribeImages defines it. kNotFound: a
// node has tried, and can't pull it.
std::vector<Result<boost::json::object>> describe_images(
    Session& session, const Place& place, const std::vector<ImageQuestion>& questions,
    const Deadline& deadline);

}  // namespace kubus::cli::compose
