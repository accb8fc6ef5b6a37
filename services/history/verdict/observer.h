// Follows one change, and reads what judge() needs. It keeps only what it has read, so a new
// Observer of the same change finds the same facts. Times are Unix seconds. Blocks.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/history/verdict/judge.h"
#include "services/history/verdict/tester.h"

namespace kubus::verdict {

using releases::PastState;

// Those whose Guards wait for this change's result.
struct EarlierReleases {
  std::map<ObjectKey, PastState> undecided;  // what they watch, with the state before them
  bool is_bad = false;                       // the last of them is proven bad
  std::vector<test_requests::Plan> tests;
};

// Those that have changed the same objects.
struct LaterReleases {
  std::map<ObjectKey, PastState> taken;  // what they change, with the state before them
  std::optional<PastState> ended;        // when the last of them had its result, if all have one
  bool stay = false;                     // not all were reverted entirely
};

struct Poll {
  bool time_is_over = false;
  // Must not answer from an earlier poll's cache. Null: there are no metrics.
  kept::Gauges* gauges = nullptr;
  test_requests::Sender send = {};  // needed if the Observer has a Tester
  LaterReleases later = {};
  EarlierReleases earlier = {};
  std::set<ObjectKey> held = {};                 // Deployments whose rollout waits on purpose
  int64_t leading_since = 0, running_since = 0;  // as in Facts
  std::optional<int64_t> job_wait_seconds = {};
};

class Observer {
 public:
  // `change`: its events, oldest first; at least one. `watched`: what find_watched() returns for
  // it.
  Observer(inquiry::Events change, const WatchList& watched, std::optional<Tester> tester);

  // Reads the present state, and judges. A fault whose explanation proves another cause isn't bad.
  // Call it about every two seconds, until the outcome isn't kWaiting.
  Result<Verdict> poll(inquiry::Source& source, const Poll& poll);

  const Facts& facts() const { return facts_; }  // of the last poll
  // Sentences about what the last poll couldn't read.
  const std::vector<std::string>& unchecked() const { return unchecked_; }

 private:
  Result<std::vector<ObjectKey>> subjects_to_read(inquiry::Source& source);
  Status read_subjects(inquiry::Source& source, const Poll& poll);
  Status read_before(inquiry::Source& source, const ObjectKey& key, const EarlierReleases& earlier);
  Status read_history(inquiry::Source& source);
  void record(const kit::EventView& event);
  void derive_rollout(diagnosis::View& view, const ObjectKey& key, const Poll& poll);
  void read_figures(inquiry::Source& source, kept::Gauges* gauges);
  Status find_other_change(inquiry::Source& source, const std::string& ns);
  Result<bool> has_other_cause(inquiry::Source& source, const Verdict& verdict,
                               const Poll& poll) const;

  inquiry::Events change_;
  std::optional<Tester> tester_;
  Facts facts_;
  int64_t lag_ns_ = 0;                              // of this process's clock
  std::map<ObjectKey, releases::RolloutLog> logs_;  // of the subjects that have been read
  Revision read_to_;                                // of the history
  std::set<ObjectKey> with_events_;                 // in the last poll
  std::map<ObjectKey, int64_t> explained_at_;       // an explanation costs many reads
  std::vector<std::string> unchecked_;
};

}  // namespace kubus::verdict
