// Derives from the history which Pods a release has brought to one object, and when they started,
// served and ended. So every process that asks gets the same answer, whenever it began to watch.
// Times are Unix seconds, and 0 means never. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/history/releases/object_state.h"

namespace kubus::releases {

struct PastState {
  Revision revision;
  int64_t time = 0;
};

struct PodLife {
  PodFacts last;
  int64_t first_ready = 0, ending_since = 0;
  int64_t starting_until = 0, ending_until = 0;  // when it last had these phases
  bool has_crashed = false;                      // before its deletion began
  bool is_new = false;                           // the release has brought it
};

// When a release was in force for an object.
struct Tenure {
  int64_t began = 0;
  Revision last_write;                    // of its command
  bool sets_template = false;             // otherwise only a restart gives it Pods
  std::optional<PastState> taken = {};    // the state before a later release changed the object
  std::optional<PastState> resumed = {};  // when all later releases had their results
  bool returned = false;                  // and all were reverted
};

struct Rollout {
  enum class Effect : uint8_t {
    kNone,     // the object's controller has nothing to do
    kUpdate,   // it has work, but no Pods of a new template to start
    kNewPods,  // also if none exists yet
    kUndone,   // somebody has set the template back
  };
  Effect effect = Effect::kNone;
  std::vector<PodLife> pods;  // all since the release, oldest first
  // A pause, OnDelete or a later release makes it start again.
  int64_t started_at = 0, finished_at = 0;
  int64_t advanced_at = 0;  // when it last got a Pod or a ready Pod
  int64_t busy_until = 0;   // when its Job, its operator or a Pod's start or end was last at work
  bool former_template_worked = true;  // a Pod of it did, right before the release

  bool rolls() const { return effect != Effect::kNone; }
  bool is_under_way() const { return rolls() && finished_at == 0; }
  bool has_brought(std::string_view pod_uid) const;
  const PodLife* working_pod() const;  // a new one; null: there is none
};

// The versions of one object and of its Pods since a release. Add them oldest first. A version may
// be added again with a later time; an older one is ignored.
class RolloutLog {
 public:
  void add_version(const Object& object, int64_t time);
  void add_pod(const PodFacts& pod, int64_t time);
  // Reads from ReplicaSets or ControllerRevisions which templates the Pods have.
  void identify_pods(diagnosis::View& view, const Object& workload);

  // `as_before`: some Pods fail as they did before the release, so the rollout needn't await them.
  Rollout derive(const Tenure& tenure, const ObjectState& before, const ObjectState& now,
                 bool as_before, int64_t time) const;

 private:
  using Spec = std::pair<std::string, int64_t>;               // the uid and the generation
  using Templates = std::map<Revision, boost::json::object>;  // by the revision that set them
  struct Step {
    PastState at;
    Spec spec;
    bool finished = false, waits_for_person = false;
  };

  Templates own_templates(const Tenure& tenure, const ObjectState& before) const;
  bool has_template(const PodFacts& pod, const boost::json::object& wanted) const;
  // Returns the revision from which on the release has had Pods to start; 0: it has none.
  Revision attribute_pods(const Tenure& tenure, const ObjectState& before, Rollout* out) const;
  void time_workload(Revision first, const Spec& former, Rollout* out) const;
  void time_task(const ObjectState& now, int64_t time, Rollout* out) const;

  std::vector<Step> steps_;
  Templates templates_;
  std::map<std::string, boost::json::object> template_of_hash_;
  std::map<std::string, PodLife> pods_;  // by uid
};

}  // namespace kubus::releases
