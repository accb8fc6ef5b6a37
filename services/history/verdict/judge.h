// The verdict on a change, from the objects and the requests before and after it.
// docs/reference/verdicts.md states the rules. Times are Unix seconds. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/requests/limits.h"
#include "services/history/verdict/standing.h"
#include "services/history/verdict/watched.h"

namespace kubus::verdict {

// A watched object.
struct Subject {
  Watched watched;
  Standing before, now;
  bool rolls = false;      // the change has started a rollout of it
  bool undone = false;     // somebody has set its template back
  std::string version;     // of the Pods that the change has brought
  bool served = false;     // one of these Pods has been ready, unless all crashed before a takeover
  bool overtaken = false;  // another release came before the first of them
  bool resumed = false;    // another release has changed it up to Facts::resumed_at
  int64_t finished_at = 0;  // when that rollout, or its Job, first finished; 0: not yet
  int64_t moved_at = 0;     // when a Pod of the rollout last was starting or ending
  int64_t grew_at = 0;      // when a Pod last was starting that came after the rollout
  int64_t advanced_at = 0;  // when the rollout last got a Pod or a ready Pod, or was held
  int64_t rebooted_at = 0;  // when a machine last started one of its Pods again
  Revision version_at;      // of the object when `version` was found
  Object taken;             // the object as it was when another release took it over
  // It served before an earlier release whose Guard waits for this one, and can revert further.
  bool served_earlier = false;
  std::map<std::string, int64_t> new_pods;  // by name, with the time of their creation
};

// After a machine has started, its programs fail until they reach each other.
inline constexpr int64_t kRebootSeconds = 120;

struct Facts {
  int64_t changed_at = 0, now = 0;
  bool time_is_over = false;
  int64_t over_at = 0;  // when it was first seen to be over
  // Up to this time, another release was in force. Its Pods and requests prove nothing.
  int64_t resumed_at = 0;
  // It replaces a release that is proven bad, and whose Guard would revert that too. So failing
  // like that one is no excuse.
  bool follows_bad = false;
  // What sound_rules() has returned to an earlier process, and when the present one started.
  std::set<std::string> sound_rules;
  int64_t awake_since = 0;
  std::set<ObjectKey> written;  // by the change, in more than their labels
  std::set<ObjectKey> deleted;  // by the change
  std::map<ObjectKey, Subject> subjects;
  std::vector<requests::Figures> figures;  // with a row for each rule and Pod; oldest first
  std::map<requests::RouteName, requests::Limits> limits;
  std::set<ObjectKey> excused;  // objects and routes whose fault is proven to have another cause
};

enum class Outcome : uint8_t {
  kGood,
  kWaiting,
  kUnproven,    // something is wrong, but nothing shows that a revert would repair it
  kOtherCause,  // something is wrong, and its subject is excused
  kBad,
};

struct Verdict {
  Outcome outcome = Outcome::kGood;
  std::optional<ObjectKey> subject = {};  // unset if it is good, or only waits for the time
  std::string reason = {};                // as in a Problem; may be empty while it waits
  // Continues a sentence that starts with the subject's name, and names nothing itself: "got the
  // Problem Crashing, and fewer Pods serve than its strategy allows". Of a good verdict: a remark.
  std::string predicate = {};
  std::set<ObjectKey> workloads = {};  // those whose Pods fail, if that is known
  bool untried = false;        // a new template has no Pods yet, because somebody must start them
  bool of_other_pods = false;  // the failing Pod isn't one that the change has brought
  uint64_t requests = 0;       // how many were judged; 0: the Pods have decided alone
};

// Only kWaiting and kBad are returned before the time is over.
Verdict judge(const Facts& facts);

// Whether the object has a finding that the change may have brought about. A plan has no times, so
// it asks only this.
bool is_worse(const Subject& subject);

// Names the watched rules in that namespace which had requests before the change, and hardly
// errors.
std::set<std::string> sound_rules(const Facts& facts, const std::string& ns);

// Whether the first new Pod of a Deployment has shown enough for its rollout to go on.
bool canary_has_passed(const Facts& facts, const ObjectKey& deployment);

// Returns "deployment/web got the Problem Crashing" for that `name` of the subject, or what a good
// verdict rests on.
std::string to_text(const Verdict& verdict, std::string_view name);

}  // namespace kubus::verdict
