// The state machine for one subject: what is wrong with it, what was reported, and which message
// would close the gap. services/bridge/README.md has its table. Pure; times are Unix seconds.
//
// Invariant: if the two differ, and no command explains the Problem, next() returns a message.
// Invariant: an alarm is due only while the subject fails, and an end only while it doesn't.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace kubus::bridge {

// A subject that comes and goes must work for this long before its end is reported.
inline constexpr int64_t kCalmSeconds = 240;
// A failure that returns within this time flaps.
inline constexpr int64_t kRelapseSeconds = 600;

enum class Phase : uint8_t {
  kEnded,       // there is no Problem
  kExpected,    // a command explains it
  kRecovering,  // the subject works, but its Problem awaits proof
  kFailing,
};

// What one event of a Problem shows.
struct Observation {
  Phase phase = Phase::kFailing;
  int64_t time = 0, revision = 0;
  int64_t start = 0;
  std::string reason = {};  // one word for all reasons that alternate in a loop of restarts
  bool is_critical = false, is_crash = false, has_several_crashes = false;
  int64_t cause = 0;           // the revision of the likely cause
  bool has_recovered = false;  // for kEnded: there is proof
  bool has_expired = false;    // for kEnded: it reported an occurrence, which needs no end
  bool opens = false;          // it is the first event of its Problem
  bool is_echo = false;        // something that belongs to it has failed first
};

enum class News : uint8_t {
  kProblem,    // it fails, or fails differently
  kFlapping,   // it fails again soon after its recovery
  kLasting,    // this time it stays down
  kEnd,        // of what was reported
  kPast,       // a failure has ended before it could be reported
  kRecurring,  // a summary of short failures
};
inline bool is_alarm(News news) {
  return news <= News::kLasting;
}

struct Incident {
  enum class Reported : uint8_t { kWell, kFlapping, kWarning, kCritical };
  // What people must learn although the subject works, from the least to the most urgent.
  enum class Pending : uint8_t { kNothing, kSummary, kSecondCrash, kPast };
  struct Next {
    News news;
    int64_t due;
  };

  // Takes the observations in the order of their revisions.
  void observe(const Observation& seen);
  std::optional<Next> next() const;
  // Records that the target has accepted the message that next() has returned.
  void note_sent(News news, int64_t now);
  // Times after `now` are from a clock that was ahead, and become `now`.
  void limit_times(int64_t now);
  // Whether nothing would change if it were dropped.
  bool is_over(int64_t now) const;

  // ---- The present, which has lasted `since` ----
  Phase phase = Phase::kEnded;
  bool is_critical = false;
  std::string reason;
  int64_t since = 0, revision = 0;

  // ---- The latest failure ----
  int64_t began = 0, ended = 0;
  int64_t recovery = 0;     // the revision of its end, if that has proof
  int64_t streak = 0;       // its number among similar failures that are less than an hour apart
  bool is_relapse = false;  // it began within minutes of the one before
  bool is_echo = false;

  // ---- The failures since the last calm day ----
  int64_t first = 0, failures = 0;
  int64_t crashed = 0, crashes = 0;

  // ---- The last message ----
  Reported reported = Reported::kWell;
  std::string reported_reason;
  int64_t reported_at = 0;
  int64_t alarms = 0;  // since the last end
  Pending pending = Pending::kNothing;

 private:
  void count_failure(const Observation& seen);
  void count_crash(const Observation& seen);
  void begin_failure(const Observation& seen);
  int64_t lasts_from() const;
  void end_failure(int64_t time);
  void keep_pending(Pending news);
  std::optional<Next> next_alarm() const;
  std::optional<Next> next_end() const;
};

}  // namespace kubus::bridge
