// How one object does in one state: its finding, its Pods, and the progress of its rollout. Times
// are Unix seconds. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "services/history/diagnosis/finding.h"
#include "services/history/diagnosis/view.h"

namespace kubus::verdict {

// From the status of a Deployment, StatefulSet or DaemonSet.
struct PodNumbers {
  int64_t wanted = 0, to_update = 0, updated = 0, available = 0;
  int64_t old = 0;  // those to be deleted
};
PodNumbers pod_numbers(const schema::KindInfo& kind, const boost::json::object& workload);

struct PodFacts {
  // kFailing: also one that has no node yet.
  enum class Phase : uint8_t { kStarting, kWorking, kFailing, kEnding };
  std::string name, uid;
  std::string version;  // the hash of its template
  Phase phase = Phase::kFailing;
  int64_t created = 0;
  int64_t ready_at = 0, sandbox_at = 0;  // since when it has had these; 0: it hasn't
  int64_t ended_at = 0;                  // when a container of it last ended
  int64_t stable_at = 0;                 // when that has run clearly longer than before
};

inline constexpr int64_t kUsualDeadlineSeconds = 600;

struct Standing {
  Object object;                              // empty: it doesn't exist
  std::optional<diagnosis::Finding> finding;  // never one about requests
  std::vector<PodFacts> pods;                 // of a workload, without those that have finished
  int64_t wanted = 0, serving = 0;
  int64_t updated = 0;  // the Pods with its present template
  int64_t least = 0;    // the Pods that its strategy keeps serving
  // `replaced`: no Pod of an earlier template is left. `finished`: and all are available; a custom
  // object's operator has seen it, and reports it as ready; a Job has ended.
  bool replaced = true, finished = true;
  bool untried = false;  // it is paused or has the strategy OnDelete, so old Pods stay
  int64_t deadline_seconds = kUsualDeadlineSeconds, min_ready_seconds = 0;
};

// `object` may be empty.
Standing standing_of(diagnosis::View& view, const Object& object);

// Returns the version of the workload's Pods that have its present template; "": there are none.
std::string present_version(diagnosis::View& view, const Standing& workload);

}  // namespace kubus::verdict
