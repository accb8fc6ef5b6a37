#include "cli/check/checking.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <ratio>
#include <span>

#include "bus/actors.h"
#include "cli/check/checked_command.h"
#include "cli/streams/pod_streams.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/history/inquiry/people.h"
#include "services/history/kept/gauges.h"
#include "services/history/verdict/observer.h"

namespace kubus::cli::check {
namespace {

using std::chrono::seconds;
using verdict::Outcome;

constexpr seconds kLookTime{2}, kProgressTime{30};
// A command that has changed nothing for this time has probably sent all, and waits.
constexpr seconds kStopTime{15};
// For a control plane that restarts, and for a node that doesn't answer at the end.
constexpr seconds kRetryTime{120}, kGapTime{10};

std::string short_list(const std::vector<std::string>& names) {
  constexpr size_t kMaxNames = 10;
  return fmt::format("{}{}",
                     fmt::join(std::span(names).first(std::min(names.size(), kMaxNames)), ", "),
                     names.size() > kMaxNames ? " and others" : "");
}

class Check {
 public:
  Check(Session& session, const Task& task) : session_(session), task_(task), command_(session) {
    changes_.read_to = task.after;
  }

  Result<Report> run() {
    Status started =
        task_.command.empty() ? Status() : command_.start(task_.command, task_.progress != stdout);
    if (!started) return finish(Ending::kCommandFailed, printable(started.error().message));
    for (bus::Instant answered = now();;) {
      bus::Instant began = now();
      bool ran = command_.runs();
      auto report = step(ran);
      if (session_.interrupted()) return Error(Code::kTimeout, "interrupted, without a verdict");
      if (report && *report) return **std::move(report);
      if (report) {
        answered = now();
      } else if (Code code = report.error().code;
                 (code != Code::kUnavailable && code != Code::kTimeout &&
                  code != Code::kTooManyRequests) ||
                 now() - answered > kRetryTime) {
        return report.error();
      }
      // Each look reads all figures since the change, so a long check looks less often.
      bus::Instant next =
          now() + std::clamp<bus::Duration>(4 * (now() - began), kLookTime, kGapTime);
      if (until_ && now() < *until_) next = std::min(next, *until_);
      auto timer = session_.host().ports().clock.after(next - now(), [] {});
      session_.run_until([&] { return now() >= next || ran != command_.runs(); });
    }
  }

 private:
  using Step = Result<std::optional<Report>>;  // not set: no result yet

  bus::Instant now() const { return session_.host().ports().clock.now(); }
  bool command_failed() const { return command_.exit_code().value_or(0) != 0; }
  size_t count_changes() const { return changes_.own.size() + changes_.hook_jobs.size(); }
  std::string name_of(const ObjectKey& key) const {
    return explanation::name_in(key, task_.scope.ns);
  }

  void say_once(const std::string& line) {
    if (!said_.insert(line).second) return;
    fmt::print(task_.progress, "{}\n", line);
    std::fflush(task_.progress);
  }

  Step step(bool runs) {
    if (Status s = read_changes(session_, task_.scope, !until_, &changes_); !s) return s.error();
    if (!changes_.own.empty() && count_changes() != tried_) {
      if (Status s = start_observer(); !s) return s.error();
    }
    if (!runs && !until_) begin_to_watch();
    if (!observer_) return runs ? std::optional<Report>() : without_changes();
    // The restored Pods would satisfy a command that waits, and pass for the release's.
    if (changes_.reverted_by)
      return runs ? std::optional<Report>() : reverted(*changes_.reverted_by);
    if (!runs && !changes_.replaced.empty()) {
      const auto& [key, event] = *changes_.replaced.begin();
      return std::optional(finish(
          Ending::kUnproven, fmt::format("{} has changed {} again, so the release is no longer in "
                                         "force",
                                         bus::shown_name(author_name(event)), name_of(key))));
    }
    kept::Gauges gauges(session_, fetch_for(session_));
    bool over =
        observer_->facts().subjects.empty() || now() >= until_.value_or(changed_ + task_.time);
    auto verdict = observer_->poll(session_, {.time_is_over = over,
                                              .gauges = &gauges,
                                              .send = task_.send_tests,
                                              .later = rollback_,
                                              .job_wait_seconds = task_.job_wait_seconds});
    if (!verdict) return verdict.error();
    std::string text = to_text(*verdict, verdict->subject ? name_of(*verdict->subject) : "");
    if (runs) {
      stop_if_stuck(*verdict, text);
    } else if (verdict->outcome == Outcome::kWaiting) {
      show_progress(*verdict, text);
    } else if (verdict->outcome != Outcome::kGood || !has_gaps(*verdict) || !awaits_gaps()) {
      return std::optional(conclude(*verdict, text, &gauges));
    }
    return std::optional<Report>();
  }

  Status start_observer() {
    kept::Gauges gauges(session_, fetch_for(session_));
    auto watched = verdict::find_watched(session_, changes_.own, &unlisted_, &gauges);
    if (!watched) return watched.error();
    // A hook may call a changed Service. It stays failed after the tool's own rollback.
    for (const ObjectKey& job : changes_.hook_jobs) watched->erase(job);
    std::optional<verdict::Tester> tester;
    if (task_.tests) {
      tester.emplace(task_.scope.ns, *task_.tests);
      if (Status s = tester->find_targets(session_, changes_.own, *watched); !s) return s;
    }
    observer_.emplace(changes_.own, *watched, tester);
    tried_ = count_changes();
    changed_ = calm_ = now();
    std::set<ObjectKey> changed;
    for (const kit::EventView& event : changes_.own) changed.insert(verdict::key_of_change(event));
    report_ = {};
    for (const ObjectKey& key : changed) report_.changed.push_back(name_of(key));
    for (const auto& [key, one] : *watched) {
      if (!key.kind->confidential) report_.watched.push_back(name_of(key));
    }
    return {};
  }

  // After a failed command, only the question remains whether it has left harm.
  void begin_to_watch() {
    until_ = command_failed() ? now() : now() + task_.time;
    reported_ = now();
    if (!observer_) return;
    if (command_failed()) allow_for_rollback();
    say_once(fmt::format("{} changed {}", printable(bus::shown_name(task_.scope.author)),
                         short_list(report_.changed)));
    if (report_.watched.empty()) return;
    say_once(fmt::format("watching {}{}", short_list(report_.watched),
                         command_failed() ? "" : " for " + duration_text(task_.time)));
  }

  // A tool that has written an object again may have rolled back. Then only what follows counts.
  void allow_for_rollback() {
    constexpr seconds kProofTime{20};
    const kit::EventView& last = changes_.own.back();
    const verdict::PastState end{last.revision(), last->time() / std::nano::den};
    std::set<ObjectKey> seen;
    for (const kit::EventView& event : changes_.own) {
      if (ObjectKey key = verdict::key_of_change(event); !seen.insert(key).second)
        rollback_.taken[key] = end;
    }
    if (rollback_.taken.empty()) return;
    rollback_.ended = end;
    until_ = now() + std::min<bus::Duration>(task_.time, kProofTime);
  }

  void show_progress(const verdict::Verdict& verdict, const std::string& text) {
    // The numbers in a sentence about requests change with each look.
    bool due = now() - reported_ >= kProgressTime;
    if (verdict.subject && (awaited_.emplace(*verdict.subject, verdict.reason).second || due))
      say_once("  waiting: " + text);
    if (!due || *until_ - now() < kLookTime) return;
    reported_ = now();
    say_once(fmt::format("  no verdict yet; {} left",
                         duration_text(std::chrono::round<seconds>(*until_ - now()))));
  }

  // `helm upgrade --wait` would keep a bad release in force until its own timeout. A hook may
  // still create what is missing.
  void stop_if_stuck(const verdict::Verdict& verdict, const std::string& text) {
    auto is_active = [&](const ObjectKey& job) {
      auto value = current_value(session_, job);
      return !value || number_in(value_in(*value, "status"), "active") > 0;
    };
    if (verdict.outcome != Outcome::kBad || std::ranges::any_of(changes_.hook_jobs, is_active))
      calm_ = now();
    if (now() - calm_ < kStopTime || !stopped_for_.empty()) return;
    stopped_for_ = text;
    say_once("stopping the command, because " + text);
    command_.send(SIGTERM);
  }

  // A node that is down serves no requests, so those of the other nodes are proof enough.
  bool has_gaps(const verdict::Verdict& verdict) const {
    auto is_gap = [&](const std::string& what) {
      return verdict.requests == 0 || !what.starts_with("the requests of ");
    };
    return !unlisted_.empty() || std::ranges::any_of(observer_->unchecked(), is_gap);
  }

  bool awaits_gaps() {
    if (!gaps_until_) gaps_until_ = now() + kGapTime;
    return unlisted_.empty() && now() < *gaps_until_;
  }

  Report conclude(const verdict::Verdict& verdict, const std::string& text, kept::Gauges* gauges) {
    report_.requests = verdict.requests;
    for (const std::string& what : observer_->unchecked())
      report_.unchecked.push_back(printable(what));
    for (const std::string& resource : unlisted_)
      report_.unchecked.push_back(resource + ", which you may not list");
    for (const auto& [key, subject] : observer_->facts().subjects) {
      if (verdict::can_restart(*key.kind) && !subject.rollout.rolls() &&
          !subject.watched.configuration.empty())
        report_.unchecked.push_back(
            fmt::format("whether {} starts with the new {}: nothing has restarted it", name_of(key),
                        name_of(*subject.watched.configuration.begin())));
    }
    if (verdict.outcome == Outcome::kGood) {
      if (has_gaps(verdict))
        return finish(Ending::kUnproven, "nothing is worse, but a part couldn't be checked");
      if (report_.watched.empty() && !changes_.other_namespaces.empty())
        return finish(Ending::kUnproven,
                      "the changes that may affect workloads are in other namespaces");
      return finish(Ending::kGood,
                    report_.watched.empty() ? "the changes affect no workload or route" : text);
    }
    auto why = explanation::explain(session_, *verdict.subject, {.gauges = gauges});
    if (!why) report_.unchecked.push_back("the cause: " + printable(why.error().message));
    if (why && why->state != explanation::Explanation::State::kHealthy)
      report_.why = *std::move(why);
    if (verdict.outcome == Outcome::kBad) return finish(Ending::kBad, text);
    return finish(verdict.outcome == Outcome::kOtherCause ? Ending::kOtherCause : Ending::kUnproven,
                  text + ". Nothing shows that a rollback would repair it");
  }

  Report reverted(const ObjectKey& key) {
    const auto guard = session_.get(key);
    const std::string why = guard ? guard->field("status.message").value_or("") : "";
    return finish(Ending::kBad,
                  fmt::format("guard/{}: {}", key.name,
                              why.empty() ? "it reverted the changes" : printable(why)));
  }

  Report without_changes() {
    const Scope& scope = task_.scope;
    std::string text = printable(fmt::format("{} changed nothing{}{} that you may read",
                                             bus::shown_name(scope.author),
                                             scope.release.empty() ? "" : " of " + scope.release,
                                             scope.ns.empty() ? "" : " in " + scope.ns));
    if (!changes_.other_authors.empty())
      text +=
          fmt::format("; --by takes the changes of {}", fmt::join(changes_.other_authors, " or "));
    // A wrong namespace or a mistyped release must not pass with --allow unchanged.
    bool missed =
        !task_.command.empty() && (!changes_.other_namespaces.empty() || changes_.other_releases);
    return missed ? finish(Ending::kUnproven, text + ", but has changed other objects")
                  : finish(Ending::kUnchanged, text);
  }

  Report finish(Ending ending, const std::string& message) {
    for (const std::string& ns : changes_.other_namespaces)
      report_.unchecked.push_back(
          fmt::format("the changes in {}; -n or -A takes them", printable(ns)));
    report_.command_exit_code = command_.exit_code();
    report_.ending = ending;
    report_.message = message;
    if (command_failed() && ending != Ending::kBad && ending != Ending::kCommandFailed) {
      report_.ending = Ending::kCommandFailed;
      std::string how = stopped_for_.empty()
                            ? fmt::format("it ended with the exit code {}", *command_.exit_code())
                            : "it was stopped, because " + stopped_for_;
      report_.message =
          how + "; " + (ending == Ending::kGood ? "it has left no harm so far" : message);
    }
    return report_;
  }

  Session& session_;
  const Task& task_;
  CheckedCommand command_;
  Changes changes_;
  std::optional<verdict::Observer> observer_;  // starts again when the command changes more
  size_t tried_ = 0;                           // count_changes() at its start
  verdict::LaterReleases rollback_;
  std::set<std::string> unlisted_, said_;
  std::set<std::pair<ObjectKey, std::string>> awaited_;  // subjects with their reasons
  Report report_;
  std::optional<bus::Instant> until_, gaps_until_;  // not set while the command runs
  // When the last change was read, when the command last had no reason to stop, and when the
  // progress was last shown.
  bus::Instant changed_, calm_, reported_;
  std::string stopped_for_;  // the verdict for which the command got SIGTERM
};

}  // namespace

Result<Report> run_check(Session& session, const Task& task) {
  return Check(session, task).run();
}

}  // namespace kubus::cli::check
