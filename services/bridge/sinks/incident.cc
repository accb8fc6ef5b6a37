#include "services/bridge/sinks/incident.h"

#include <algorithm>

namespace kubus::bridge {
namespace {

constexpr int64_t kHour = 3600, kDay = 24 * kHour;
// Either means an outage of up to a minute: probes take up to half a minute to notice one, and a
// crash shows within ten seconds.
constexpr int64_t kLasting = 30, kLastingCrash = 45;
// A Problem that ends can be replaced by another one at once.
constexpr int64_t kHandOver = 2;
// Leaves room for one more correction and for the end, which makes four messages.
constexpr int64_t kQuickAlarms = 2;

}  // namespace

void Incident::observe(const Observation& seen) {
  // A filter has hidden the end of the Problem before, or a sender of 0.4.0 has reported it.
  if (seen.opens && phase != Phase::kEnded) {
    phase = Phase::kEnded;
    reported = Reported::kWell;
  }
  if (seen.phase == Phase::kFailing && phase != Phase::kFailing) {
    begin_failure(seen);
  } else if (seen.phase != Phase::kFailing && phase == Phase::kFailing) {
    end_failure(seen.time);
  } else if (seen.phase == Phase::kRecovering && phase == Phase::kEnded) {
    // It was over before its Problem opened.
    count_failure(seen);
    count_crash(seen);
    began = std::min(seen.start, seen.time);
    ended = seen.time;
    keep_pending(seen.is_critical ? Pending::kPast
                 : failures > 1   ? Pending::kSummary
                                  : Pending::kNothing);
  }
  if (seen.has_several_crashes && crashes == 1 && seen.phase == Phase::kRecovering &&
      phase != Phase::kExpected) {
    ++failures;
    count_crash(seen);
  }
  if (seen.phase == Phase::kEnded && phase != Phase::kExpected)
    recovery = seen.has_recovered ? seen.revision : 0;
  if (seen.has_expired) reported = Reported::kWell;
  if (seen.phase != phase || seen.is_critical != is_critical || seen.reason != reason)
    since = seen.time;
  phase = seen.phase;
  revision = seen.revision;
  if (phase == Phase::kExpected || phase == Phase::kEnded) return;
  is_critical = seen.is_critical;
  reason = seen.reason;
}

void Incident::count_failure(const Observation& seen) {
  if (failures == 0 || seen.time - ended >= kDay) {
    first = std::min(seen.start, seen.time);
    failures = 0;
  }
  ++failures;
}

void Incident::count_crash(const Observation& seen) {
  if (!seen.is_crash) return;
  crashes = seen.time - crashed < kDay ? crashes + 1 : 1;
  crashed = seen.time;
  if (crashes == 2) keep_pending(Pending::kSecondCrash);
}

void Incident::begin_failure(const Observation& seen) {
  const int64_t pause = seen.time - ended;
  count_crash(seen);
  const bool is_handed_over =
      phase == Phase::kEnded && recovery == 0 && ended == since && pause <= kHandOver;
  if (is_handed_over) return;
  const bool goes_on =
      reported != Reported::kWell && (phase == Phase::kRecovering || recovery == 0);
  count_failure(seen);
  // A loop of crashes starts with the run before, during which the subject has worked.
  const bool is_sudden = phase == Phase::kRecovering || (phase == Phase::kEnded && seen.is_crash);
  began = is_sudden ? seen.time : std::min(std::max(seen.start, ended), seen.time);
  if (goes_on) return;
  const bool is_similar = seen.reason == reason && (recovery == 0 || seen.cause < recovery);
  const bool repeats = streak > 0 && pause < kHour && (is_similar || reported != Reported::kWell);
  streak = repeats ? streak + 1 : 1;
  is_relapse = repeats && pause < kRelapseSeconds;
  is_echo = seen.is_echo;
}

int64_t Incident::lasts_from() const {
  return began + (crashed >= began ? kLastingCrash : kLasting);
}

void Incident::end_failure(int64_t time) {
  ended = time;
  if (ended >= lasts_from() || (streak <= 2 && !is_echo)) return keep_pending(Pending::kPast);
  if (!is_echo) keep_pending(Pending::kSummary);
}

// While an alarm stands, the message about its end will say all.
void Incident::keep_pending(Pending news) {
  if (reported == Reported::kWell) pending = std::max(pending, news);
}

std::optional<Incident::Next> Incident::next() const {
  if (phase == Phase::kExpected) return std::nullopt;
  return phase == Phase::kFailing ? next_alarm() : next_end();
}

std::optional<Incident::Next> Incident::next_alarm() const {
  const int64_t lasts = std::max(since, lasts_from());
  if (reported == Reported::kFlapping) return Next{News::kLasting, lasts};
  if (reported == Reported::kWell) {
    if (streak > 2 || (is_relapse && is_echo)) return Next{News::kProblem, lasts};
    return Next{is_relapse && lasts > since ? News::kFlapping : News::kProblem, since};
  }
  const bool is_worse = is_critical && reported != Reported::kCritical;
  const bool is_better = !is_critical && reported == Reported::kCritical;
  if (is_worse && alarms <= kQuickAlarms) return Next{News::kProblem, since};
  if (!is_worse && !is_better && reason == reported_reason) return std::nullopt;
  const bool is_quick = !is_better && alarms < kQuickAlarms;
  return Next{News::kProblem, since + (is_quick ? kLasting : kCalmSeconds)};
}

std::optional<Incident::Next> Incident::next_end() const {
  const int64_t soon = since + kHandOver;
  if (reported != Reported::kWell) {
    const bool may_return = phase == Phase::kRecovering || (is_relapse && recovery != 0);
    return Next{News::kEnd, may_return ? std::max(soon, ended + kCalmSeconds) : soon};
  }
  if (pending == Pending::kNothing) return std::nullopt;
  if (pending == Pending::kPast) return Next{News::kPast, soon};
  // The pauses between summaries double.
  const int64_t pause = std::clamp(reported_at - first, kHour, kDay);
  return Next{News::kRecurring,
              pending == Pending::kSummary ? std::max(soon, reported_at + pause) : soon};
}

void Incident::note_sent(News news, int64_t now) {
  const Reported failing = is_critical ? Reported::kCritical : Reported::kWarning;
  alarms = is_alarm(news) ? (reported == Reported::kWell ? 0 : alarms) + 1 : 0;
  reported = news == News::kFlapping ? Reported::kFlapping
             : is_alarm(news)        ? failing
                                     : Reported::kWell;
  reported_reason = reason;
  reported_at = now;
  pending = Pending::kNothing;
}

void Incident::limit_times(int64_t now) {
  for (int64_t* time : {&since, &began, &ended, &first, &crashed, &reported_at})
    *time = std::min(*time, now);
}

// A new sender reads the events of some minutes again, and must know that they are done.
bool Incident::is_over(int64_t now) const {
  return phase == Phase::kEnded && !next() &&
         now - since >= (failures > 0 ? kDay : kRelapseSeconds);
}

}  // namespace kubus::bridge
