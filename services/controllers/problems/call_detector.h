// Decides when the calls of one workload have begun to fail and keep failing, and when that has
// ended. README.md states the method. Pure; times are Unix seconds.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "services/common/kinds/calls/figures.h"
#include "services/common/kinds/requests/detector.h"

namespace kubus::controllers::problems {

// Destinations are hashes here, because the readers of a Problem may not read the calls.
struct CallAlarm {
  size_t failing = 0;
  size_t lost = 0;  // used to work; it differs from `failing` if its look-ups fail, for example
  int64_t since = 0;
  friend bool operator==(const CallAlarm&, const CallAlarm&) = default;
};

class CallDetector {
 public:
  using Interval = std::map<calls::Peer, calls::Tally>;
  // Returns whether a restart or another Problem explains why that destination fails.
  using Excuse = std::function<bool(const calls::Peer& lost, int64_t since)>;

  // While there is an alarm, add empty intervals too.
  void add(int64_t now, const Interval& interval, const Excuse& is_excused);
  // Replaces the alarm, as with that of another process.
  void set_alarm(const std::optional<CallAlarm>& alarm, int64_t now);
  const std::optional<CallAlarm>& alarm() const { return alarm_; }
  // Returns the time of the latest failed call of the alarm; 0 without one.
  int64_t last_bad() const { return alarm_ ? links_.at(alarm_->failing).last_bad : 0; }
  bool has_recovered() const { return recovered_; }  // good calls have ended the last alarm

 private:
  struct Link {
    Link();
    void add(int64_t now, const calls::Tally& tally);

    calls::Peer peer;
    requests::Watch watch{requests::Signal::kErrors};
    bool has_long_polls = false, may_be_passed_on = false;
    int64_t first_used = 0, last_good = 0, last_bad = 0;
    int64_t steady_since = 0;  // good calls have come without a long pause
    uint64_t good_in_a_row = 0;
    // When the Watch raised its alarm, and the failures before and after that.
    int64_t raised_at = 0;
    uint64_t earlier_failures = 0, failures = 0;
    // The intervals with failures that nothing excuses.
    int64_t unexcused_since = 0, unexcused_intervals = 0;
  };

  std::optional<CallAlarm> suspicion(size_t id, int64_t now) const;
  void seek_end(int64_t now);
  void drop_oldest_links();

  std::map<size_t, Link> links_;
  int64_t first_used_ = 0;
  std::optional<CallAlarm> alarm_;
  bool recovered_ = false;
};

}  // namespace kubus::controllers::problems
