#include "services/controllers/guards/decide.h"

#include <algorithm>

#include "schemas/lib/base/phrases.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/requests/names.h"
#include "services/controllers/guards/text.h"

namespace kubus::controllers::guard {
namespace {

using verdict::Outcome;

constexpr int64_t kPollSeconds = 2, kSlowPollSeconds = 5;

Decision entering(GuardStatus status, State state, Reason reason, std::string message,
                  int64_t now) {
  status.enter(state, reason, std::move(message), now);
  return {std::move(status)};
}

Decision waiting(GuardStatus status, Wait what, std::string message, int64_t next_round) {
  status.wait_for(what, std::move(message));
  return {std::move(status), next_round};
}

Decision failing(const GuardStatus& status, Reason reason, std::string_view why, int64_t now) {
  return entering(status, State::kFailed, reason, text::failure(status, why), now);
}

// The end of a Guard lifts its holds, and would roll out a release that nobody has judged.
Decision giving_up(const Guard& guard, std::string_view why, int64_t now) {
  if (guard.status.held.empty() && guard.status.waits_for == Wait::kDecision)
    return entering(guard.status, State::kFailed, Reason::kSuperseded,
                    "somebody has replaced its canary, so nothing is proven", now);
  if (guard.status.held.empty()) return failing(guard.status, Reason::kError, why, now);
  return waiting(guard.status, Wait::kDecision, text::awaits_decision(guard, why),
                 now + kSlowPollSeconds);
}

std::vector<Entry> still_held(const Guard& guard, const Succession& later,
                              const Observation& seen) {
  std::vector<Entry> out;
  for (Entry entry : guard.status.held) {
    const ObjectKey key = held_deployment(guard, entry);
    if (later.taken.contains(key) && !later.is_void()) {
      // The hold returns if that Guard reverts.
      entry.note = later.running.value_or("");
      if (!later.stay && !entry.note.empty()) out.push_back(entry);
    } else if (!seen.passed.contains(key)) {
      out.push_back({entry.name, entry.revision});
    }
  }
  return out;
}

// Ends the Guard without a revert.
Decision conclude(GuardStatus status, const Succession& later, const Observation& seen,
                  const std::string& sentence) {
  auto superseded = [&](const std::string& message) {
    return entering(status, State::kFailed, Reason::kSuperseded, message, seen.now);
  };
  constexpr const char* kBuiltOn =
      ". A later guarded change has built on this one, so it reverts nothing";
  const Outcome outcome = seen.verdict.outcome;
  if (outcome == Outcome::kGood) status.rule.clear();
  if (seen.undone) return superseded("somebody has taken the changes back, so nothing is proven");
  if (status.problem && outcome != Outcome::kBad) return superseded(text::fault(status) + kBuiltOn);
  if (outcome != Outcome::kGood) {
    status.problem = seen.subject;
    if (outcome == Outcome::kBad) return superseded(sentence + kBuiltOn);
    return failing(status,
                   outcome == Outcome::kOtherCause ? Reason::kOtherCause : Reason::kUnproven,
                   sentence + ". Nothing shows that a revert would repair it", seen.now);
  }
  if (seen.replaced_unproven)
    return superseded(
        "a later guarded command has replaced its Pods before one worked, so nothing is proven");
  status.rule = seen.verdict.rule;
  std::string message = "the changes stay: " + sentence;
  if (later.stay)
    message = "the changes stay, as far as a later guarded command has left them: " + sentence;
  if (!status.left.empty())
    message = "the changes stay, but it couldn't restart, hold or watch all workloads";
  return entering(status, State::kKept, Reason::kNoProblem, message, seen.now);
}

}  // namespace

ObjectKey held_deployment(const Guard& guard, const Entry& held) {
  return {&schema::builtin_kind("apps", "deployments"), guard.key.ns,
          held.name.substr(held.name.find('/') + 1)};
}

std::optional<Decision> decide_without_command(const Guard& guard, const Circumstances& at) {
  constexpr int64_t kGraceSeconds = 300;
  const GuardStatus& status = guard.status;
  auto keeping = [&](Reason reason, const char* message) {
    return entering(status, State::kKept, reason, message, at.now);
  };
  if (guard.deleted) return keeping(Reason::kDeleted, "the Guard was deleted");
  // A script confirms also if its manifests were applied already.
  if (!guard.first && at.now < guard.confirm_by) return Decision{status, guard.confirm_by};
  if (!guard.first) return keeping(Reason::kNoChange, "the command changed nothing");
  // The undone revisions may have confirmed it, and what fails after a restore has other causes.
  if (at.restored) return giving_up(guard, "the cluster was restored while it ran", at.now);
  // The cluster was off. Only a Guard that has been waiting for a rollout goes on after its hour.
  const int64_t hour = guard.created + guards::kMaxSeconds;
  if (at.now >
      std::clamp(at.polled_at + kGraceSeconds, hour + kGraceSeconds, hour + guards::kMaxSeconds)) {
    if (status.waits_for != Wait::kLogin)
      return giving_up(guard, "it couldn't act within an hour", at.now);
    return failing(status, Reason::kForbidden, "its writer didn't log in again within an hour",
                   at.now);
  }
  if (guard.watch_until == 0 && guard.confirm_by == 0)
    return keeping(Reason::kConfirmed, "the changes were confirmed");
  return std::nullopt;
}

std::optional<Decision> decide_without_verdict(const Guard& guard, int64_t now) {
  GuardStatus status = guard.status;
  if (status.state == State::kReverting) return Decision{status};
  if (guard.confirm_by != 0 && now >= guard.confirm_by) {
    status.problem.reset();
    status.rule.clear();
    return entering(status, State::kReverting, Reason::kNotConfirmed, "", now);
  }
  if (guard.watch_until != 0) return std::nullopt;
  return waiting(status, Wait::kConfirmation, text::kAwaitsConfirmation, guard.confirm_by);
}

std::optional<Decision> decide_after_error(const Guard& guard, const Error& error, int64_t now) {
  GuardStatus status = guard.status;
  if (error.code == Code::kExpired)
    return giving_up(guard, "the history no longer has the changes", now);
  if (error.code != Code::kForbidden) return std::nullopt;
  if (!has_phrase(error.message, logins::kResumes))
    return failing(status, Reason::kForbidden, "its writer has lost a right that a revert needs",
                   now);
  // A hold acts in the writer's name too.
  status.held.clear();
  return waiting(status, Wait::kLogin, text::kAwaitsLogin, now + kSlowPollSeconds);
}

// Nobody has sent test requests while no process led, and visitors may have stayed away. So a new
// leader watches for the entire time again.
int64_t end_of_watch(const Guard& guard, const Succession& later, int64_t leading_since) {
  constexpr int64_t kResumedSeconds = 10;
  int64_t out = guard.watch_until;
  if (later.ended) out = std::max(out, later.ended->time + kResumedSeconds);
  if (leading_since <= guard.created) return out;
  return std::max(
      out, std::min(leading_since + guard.watch_seconds, guard.created + guards::kMaxSeconds));
}

Decision decide(const Guard& guard, const Succession& later, const Observation& seen) {
  const verdict::Verdict& verdict = seen.verdict;
  const std::string sentence = to_text(verdict, text::name_of(seen.subject));
  const bool bad = verdict.outcome == Outcome::kBad;
  const bool is_taken = std::ranges::any_of(
      verdict.workloads, [&](const ObjectKey& key) { return later.taken.contains(key); });
  GuardStatus status = guard.status;
  status.rule = verdict.rule;
  if (bad && (later.is_void() || (!verdict.workloads.empty() && !is_taken))) {
    status.problem = seen.subject;
    if (guard.release && guard.release->exemption) {
      return entering(status, State::kFailed, Reason::kProblem,
                      text::exempted(sentence, *guard.release->exemption), seen.now);
    }
    Decision out = entering(status, State::kReverting, Reason::kProblem, "", seen.now);
    out.because = sentence;
    out.failing = verdict.workloads;
    if (!later.is_void()) out.only = verdict.workloads;
    return out;
  }
  // The later Guard learns from the status that it replaces a bad release.
  if (bad && is_taken && !verdict.of_other_pods && !status.problem) status.problem = seen.subject;
  if (later.is_void()) status.problem.reset();
  const bool has_verdict = !later.running && verdict.outcome != Outcome::kWaiting;
  if (has_verdict && guard.confirm_by == 0) return conclude(status, later, seen, sentence);
  const int64_t next = seen.now + kPollSeconds;
  status.held = still_held(guard, later, seen);
  const bool harms =
      verdict.subject && requests::is_route(verdict.subject->kind->builtin_resource());
  if (!later.running && !has_verdict && (seen.now >= seen.until || harms))
    return waiting(status, Wait::kVerdict, "it waits, because " + sentence, next);
  status.rule.clear();
  if (later.running) {
    Decision out = waiting(status, Wait::kSuccessor, text::takeover(*later.running), next);
    out.status.successor = *later.running;
    return out;
  }
  if (!has_verdict)
    return waiting(status, Wait::kTime, std::string(guards::kWatches), std::min(next, seen.until));
  status.held.clear();
  return waiting(status, Wait::kConfirmation, text::kAwaitsConfirmation,
                 std::min(next, guard.confirm_by));
}

Decision decide_recovery(const Guard& guard, const Aftermath& seen) {
  constexpr int64_t kMaxSeconds = 60, kStartSeconds = 20, kFigureSeconds = 6;
  auto ending = [&](Recovery result, const std::string& sentence) {
    Decision out{guard.status};
    out.status.recovery = result;
    out.status.message += sentence;
    return out;
  };
  const verdict::SiteHealth site = seen.site.value_or(verdict::SiteHealth());
  const bool has_returned = seen.returned_at != 0;
  const bool is_over = !seen.site || seen.now >= guard.status.end_time + kMaxSeconds;
  // The visitors' figures arrive later than the replies to test requests.
  if (has_returned && site.works && seen.now >= seen.returned_at + kFigureSeconds)
    return ending(Recovery::kRepaired, ". Requests succeed after the revert");
  // A program without a probe needs a moment to listen.
  if (site.failing && (is_over || (has_returned && seen.now >= seen.returned_at + kStartSeconds))) {
    return ending(
        Recovery::kStillFailing,
        fmt::format(". After the revert, {} still fails {} of {} requests{}{}",
                    text::name_of(guard.entry_for(*site.failing, {})), site.failures.bad,
                    site.failures.all, has_returned ? "" : ", while its Pods are returning",
                    seen.lacks_snapshot ? text::kNoSnapshot : ""));
  }
  if (!is_over) return {guard.status, seen.now + kPollSeconds};
  return ending(Recovery::kUnproven, ". Nothing shows yet that requests succeed after the revert");
}

}  // namespace kubus::controllers::guard
