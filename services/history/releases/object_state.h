// How one object does in one state: its finding, its Pods, and the progress of its rollout. Times
// are Unix seconds. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/rollouts/progress.h"
#include "services/history/diagnosis/finding.h"
#include "services/history/diagnosis/view.h"

namespace kubus::releases {

struct PodFacts {
  // kFailing: also one that has no node yet.
  enum class Phase : uint8_t { kStarting, kWorking, kFailing, kEnding, kGone };
  std::string name, uid;
  Revision revision;
  std::string version;  // the hash of its template
  Phase phase = Phase::kFailing;
  int64_t created = 0;
  int64_t ready_at = 0, sandbox_at = 0;  // since when it has had these; 0: it hasn't
  int crashes = 0;                       // of a container that is in a loop of restarts
  int64_t ended_at = 0;                  // when a container of it last ended
  bool runs_again = false;               // that container
  int64_t stable_at = 0;                 // when it has run clearly longer than before
};
PodFacts facts_of(const Object& pod, diagnosis::Moment& moment);

inline constexpr int64_t kUsualDeadlineSeconds = 600;

struct ObjectState {
  Object object;                              // empty: it doesn't exist
  std::optional<diagnosis::Finding> finding;  // never one about requests
  // As has_finished() says. Settings have finished when all machines follow them, except lost ones.
  bool finished = true;
  // The rest is about workloads.
  std::vector<PodFacts> pods;  // without those that have finished
  rollouts::Progress progress;
  int64_t serving = 0;
  int64_t deadline_seconds = kUsualDeadlineSeconds, min_ready_seconds = 0;
};
// `object` may be empty.
ObjectState object_state_of(diagnosis::View& view, const Object& object);

// Whether a new template makes objects of the kind replace their Pods.
bool can_restart(const schema::KindInfo& kind);
// Whether a controller, an operator or the machines report how far they have followed such objects.
bool reports_progress(const schema::KindInfo& kind);
// Whether a rollout is complete, a Job has ended or is suspended, or an operator has seen its
// object and reports it as ready.
bool has_finished(const Object& object);

}  // namespace kubus::releases
