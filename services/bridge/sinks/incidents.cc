#include "services/bridge/sinks/incidents.h"

#include <algorithm>
#include <array>
#include <ratio>
#include <set>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "services/bridge/sinks/incident_text.h"
#include "services/history/diagnosis/finding.h"

namespace kubus::bridge {
namespace {

using diagnosis::Reason;
using subscriptions::Lull;
using Role = Remembered::Role;
using Reported = Incident::Reported;

constexpr const char* kMachines = "machines";
// Failures that begin within this time of each other belong together.
constexpr int64_t kAftermath = 120;
// By then, the Pods of a lost machine have moved, and the clients of a database have noticed.
constexpr int64_t kGather = 55;
constexpr int64_t kMaxDelay = 100, kMaxHold = 3600;
// For the events that are on their way.
constexpr int64_t kInFlight = 3, kLateEvent = 10;
// After a boot, the first events show the state from before it.
constexpr int64_t kStaleAlarm = 15, kStaleEnd = 40;

template <size_t N>
bool has_reason(const Message& message, const std::array<Reason, N>& reasons) {
  return std::ranges::count(reasons, message.reason, diagnosis::name_of) > 0;
}

Role role_of(const Message& m) {
  using enum Reason;
  if (m.kind == "Node" && has_reason(m, std::array{kNodeLost, kNodeNotReady, kRestarted}))
    return Role::kMachine;
  if (has_reason(m, std::array{kRequestsFailing, kRequestsSlow, kPagesMissing, kCallsFailing}))
    return Role::kSymptom;
  return m.api_version == "apps/v1" || m.kind == "Pod" ? Role::kWorkload : Role::kOther;
}

Phase phase_of(const Message& m) {
  if (m.type == Message::Type::kResolved) return Phase::kEnded;
  return m.lull == Lull::kExpected     ? Phase::kExpected
         : m.lull == Lull::kRecovering ? Phase::kRecovering
                                       : Phase::kFailing;
}

Observation observation_of(const Message& m, int64_t now) {
  const bool is_crash = has_reason(m, std::array{Reason::kCrashing, Reason::kRestarted});
  const bool has_ended = m.type == Message::Type::kResolved;
  // A Problem stays critical once it has been, but a workload may serve again.
  const bool is_outage =
      role_of(m) != Role::kWorkload || subscriptions::is_critical(m.kind, m.reason, m.impact);
  return {.phase = phase_of(m),
          .time = std::min(m.time_ns / std::nano::den, now),
          .revision = static_cast<int64_t>(m.revision.value()),
          .start = m.start_ns / std::nano::den,
          .reason = is_crash || diagnosis::is_restart_reason(m.reason) ? "Restarts" : m.reason,
          .is_critical = m.critical && is_outage,
          .is_crash = is_crash && m.kind != "Node",
          .has_several_crashes = m.impact.starts_with(subscriptions::kSeveralCrashes),
          .cause = number_in(m.cause, "revision"),
          .has_recovered = has_ended && m.ending == subscriptions::Ending::kRecovered,
          .has_expired = has_ended && m.ending == subscriptions::Ending::kExpired,
          .opens = m.opens};
}

// Whether people may have heard of the Problem from a sender that kept no memory.
bool may_be_known(const Message& m) {
  return !m.opens && phase_of(m) != Phase::kFailing && m.lull != Lull::kExpected &&
         m.reason != diagnosis::name_of(Reason::kRestarted);
}

bool awaits_summary(const Incident& it) {
  return it.phase != Phase::kFailing && it.pending == Incident::Pending::kSummary;
}

template <class T>
void lower_to(const T& value, std::optional<T>* least) {
  if (!*least || value < **least) *least = value;
}

}  // namespace

struct Incidents::Group {
  int reported = 0;        // the members whose alarm stands
  int64_t last_alarm = 0;  // among those
  int64_t last_critical_alarm = 0;
  int64_t outage = 0;      // the latest start of a critical failure of a workload or machine
  int64_t outage_end = 0;  // far ahead while one goes on
  int64_t failing = 0;     // the latest start of a failure that goes on, except of a machine
  int64_t last_end = 0;    // the latest time at which an end is due

  int64_t alarm_due(const Remembered& one, int64_t own) const {
    const Incident& it = one.incident;
    // People must learn at once that the cluster has changed their application, or won't as they
    // expect.
    constexpr std::array kUrgent{Reason::kReverted, Reason::kFailedOver, Reason::kFailoverNeeded};
    if (std::ranges::count(kUrgent, it.reason, diagnosis::name_of) > 0) return own;
    // Failing requests are news only if they outlast the outage that explains them.
    if (it.reported <= Reported::kFlapping && one.role == Role::kSymptom &&
        outage > it.began - kAftermath)
      return std::max(
          own, std::clamp(outage_end + kGather, it.began + kCalmSeconds, it.began + kMaxHold));
    // People know that the application is down, and that this part of it has failed before.
    const bool is_known = last_critical_alarm > it.began - kRelapseSeconds && it.streak > 1;
    if (it.reported <= Reported::kFlapping && is_known)
      return std::max(own, it.began + kCalmSeconds);
    if (reported == static_cast<int>(it.reported != Reported::kWell)) return own;
    const int64_t limit = std::max(it.began + kMaxDelay, it.since + kLateEvent);
    return std::max(own, std::min(last_alarm + kGather, limit));
  }

  int64_t end_due(const Incident& it, int64_t own) const {
    // Only an alarm that stands makes the last message untrue.
    const bool stands = it.reported != Reported::kWell;
    const int64_t limit = it.ended + (stands ? kCalmSeconds : kMaxHold);
    return std::max(own, failing > it.began - (stands ? kAftermath : kMaxHold)
                             ? limit
                             : std::min(last_end, limit));
  }
};

Incidents::Incidents(IncidentMemory memory, std::string salt, FailingSites has_failing_site,
                     int64_t now)
    : memory_(std::move(memory)),
      salt_(std::move(salt)),
      has_failing_site_(std::move(has_failing_site)),
      started_(now) {}

// ---- events ----

void Incidents::add(Message message, int64_t now) {
  started_ = std::min(started_, now);
  added_ = message.revision;
  if (is_of_problem(message)) return add_problem(std::move(message), now);
  if (message.type == Message::Type::kLost) report_gap(now);
  if (message.revision > memory_.forwarded || message.type == Message::Type::kLost)
    ready_.push_back(std::move(message));
}

void Incidents::add_problem(Message message, int64_t now) {
  const std::string subject = digest_of(salt_, subject_of(message));
  auto [entry, is_new] = memory_.subjects.try_emplace(subject);
  Remembered& one = entry->second;
  Incident& incident = one.incident;
  Observation seen = observation_of(message, now);
  if (seen.revision < incident.revision) return;
  if (seen.revision > incident.revision) {
    const bool stands = incident.phase == Phase::kFailing || incident.reported != Reported::kWell;
    if (is_new || (!stands && seen.phase != Phase::kEnded)) join_group(message, seen.time, &one);
    if (is_new && may_be_known(message)) {
      Observation opening = seen;
      opening.phase = Phase::kFailing;
      opening.has_expired = false;
      incident.observe(opening);
      incident.reported = Reported::kWarning;
    }
    seen.is_echo = is_echo(one);
    incident.observe(seen);
    // The message about the outage has said it all.
    if (one.role == Role::kSymptom && incident.is_echo)
      incident.pending = Incident::Pending::kNothing;
  }
  // Several Problems open together when a machine is lost, and when their time of grace ends.
  const bool has_company =
      message.reason == diagnosis::name_of(Reason::kNodeLost) && one.role != Role::kMachine;
  const bool waits = has_company || now - seen.time > kLateEvent ||
                     (!message.opens && seen.time - seen.start > kGather);
  const int64_t wait = seen.time - seen.start > kCalmSeconds ? kLateEvent : kInFlight;
  // The Problems about a dead sender end soon after this one has started.
  const bool may_be_refuted = message.reason == diagnosis::name_of(Reason::kNotDelivering);
  latest_[subject] = {std::move(message), std::max(waits ? now + wait : 0,
                                                   may_be_refuted ? started_ + kStaleAlarm : 0)};
}

void Incidents::join_group(const Message& message, int64_t time, Remembered* one) const {
  using enum Reason;
  constexpr std::array kConsequences{
      kUnschedulable, kVolumeMissing, kCannotStart,   kCrashing,     kRestarted,
      kProbeFailing,  kPodFailed,     kDeletionStuck, kNoBackends,   kRequestsFailing,
      kRequestsSlow,  kNotReady,      kCallsFailing,  kStandbyAtRisk};
  auto is_fresh_loss = [&](const auto& entry) {
    const auto& [subject, other] = entry;
    const Incident& it = other.incident;
    return other.role == Role::kMachine && (it.phase == Phase::kFailing || it.ended >= it.since) &&
           time < it.since + kAftermath;
  };
  one->role = role_of(message);
  const bool follows_loss =
      one->role == Role::kMachine || has_reason(message, std::array{kNodeLost}) ||
      (has_reason(message, kConsequences) && std::ranges::any_of(memory_.subjects, is_fresh_loss));
  one->group = follows_loss ? kMachines : digest_of(salt_, message.ns);
}

bool Incidents::is_echo(const Remembered& one) const {
  return one.role != Role::kMachine &&
         std::ranges::any_of(memory_.subjects, [&](const auto& entry) {
           const auto& [subject, other] = entry;
           const Incident& it = other.incident;
           return &other != &one && other.group == one.group && it.is_critical &&
                  (it.phase == Phase::kFailing || it.reported != Reported::kWell);
         });
}

// Ends may be among what was lost, and then the next openings would look like repetitions.
void Incidents::report_gap(int64_t now) {
  for (const Scheduled& one : schedule(now))
    ready_.push_back(report_for(*one.subject, one.own.news).message);
  memory_.subjects.clear();
  latest_.clear();
}

void Incidents::postpone(const std::string& subject, int64_t until) {
  if (const auto latest = latest_.find(digest_of(salt_, subject)); latest != latest_.end())
    latest->second.not_before = until;
}

void Incidents::prune(int64_t now) {
  constexpr int64_t kDay = 86'400;
  started_ = std::min(started_, now);
  for (auto& [subject, one] : memory_.subjects) one.incident.limit_times(now);
  for (auto& [subject, one] : latest_) one.not_before = std::min(one.not_before, now + kGather);
  std::erase_if(memory_.subjects, [&](const auto& one) {
    const Incident& it = one.second.incident;
    // The route has passed the event from which its message would be written.
    const bool is_orphan = it.next() && !latest_.contains(one.first) &&
                           Revision(static_cast<uint64_t>(it.revision)) < added_;
    return it.is_over(now) || (is_orphan && (!awaits_summary(it) || now - it.since >= kDay));
  });
  std::erase_if(latest_, [&](const auto& one) {
    const auto known = memory_.subjects.find(one.first);
    return known == memory_.subjects.end() || !known->second.incident.next();
  });
}

// ---- messages ----

std::map<std::string, Incidents::Group> Incidents::groups() const {
  std::map<std::string, Group> out;
  for (const auto& [subject, one] : memory_.subjects) {
    const Incident& it = one.incident;
    const bool stands = it.reported != Reported::kWell, fails = it.phase == Phase::kFailing;
    Group& group = out[one.group];
    group.reported += static_cast<int>(stands);
    if (it.reported == Reported::kCritical)
      group.last_critical_alarm = std::max(group.last_critical_alarm, it.reported_at);
    if (stands) group.last_alarm = std::max(group.last_alarm, it.reported_at);
    if ((stands || fails) && it.is_critical && one.role <= Role::kWorkload) {
      group.outage = std::max(group.outage, it.began);
      if (one.group != kMachines)
        group.outage_end = std::max(group.outage_end, fails ? it.began + 2 * kMaxHold : it.ended);
    }
    const bool is_open = fails || (stands && it.phase == Phase::kExpected);
    if (is_open && one.role != Role::kMachine) group.failing = std::max(group.failing, it.began);
    // The Problems of a lost machine's workloads open only some time after its own.
    if (fails && one.role == Role::kMachine)
      group.last_end = std::max(group.last_end, it.began + kGather);
    if (const auto next = it.next(); next && next->news == News::kEnd)
      group.last_end = std::max(group.last_end, next->due);
  }
  return out;
}

bool Incidents::visitors_fail(const std::string& subject) const {
  return has_failing_site_ && has_failing_site_(latest_.at(subject).message.ns);
}

std::vector<Incidents::Scheduled> Incidents::schedule(int64_t now) const {
  const std::map<std::string, Group> all = groups();
  std::vector<Scheduled> out;
  for (const auto& [subject, latest] : latest_) {
    const Remembered& one = memory_.subjects.at(subject);
    std::optional<Incident::Next> own = one.incident.next();
    if (!own) continue;
    const bool alarms = is_alarm(own->news);
    if (alarms && own->due < started_ - kLateEvent) own->due = started_ + kStaleAlarm;
    if (!alarms && one.incident.since < started_ - kInFlight)
      own->due = std::max(own->due, started_ + kStaleEnd);
    own->due = std::max(own->due, latest.not_before);
    const bool site_fails = visitors_fail(subject);
    // The Problem of a route outlasts its fault, so only visitors can show that a failure lasts.
    if (alarms && one.role == Role::kSymptom && own->due > one.incident.since + kLateEvent)
      own->due =
          std::max(own->due, site_fails ? one.incident.began + kGather
                                        : std::clamp(now + kInFlight, one.incident.began + kGather,
                                                     one.incident.began + kMaxDelay));
    const Group& group = all.at(one.group);
    int64_t due = alarms ? group.alarm_due(one, own->due) : group.end_due(one.incident, own->due);
    // Another site of the namespace may fail for good.
    if (!alarms && due <= now && site_fails)
      due = std::min(now + kInFlight, one.incident.ended + kCalmSeconds);
    out.push_back({&subject, *own, due});
  }
  return out;
}

Incidents::Report Incidents::report_for(const std::string& subject, News news) const {
  const Incident& incident = memory_.subjects.at(subject).incident;
  return {worded(latest_.at(subject).message, news, incident), subject, news};
}

// A message takes along what its group has held back, and the ends that are nearly due.
std::vector<Incidents::Report> Incidents::due(int64_t now) const {
  const std::vector<Scheduled> all = schedule(now);
  auto kind_of = [&](const Scheduled& one) {
    return std::pair(memory_.subjects.at(*one.subject).group, is_alarm(one.own.news));
  };
  std::set<std::pair<std::string, bool>> leaving;
  for (const Scheduled& one : all) {
    if (one.due <= now) leaving.insert(kind_of(one));
  }
  std::vector<Report> out;
  for (const Message& message : ready_) out.push_back({message});
  for (const Scheduled& one : all) {
    const auto [group, alarms] = kind_of(one);
    const int64_t lead = one.own.news == News::kEnd ? kAftermath : kLateEvent;
    const bool has_lasted =
        alarms && memory_.subjects.at(*one.subject).incident.began < now - 2 * kLateEvent;
    const bool joins_alarm = leaving.contains({group, true}) &&
                             one.own.due <= now + (has_lasted ? kLateEvent : 0) &&
                             (alarms || !visitors_fail(*one.subject));
    const bool joins_end = !alarms && leaving.contains({group, false}) && one.own.due <= now + lead;
    if (joins_alarm || joins_end) out.push_back(report_for(*one.subject, one.own.news));
  }
  std::ranges::stable_sort(out, {}, [](const Report& one) { return one.message.revision; });
  return out;
}

bool Incidents::is_current(const Report& report) const {
  const auto latest = latest_.find(report.subject);
  return report.subject.empty() ||
         (latest != latest_.end() && latest->second.message.revision == report.message.revision);
}

void Incidents::note_sent(const Report& report, int64_t now) {
  if (report.subject.empty()) {
    const auto sent = std::ranges::find(ready_, report.message.id, &Message::id);
    if (sent == ready_.end()) return;
    ready_.erase(sent);
    memory_.forwarded = report.message.revision;
  } else if (auto one = memory_.subjects.find(report.subject); one != memory_.subjects.end()) {
    one->second.incident.note_sent(report.news, now);
  }
}

std::optional<int64_t> Incidents::next_due(int64_t now) const {
  if (!ready_.empty()) return now;
  std::optional<int64_t> out;
  for (const Scheduled& one : schedule(now)) lower_to(one.due, &out);
  return out;
}

// A summary can wait for a day. If the sender changes meanwhile, it waits for the next failure.
std::optional<Revision> Incidents::first_held() const {
  std::optional<Revision> out;
  for (const Message& message : ready_) lower_to(message.revision, &out);
  for (const auto& [subject, one] : memory_.subjects) {
    const Incident& it = one.incident;
    if (it.next() && !awaits_summary(it))
      lower_to(Revision(static_cast<uint64_t>(it.revision)), &out);
  }
  return out;
}

}  // namespace kubus::bridge
