// A Compose project on a cluster: starts, stops and observes its objects.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"
#include "cli/compose/translate.h"

namespace kubus::cli::compose {

struct Place {
  std::string project;  // the value of kProjectLabel
  std::string ns;
  std::set<ObjectName> external;  // never changed or deleted, whatever their labels
};

struct StartOptions {
  bool wait = true;             // until all services are healthy
  bool remove_orphans = false;  // services that the files no longer have
  bool partial = false;         // the translation is a result of only()
};

// Returns the part of the translation that these services need, with or without the services that
// they depend on. The others become inactive, so start() leaves them alone. None named: all of it.
Translation only(Translation all, const std::vector<std::string>& services, bool dependencies);

// Returns the claims that these services mount, and no other service does.
std::set<ObjectName> own_claims(const Translation& all, const std::vector<std::string>& services);

// Applies everything if the API accepts all of it, each workload once those that it depends on are
// far enough. Prints a line for each object. kConflict, and nothing is changed: an object of
// somebody else has one of the names. kTimeout names the service that isn't ready, and why.
Status start(Session& session, const Place& place, const Translation& translation,
             const StartOptions& options, const Deadline& deadline, const schema::Registry& kinds);

// Deletes the objects that the project created and waits until its Pods are gone. Claims stay
// unless `volumes`. The namespace is deleted only if the project created it and nothing is left in
// it.
Status stop(Session& session, const Place& place, bool volumes, const Deadline& deadline,
            const schema::Registry& kinds);

// Deletes these services and waits until their Pods are gone. Then deletes those of `claims` that
// the project created and that none of its remaining workloads mounts.
Status stop_services(Session& session, const Place& place, const std::vector<std::string>& services,
                     std::set<ObjectName> claims, const Deadline& deadline);

// Returns the Pods of these services; none named: of all.
Result<std::vector<Object>> pods_of(Session& session, const Place& place,
                                    const std::vector<std::string>& services);

}  // namespace kubus::cli::compose
