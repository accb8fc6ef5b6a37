#include "cli/releases/submitting.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <ranges>
#include <ratio>
#include <set>
#include <span>
#include <utility>

#include "bus/actors.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/releasing/snapshots.h"
#include "services/history/releasing/steps.h"

namespace kubus::cli {
namespace {

using releasing::Action;
using releasing::Phase;
using releasing::Progress;
using releasing::Reason;

// The first steps follow each other quickly, and later ones wait for Pods.
constexpr std::chrono::milliseconds kFirstLook{20}, kLatestLook{200};

void note(const std::string& text) {
  std::fflush(stdout);
  fmt::print(stderr, "{}\n", text);
}

std::string how_to_cancel(const ObjectKey& release) {
  return fmt::format("`kubus releases cancel {} -n {}` ends it", release.name, release.ns);
}

// Prints what a Release has done, and words its failure.
class Narrator {
 public:
  Narrator(Session& session, const Script& script, const Commentary& commentary, bool is_here)
      : session_(session), script_(script), commentary_(commentary), is_here_(is_here) {
    print_lines();
  }

  void tell(const Progress& progress) {
    while (done_ < std::min(progress.done, script_.plan.steps.size())) {
      const releasing::Step& step = *script_.plan.steps[done_++];
      if (step.action == Action::Snapshot) tell_snapshot(step);
      if (commentary_.on_done) commentary_.on_done(step);
      print_lines();
    }
    if (progress.waiting_since != 0 && commentary_.on_waiting)
      commentary_.on_waiting(*script_.plan.steps.at(done_));
  }

  size_t done() const { return done_; }

  ScriptResult conclude(const Progress& progress) {
    if (done_ == script_.plan.steps.size() || progress.phase == Phase::kWatching ||
        progress.phase == Phase::kReverted || progress.phase == Phase::kCompleted)
      return {{}, done_};
    const bool has_written = std::ranges::any_of(
        std::span(script_.plan.steps).first(done_),
        [](const auto& step) { return step->action == Action::Write && !step->aside; });
    return {error_of(progress), done_, progress.reason == Reason::kOutdated && !has_written};
  }

 private:
  void print_lines() const {
    const auto [first, end] = script_.lines.equal_range(done_);
    for (const auto& [steps, line] : std::ranges::subrange(first, end)) {
      if (line.type == Line::Type::kResult) {
        fmt::print("{}\n", line.text);
      } else if (line.type == Line::Type::kNote || !is_here_) {
        note(line.text);
      }
    }
    std::fflush(stdout);
  }

  void tell_snapshot(const releasing::Step& step) {
    const auto all = session_.list_all(snapshots::kind(), step.namespace_, "", "");
    const wire::SnapshotOrderT& order = *script_.plan.snapshots;
    const Object taken =
        all ? releasing::snapshot_of_command(all->items, order.mark, step.name) : Object();
    if (!taken || !snapshots_.emplace(taken.uid()).second) return;
    note(fmt::format("localsnapshot/{} has pvc/{} {}", taken.name(), step.name, order.note));
    if (const std::string risk = snapshots::Snapshot(taken).message; !risk.empty())
      note(
          fmt::format("warning: {}. `kubus undo --with-data` is then impossible", printable(risk)));
  }

  Error error_of(const Progress& progress) const {
    const releasing::Step& step = *script_.plan.steps.at(done_);
    const std::string message = printable(progress.message);
    if (progress.reason == Reason::kNoSnapshot) {
      return {Code::kInvalid, fmt::format("pvc/{} got no snapshot: {}\n  nothing was changed; "
                                          "--no-snapshot goes on without one",
                                          step.name, message)};
    }
    const bool is_of_step =
        progress.reason >= Reason::kRefused && progress.reason <= Reason::kTimedOut;
    if (!is_of_step) return {Code::kConflict, "the release has ended early: " + message};
    std::optional<Error> out;
    if (commentary_.explain) out = commentary_.explain(step, script_.transaction == done_);
    if (!out && step.action == Action::Write) out = refusal_of(step);
    if (!out) out = Error(step.action == Action::Write ? Code::kInvalid : Code::kTimeout, message);
    if (script_.remarks.contains(done_)) out->message += "\n  " + script_.remarks.at(done_);
    return *out;
  }

  // The status has no reason that others may not read.
  std::optional<Error> refusal_of(const releasing::Step& step) const {
    wire::RequestT request = releasing::request_of(step);
    request.dry_run = request.atomic = true;
    const auto answer = session_.call(std::move(request));
    if (answer) return std::nullopt;
    return Error(answer.error().code, step.name + ": " + answer.error().message);
  }

  Session& session_;
  const Script& script_;
  const Commentary& commentary_;
  bool is_here_;
  size_t done_ = 0;
  std::set<std::string> snapshots_;  // uids
};

// Keeps the progress in memory.
class OwnJournal final : public releasing::Journal {
 public:
  OwnJournal(Session& session, Narrator& narrator) : session_(session), narrator_(narrator) {}

  const Progress& progress() const override { return progress_; }

  Status record(const Progress& next, wire::RequestT changes, bool* is_refused) override {
    if (!changes.operations.empty()) {
      std::optional<size_t> refused;
      const auto answer = inquiry::send_in_order(session_, std::move(changes), &refused);
      *is_refused = refused.has_value();
      if (!answer) return answer.error();
    }
    progress_ = next;
    narrator_.tell(progress_);
    return {};
  }

 private:
  Session& session_;
  Narrator& narrator_;
  Progress progress_;
};

ScriptResult follow(Session& session, const ObjectKey& key, Narrator narrator) {
  constexpr std::chrono::minutes kMaxSilence{6};
  bus::Clock& clock = session.host().ports().clock;
  bus::Instant answered = clock.now();
  bool is_silent = false;
  for (auto pause = kFirstLook; session.run_for(pause); pause = std::min(2 * pause, kLatestLook)) {
    const auto release = session.get(key);
    if (release) {
      const Progress progress = releasing::progress_of(*release);
      narrator.tell(progress);
      if (progress.phase != Phase::kRunning) return narrator.conclude(progress);
      answered = clock.now();
    } else if (release.error().code == Code::kNotFound) {
      return {
          Error(Code::kNotFound, "release/" + key.name + " was deleted, so its steps have ended"),
          narrator.done()};
    } else if (clock.now() - answered > kMaxSilence) {
      break;
    } else if (!session.interrupted() && !std::exchange(is_silent, true)) {
      note(fmt::format("release/{} goes on, but can't be read: {}", key.name,
                       release.error().message));
    }
  }
  return {Error(Code::kTimeout, fmt::format("{}; release/{} goes on in the cluster, and {}",
                                            session.interrupted() ? "interrupted" : "no result yet",
                                            key.name, how_to_cancel(key))),
          narrator.done()};
}

Status await_turn(Session& session, const std::string& ns, const ReleaseOrder& order,
                  const Deadline& deadline) {
  std::string awaited;
  do {
    const auto all = session.list_all(releasing::kind(), ns, "", "status.phase=Running");
    if (!all) return all.error();
    const auto other = std::ranges::find_if(all->items, [&](const Object& one) {
      return releasing::is_at_work(one) && releasing::changes_any_of(one, order.applications);
    });
    if (other == all->items.end()) return {};
    if (std::exchange(awaited, other->name()) == other->name()) continue;
    note(fmt::format("waiting for release/{} of {}; {}", other->name(),
                     printable(bus::shown_name(other->field("status.writer.name").value_or(""))),
                     how_to_cancel(other->key())));
  } while (machine::pause(session, kLatestLook, deadline));
  return Error(Code::kTimeout,
               fmt::format("{}; release/{} is still at work, and nothing was changed",
                           session.interrupted() ? "interrupted" : "timed out", awaited));
}

}  // namespace

ScriptResult run_here(Session& session, Script* script, const Commentary& commentary) {
  script->plan.origin = origin_of_command();
  for (const auto& step : script->plan.steps) step->is_public = true;  // nobody else reads of them
  Narrator narrator(session, *script, commentary, true);
  OwnJournal journal(session, narrator);
  const releasing::Circumstances at{.ns = script->ns, .since = session.now_ns() / std::nano::den};
  const std::string command = group_of_command(session) + origin_of_command();
  for (auto pause = kFirstLook;; pause = std::min(2 * pause, kLatestLook)) {
    if (Status s = releasing::run_steps({session, journal, script->plan, command, at}); !s) {
      if (script->transaction == narrator.done())
        s.error().message +=
            "\n  either everything or nothing was applied; repeat the command to be sure";
      return {s, narrator.done()};
    }
    if (journal.progress().phase != Phase::kRunning) return narrator.conclude(journal.progress());
    narrator.tell(journal.progress());
    if (!session.run_for(pause)) return {Error(Code::kTimeout, "interrupted"), narrator.done()};
  }
}

ScriptResult run_release(Session& session, Script* script, const ReleaseOrder& order,
                         const Deadline& deadline, const Commentary& commentary) {
  if (!script->changes_something()) return run_here(session, script, commentary);
  script->plan.origin = origin_of_command();
  const auto submitted = submit(session, *script, order);
  if (!submitted) return {submitted.error()};
  if (submitted->outcome == Submission::Outcome::kAccepted)
    return follow(session, submitted->release, Narrator(session, *script, commentary, false));
  if (submitted->outcome == Submission::Outcome::kNotItsTurn) {
    if (Status s = await_turn(session, script->ns, order, deadline); !s) return {s};
    return {Error(Code::kConflict, "other releases keep coming first; nothing was changed"), 0,
            true};
  }
  // A single transaction leaves nothing half done.
  if (script->plan.steps.size() > 1)
    note("Warning: keep this command running. The cluster doesn't take over its steps: " +
         submitted->why);
  return run_here(session, script, commentary);
}

}  // namespace kubus::cli
