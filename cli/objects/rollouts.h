// Progress and earlier versions of the rollout of a Deployment, StatefulSet or DaemonSet.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>

#include "cli/command/session.h"

namespace kubus::cli {

struct Progress {
  std::string message;  // a line, worded as kubectl does
  bool complete = false;
  bool failed = false;  // exceeded its progress deadline, or isn't automatic
};
Progress progress_of(const schema::KindInfo& kind, const boost::json::object& workload);

// The ReplicaSets of a Deployment, or the ControllerRevisions of another workload, by revision.
using Rollouts = std::map<int64_t, boost::json::object>;
Result<Rollouts> rollouts_of(Session& session, const Object& workload);

// Returns the Pod template of a ReplicaSet or ControllerRevision, as its owner had it.
boost::json::object template_of(const boost::json::object& version);

// Returns the revision before the workload's latest change: the newest one with another template.
// Right after a change its own revision may not exist yet. 0: there is none.
int64_t previous_revision(const Rollouts& all, const boost::json::object& workload);

}  // namespace kubus::cli
