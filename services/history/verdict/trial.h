// Follows one change: reads what judge() needs, again and again, and remembers what no single state
// shows. Times are Unix seconds. Blocks.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/history/verdict/judge.h"

namespace kubus::kept {
class Gauges;
}

namespace kubus::verdict {

struct PastState {
  Revision revision;
  int64_t time = 0;
};

struct Look {
  bool time_is_over = false;
  // Must not answer from an earlier look's cache. Null: there are no figures.
  kept::Gauges* gauges = nullptr;
  std::set<ObjectKey> held = {};  // Deployments whose rollout waits on purpose
  int64_t awake_since = 0;   // when the caller started, if the cluster may have been off before
  bool follows_bad = false;  // this and the next: as in Facts
  std::set<std::string> sound_rules = {};
  // The objects that later releases have changed, each with the state before the first of them.
  std::map<ObjectKey, PastState> taken = {};
  bool returned = false;  // all those releases were reverted entirely
  // The objects that earlier Guards watch while they wait for this one, with the state before them.
  std::map<ObjectKey, PastState> undecided = {};
};

class Trial {
 public:
  // `change`: its events, oldest first; at least one. `watched`: what find_watched() returns for
  // it.
  Trial(inquiry::Events change, const WatchList& watched);

  // Reads the present state, and judges. A fault whose explanation proves another cause isn't bad.
  // Call it about every two seconds, until the outcome isn't kWaiting.
  Result<Verdict> look(inquiry::Source& source, const Look& look);
  // Says that another release was in force until that time, so that the rollouts of the objects
  // that it has touched start again.
  void resume(int64_t at, const std::set<ObjectKey>& touched);

  const Facts& facts() const { return facts_; }  // of the last look
  // Sentences about what the last look couldn't read.
  const std::vector<std::string>& unchecked() const { return unchecked_; }

 private:
  Status read_subjects(inquiry::Source& source, const Look& look);
  Status read_before(inquiry::Source& source, const ObjectKey& key, Subject* subject);
  void note_start(const PodFacts& pod, const Look& look, Subject* subject) const;
  void note_progress(const ObjectKey& key, const Look& look, Subject* subject) const;
  void read_figures(inquiry::Source& source, kept::Gauges* gauges);
  Result<bool> has_other_cause(inquiry::Source& source, const Verdict& verdict,
                               kept::Gauges* gauges) const;

  inquiry::Events change_;
  Facts facts_;
  std::set<ObjectKey> read_;                   // the subjects that have their `before`
  std::map<ObjectKey, int64_t> explained_at_;  // an explanation costs many reads
  std::vector<std::string> unchecked_;
};

}  // namespace kubus::verdict
