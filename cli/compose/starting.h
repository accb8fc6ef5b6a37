// Plans the writes of `compose up` as a Release, and follows that: in the order of the
// dependencies, or as one transaction.
#pragma once

#include "cli/compose/release.h"
#include "cli/guards/guarding.h"

namespace kubus::cli::compose {

struct StartOptions {
  ReleaseOptions release;
  bool atomic = false;
  bool wait = true;  // until all services are healthy
  GuardTimes guard;  // needs `atomic`
};

// Applies everything if the API accepts all of it, and prints the changes. Commands that end, such
// as migrations, can't be reverted, so they run before or after a transaction. kTimeout names the
// service that isn't ready, and why. Sets the exit code as follow_guard() does.
Status start(const Invocation& call, Session& session, const Place& place,
             const Translation& translation, const StartOptions& options, const Deadline& deadline);

// Starts only what the service depends on, and creates what it mounts. `translation` is a result of
// only(). Returns the manifest that the service's workload would get.
Result<boost::json::object> start_dependencies(const Invocation& call, Session& session,
                                               const Place& place, const Translation& translation,
                                               const std::string& service,
                                               const Deadline& deadline);

}  // namespace kubus::cli::compose
