// The verdict on a change, from the objects and the requests before and after it.
// RULES.md states the rules. Times are Unix seconds. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/common/kinds/calls/figures.h"
#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/requests/limits.h"
#include "services/history/releases/rollout.h"
#include "services/history/verdict/watched.h"

namespace kubus::verdict {

// A watched object.
struct Subject {
  Watched watched;
  releases::ObjectState before, now;
  releases::Tenure tenure;
  releases::Rollout rollout;
  int64_t held_at = 0;  // when a Guard last held it at a working canary
  // It served before an earlier release whose Guard waits for this one, and can revert further.
  bool served_earlier = false;
};

struct Facts {
  int64_t changed_at = 0, now = 0;
  bool time_is_over = false;
  int64_t over_at = 0;                                         // when it was first seen to be over
  int64_t job_wait_seconds = releases::kUsualDeadlineSeconds;  // from the change on
  // It replaces a release that is proven bad, and whose Guard would revert that too. So failing
  // like that one is no excuse.
  bool follows_bad = false;
  // When the judging process began to lead, and when it started. The cluster may have been off.
  int64_t leading_since = 0, running_since = 0;
  std::set<ObjectKey> written;  // by the change, in more than their labels
  std::set<ObjectKey> deleted;  // by the change
  std::map<ObjectKey, Subject> subjects;
  // Of visitors and of test requests, with a row for each rule and Pod.
  std::vector<requests::Figures> figures, tests;
  std::vector<calls::Figures> calls;  // of the watched namespaces, with a row for each Pod
  bool tests_unsent = false;          // no node has taken the last order
  bool has_lost_page = false;  // a changed route no longer has one that answered test requests
  bool lacks_test_baseline = false;   // of a page that existed before the change
  bool has_uncertified_host = false;  // in a changed route, and it had no valid certificate before
  std::map<ObjectKey, int64_t> lost_certificates;  // since when a route has lacked its valid one
  std::optional<ObjectKey> untested_route;  // a path that the user has named has got no answer
  int64_t other_change_at = INT64_MAX;      // the first one beside this that could make tests fail
  std::map<requests::RouteName, requests::Limits> limits;
  std::set<ObjectKey> excused;  // objects and routes whose fault is proven to have another cause

  requests::Limits limits_of(const requests::RouteName& route) const {
    return limits.contains(route) ? limits.at(route) : requests::Limits();
  }
};

enum class Outcome : uint8_t {
  kGood,
  kWaiting,
  kUnproven,    // something is wrong, but nothing shows that a revert would repair it
  kOtherCause,  // something is wrong, and its subject is excused
  kBad,
};

// A row of a table of rules. The first row that applies decides.
template <class Case>
struct Rule {
  std::string_view name;
  Outcome outcome;
  bool (Case::*applies)() const;
  std::string_view predicate = {};  // a format for Verdict::predicate
};

// The rule of a good verdict that rests on requests, and has no remark.
inline constexpr std::string_view kAnswered = "Answered";
// The rule of the only unproven verdict that ends the wait for a rollout.
inline constexpr std::string_view kOldPodsBroken = "OldPodsBroken";

struct Verdict {
  Outcome outcome = Outcome::kGood;
  std::string_view rule = {};
  std::optional<ObjectKey> subject = {};  // unset if it is good, or only waits for the time
  std::string reason = {};                // as in a Problem; may be empty while it waits
  // Continues a sentence that starts with the subject's name, and names nothing itself: "is still
  // rolling out". Without a subject, it is the entire sentence.
  std::string predicate = {};
  std::set<ObjectKey> workloads = {};  // those whose Pods fail, if that is known
  bool of_other_pods = false;          // the failing Pod isn't one that the change has brought
  uint64_t requests = 0;               // how many of visitors were judged
};

// Only kWaiting and kBad are returned before the time is over.
Verdict judge(const Facts& facts);

// Whether the object has a finding that the change may have brought about. A plan has no times, so
// it asks only this.
bool is_worse(const Subject& subject);

// Whether the first new Pod of a Deployment has shown enough for its rollout to go on.
bool canary_has_passed(const Facts& facts, const ObjectKey& deployment);

// Whether a later release has replaced Pods of the change before they had shown that they work.
bool was_replaced_unproven(const Facts& facts);

// Returns "deployment/web is still rolling out" for that `name` of the subject, or what a good
// verdict rests on.
std::string to_text(const Verdict& verdict, std::string_view name);

}  // namespace kubus::verdict
