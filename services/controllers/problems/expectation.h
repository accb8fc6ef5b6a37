// Decides for how long a command or a planned shutdown explains a finding. README.md lists the
// rules. Pure; times are Unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/nodes/absence.h"
#include "services/history/diagnosis/finding.h"

namespace kubus::controllers::problems {

// Where a Pod is on its way into service, or out of it.
struct PodCourse {
  enum class Stage : uint8_t {
    kStarting,  // for the first time since `began`
    kStarted,   // at `changed`, and it is still ready
    kServing,   // ready since `changed`, after a failure
    kFailing,
    kLeaving,
    kStopped,  // or deleted, at `changed`
  };

  std::string workload;
  Stage stage = Stage::kStarting;
  int64_t began = 0;  // its creation, the boot of its machine, or an ordered restart
  int64_t changed = 0;
  int64_t running_since = 0;  // of its youngest container; 0: one doesn't run
  std::optional<diagnosis::Reason> reason = {};
  std::optional<nodes::Absence> shutdown = {};  // of its node, until it has been ready again
};

struct Surroundings {
  std::string subject;  // named like a workload
  int64_t created = 0;
  bool is_critical = false;
  std::optional<PodCourse> witness = {};       // the finding's Pod
  std::vector<nodes::Absence> shutdowns = {};  // a node's own, or else those of all nodes
  // For a route whose requests fail: somebody has stopped all its workloads, or a workload or
  // Service of its namespace has an outage that is expected.
  bool has_stopped_backends = false, has_expected_outage = false;
  bool has_overdue_run = false;  // of a CronJob
  bool awaits_release = false;   // one is at work in the namespace
};

// Returns the time until which the finding is no reason for an alarm; it may have passed. `pods`:
// those of the subject's namespace, without those that run to completion.
int64_t expected_until(const diagnosis::Finding& finding, const Surroundings& surroundings,
                       const std::vector<PodCourse>& pods, int64_t now);

}  // namespace kubus::controllers::problems
