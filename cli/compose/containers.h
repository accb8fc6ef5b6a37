// Stops and starts the containers of services inside their Pods. So they keep their own files,
// their logs and their node, as with Docker.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Returns the Pods that have the service's container and haven't ended, in the order of replicas.
std::vector<Object> replicas_among(std::vector<Object> pods, const std::string& service);
// Returns those whose container runs. `index`: only that replica; 0: all. kConflict: there is none.
Result<std::vector<Object>> running_replicas(Session& session, const Place& place,
                                             const std::string& service, int64_t index);

struct ContainerChange {
  enum class Kind : uint8_t { kStop, kStart, kRestart };
  Kind kind = Kind::kStart;
  std::optional<int64_t> grace_seconds = {};  // instead of the service's
};

// Returns the annotations that ask the Pod's node for the change; none if it isn't needed.
boost::json::object annotations_for(const Object& pod, const std::string& name,
                                    const ContainerChange& change);
// Returns the error for a container that hasn't "started" or "stopped" in time.
Error unchanged_container(const ObjectKey& pod, std::string_view name, std::string_view state);

// Changes a service of the workload, waits for its nodes, and prints a line unless nothing was to
// do. A CronJob is suspended or resumed.
Status change_containers(Session& session, const Place& place, const Object& workload,
                         const std::string& service, const ContainerChange& change,
                         const Deadline& deadline);

// The same for the named services, or for all that run, in the order of their dependencies. A start
// includes the services that they depend on, and runs those again that have ended.
Status change_services(Session& session, const Place& place, const Translation& translation,
                       const std::vector<std::string>& services, const ContainerChange& change,
                       const Deadline& deadline);

}  // namespace kubus::cli::compose
