// Decides when the requests of a route are clearly worse than in its recent past, and when they
// have returned to it. services/controllers/problems/README.md states the method. Pure; times are
// Unix seconds.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/requests/limits.h"

namespace kubus::requests {

// Good requests can end an alarm up to this long after they were added. So if a route falls silent,
// add an empty interval after this time.
inline constexpr int64_t kSettleSeconds = 30;

// Has all that another Detector needs to see its end.
struct Alarm {
  Signal signal = Signal::kErrors;
  std::string rule;  // "": the route as a whole
  int64_t since = 0;
  double usual = 0;   // the share of bad requests before
  size_t bucket = 0;  // as in Limit
  friend bool operator==(const Alarm&, const Alarm&) = default;
};

// One signal of one rule.
class Watch {
 public:
  // For latency the buckets; else the good requests, and then the bad ones.
  using Counts = std::array<double, kBuckets>;

  explicit Watch(Signal signal) : alarm_{.signal = signal} {}
  // `tally`: the rule's requests of one interval; may be empty. `route_answers`: some rule has
  // answered well in it. `after_change`: see Detector::add().
  void add(int64_t now, const Tally& tally, bool route_answers, bool after_change);
  void set_limit(const Limit& limit);
  void resume(const Alarm& alarm, int64_t now);
  void close();
  const Alarm* alarm() const { return open_ ? &alarm_ : nullptr; }
  int64_t last_bad() const { return last_bad_; }  // while the alarm is open
  // Whether good requests have ended the last alarm, and not disuse, habit or another limit.
  bool has_recovered() const { return recovered_; }

 private:
  void start_round(int64_t now);
  void end_round(int64_t now);
  double evidence_of(double bad, double all) const;
  void follow_outage(const Tally& tally);
  void seek_end(int64_t now, double bad, double all, bool route_answers);

  Limit limit_;
  Alarm alarm_;  // the one that the present round would raise
  bool open_ = false, recovered_ = false, has_answered_ = false, after_change_ = false;
  Counts past_{}, round_{};
  int64_t learned_at_ = 0;
  double score_ = 0;  // the evidence for a rise; while the alarm is open, for its end
  // For the end of an alarm.
  double recent_bad_ = 0, recent_all_ = 0, good_in_a_row_ = 0;
  int64_t last_bad_ = 0;
  // The latest series of 502 and 503 without a good request in between.
  struct Outage {
    uint64_t failures = 0;
    bool has_ended = false;
  };
  Outage outage_;
};

class Detector {
 public:
  // Takes the requests of all nodes in the interval that has just ended, by rule. `after_change`:
  // something that can make pages disappear has changed shortly before.
  void add(int64_t now, const std::map<std::string, Tally>& rules, bool after_change);
  // A signal whose limit changes is judged anew.
  void set_limits(const Limits& limits);
  // Continues the alarm of another Detector.
  void resume(const Alarm& alarm, int64_t now);
  // Ends all alarms without a recovery, and keeps the past.
  void abandon();
  std::optional<Alarm> alarm() const;
  // Returns the time of the latest bad request that an alarm has counted; 0 without an alarm.
  int64_t last_bad() const;
  // As in Watch, for the alarms that ended last.
  bool has_recovered() const { return recovered_; }

 private:
  struct Rule {
    std::array<Watch, kSignals.size()> watches{Watch(kSignals[0]), Watch(kSignals[1]),
                                               Watch(kSignals[2])};
    int64_t used_at = 0;
  };
  Rule& use(const std::string& name, int64_t now);

  Limits limits_;
  bool recovered_ = false;
  std::map<std::string, Rule> rules_;
};

}  // namespace kubus::requests
