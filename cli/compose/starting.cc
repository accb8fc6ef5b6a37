#include "cli/compose/starting.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "cli/apply/pruning.h"
#include "cli/compose/config_copies.h"
#include "cli/compose/containers.h"
#include "cli/compose/readiness.h"
#include "cli/compose/scripting.h"
#include "cli/compose/selecting.h"
#include "cli/compose/summary.h"
#include "cli/compose/trials.h"
#include "cli/guards/baselines.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "cli/releases/snapshot_steps.h"
#include "cli/releases/submitting.h"
#include "cli/streams/pod_streams.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/undo/undo.h"
#include "services/history/verdict/aftermath.h"

namespace kubus::cli::compose {
namespace {

std::vector<ApplyStep> writes_of(const ReleaseSteps& steps) {
  std::vector<ApplyStep> out;
  for (const ReleaseStep& step : steps) out.push_back(step.apply);
  return out;
}

// One plan of a command, and its Release.
class Attempt {
 public:
  Attempt(const Invocation& call, Session& session, const Place& place,
          const Translation& translation, const StartOptions& options, const Deadline& deadline)
      : call_(call),
        session_(session),
        place_(place),
        translation_(translation),
        options_(options),
        deadline_(deadline),
        script_{place.ns} {}

  ScriptResult run() {
    const auto planned_at = present_revision(session_);
    if (Status s = planned_at ? plan() : planned_at.error(); !s) return {s};
    ReadinessNotes notes(session_, place_);
    const Commentary commentary{[&](const releasing::Step& step) {
                                  if (step.action == releasing::Action::AwaitService)
                                    notes.waits(releasing::subject_of(step));
                                },
                                [&](const releasing::Step& step) {
                                  if (step.action == releasing::Action::AwaitService)
                                    notes.is_ready(step.name, step.readiness);
                                  if (releasing::starts_guard(step))
                                    committed_ns_ = session_.now_ns();
                                },
                                std::bind_front(&Attempt::explain, this)};
    ScriptResult out = run_release(
        session_, &script_, {place_.project, {place_.project}, *planned_at}, deadline_, commentary);
    if (out.plan_again || session_.interrupted()) return out;
    const bool is_guarded = options_.guard && out.done > script_.transaction;
    if (is_guarded) out.status = follow(out.status);
    if (!options_.guard && out.status && options_.wait) out.status = await_all();
    if (has_snapshots_ && (!out.status || call_.exit_code != 0)) name_way_back(&out.status);
    return out;
  }

  // The model of the Pod that `run` starts afterwards.
  const ReleaseStep& one_off() const { return one_off_.value(); }

 private:
  // ---- planning ----

  Status plan() {
    auto steps = release_steps(session_, place_, translation_, options_.release, deadline_);
    if (!steps) return steps.error();
    if (!options_.release.one_off.empty()) take_one_off(&*steps);
    auto trials = try_steps(session_, place_, &*steps);
    if (!trials) return trials.error();
    const auto carrying = plan_carrying(session_, place_, *steps, /*may_pull=*/true);
    if (!carrying) return carrying.error();
    if (options_.atomic && !carrying->pods.empty()) {
      return Error(
          Code::kBadRequest,
          fmt::format("files must move into the claim {}, which a transaction can't revert; "
                      "make this change without --atomic and --guard. Nothing was changed",
                      carrying->nodes.begin()->first));
    }
    auto pods = pods_of(session_, place_, {});
    if (!pods) return pods.error();
    const Survey survey{*std::move(trials), *std::move(pods)};
    ReleaseSteps undoable = *steps;
    std::erase_if(undoable, [](const ReleaseStep& step) { return step.outlasts_undo; });
    auto phases =
        options_.atomic ? phases_of(undoable, survey.trials, survey.pods) : Phases{undoable};
    if (!phases) return phases.error();
    phases_ = *std::move(phases);
    warn_of_undone_images(session_, *steps);
    if (Status s = announce_data_losses(session_, proposals_of(writes_of(undoable))); !s) return s;
    return write_script(*steps, survey, *carrying);
  }

  void take_one_off(ReleaseSteps* steps) {
    one_off_ = steps->back();
    KUBUS_CHECK(one_off_->workload != nullptr &&
                one_off_->workload->service == options_.release.one_off);
    steps->pop_back();
    // A repeated migration is no release.
    auto releases = [](const ReleaseStep& step) { return step.renews_pods && !runs_once(step); };
    std::ranges::any_of(*steps, releases) ? begin_slow_command(session_)
                                          : begin_command_without_undo(session_);
  }

  Status write_script(const ReleaseSteps& all, const Survey& survey, const Carrying& carrying) {
    const auto timeout = timeout_of(call_);
    if (!timeout) return timeout.error();
    script_.plan.timeout_seconds =
        std::chrono::ceil<std::chrono::seconds>(timeout->value_or(bus::Duration())).count();
    const std::vector<ApplyStep> transaction = writes_of(phases_.transaction);
    auto creates_namespace = [](const ApplyStep& step) {
      return !step.manifest.key.kind->namespaced;
    };
    if (std::ranges::any_of(transaction, creates_namespace))
      script_.ns = namespace_for_guard(call_, transaction);
    if (Status s = add_snapshots(all, timeout->value_or(std::chrono::days(1))); !s) return s;
    // The baselines of test requests must be older than the harm that a migration may do.
    wire::RequestT guarding;
    if (options_.guard) {
      GuardTimes times = options_.guard;
      times.has_snapshots = has_snapshots_;
      auto guard = add_guard(session_, call_, times, transaction, &guarding);
      if (!guard) return guard.error();
      guard_ = *guard;
    }
    Style style = one_off_ ? Style::kEachChange : Style::kEach;
    if (options_.atomic) style = Style::kDifferences;
    if (Status s = create_namespace(survey, style); !s) return s;
    Scripter scripter(place_, translation_, survey, style, &script_);
    scripter.add_preparations(all, carrying);
    scripter.add_each(phases_.before);
    if (!options_.atomic) return {};
    scripter.add_transaction(phases_, guard_, std::move(guarding));
    scripter.add_each(phases_.after);
    for (const ReleaseStep& step : phases_.after) {
      if (options_.guard.watch != 0)
        scripter.add_wait(*step.workload, Dependency::Condition::kHealthy);
    }
    return {};
  }

  Status add_snapshots(ReleaseSteps steps, bus::Duration timeout) {
    if (one_off_) steps.push_back(*one_off_);
    for (ReleaseStep& step : steps) {
      if (step.renews_pods) step.apply.before = {};  // it counts as a change in any case
    }
    const std::chrono::seconds guarded(options_.guard.watch + options_.guard.confirm);
    const auto added =
        add_snapshot_steps(session_, call_, writes_of(steps), timeout + guarded, &script_);
    if (!added) return added.error();
    has_snapshots_ = *added;
    return {};
  }

  // The Release needs its namespace.
  Status create_namespace(const Survey& survey, Style style) {
    const auto step = std::ranges::find_if(phases_.before, [](const ReleaseStep& one) {
      return !one.apply.manifest.key.kind->namespaced;
    });
    if (step == phases_.before.end()) return {};
    Script own{place_.ns};
    Scripter(place_, translation_, survey, style, &own).add_each({*step});
    phases_.before.erase(step);
    return run_here(session_, &own).status;
  }

  // ---- following ----

  std::optional<Error> explain(const releasing::Step& step, bool is_transaction) const {
    if (step.action == releasing::Action::AwaitService)
      return unreadiness_of(session_, place_, releasing::subject_of(step));
    if (step.action == releasing::Action::AwaitContainer)
      return unchanged_container(releasing::subject_of(step), step.container, "started");
    if (step.action == releasing::Action::AwaitEnd)
      return Error(Code::kTimeout,
                   display_name(*releasing::subject_of(step).kind, step.name) + " still exists");
    if (!is_transaction) return std::nullopt;
    const std::vector<ApplyStep> writes = writes_of(phases_.transaction);
    wire::RequestT request = transaction_of(session_, writes);
    request.dry_run = true;
    if (releasing::starts_guard(step))
      request.operations.push_back(std::move(releasing::request_of(step).operations.back()));
    const auto answer = send_steps(session_, writes, std::move(request));
    return answer ? std::nullopt : std::optional(answer.error());
  }

  Status await_all() const {
    for (const Workload& workload : translation_.workloads) {
      if (Status s =
              await_service(session_, place_, workload, Dependency::Condition::kHealthy, deadline_);
          !s)
        return s;
    }
    return {};
  }

  // `rest`: the result of the steps after the transaction. A verdict includes the rollouts.
  Status follow(const Status& rest) const {
    for (const ReleaseSteps* steps : {&phases_.before, &phases_.after}) {
      for (const ReleaseStep& step : *steps) {
        if (step.workload == nullptr) continue;
        fmt::print(stderr, "the guard doesn't cover {}, which starts outside of the transaction\n",
                   step.workload->service);
      }
    }
    Status followed = follow_guard(session_, call_, options_.guard, guard_,
                                   writes_of(phases_.transaction), fetch_for(session_),
                                   [&] { return requests_since(session_, place_, committed_ns_); });
    const bool has_jobs = !phases_.early.empty() || !phases_.after.empty();
    if (has_jobs && call_.exit_code != 0 && !has_snapshots_)
      fmt::print(stderr, "what the Jobs have done to data stays\n");
    if (!followed || call_.exit_code != 0) return followed;
    if (!has_jobs || !rest) return rest;
    const auto guard = session_.get(guard_);
    if (!guard || guard->field("status.reason") != "NoChange") return {};
    return repeat_tests(session_, call_, *guard, std::chrono::seconds(options_.guard.watch));
  }

  bool is_reverted() const {
    if (guard_.kind == nullptr) return false;
    const auto guard = session_.get(guard_);
    const std::string state = guard ? guard->field("status.state").value_or("") : "";
    return state == guards::kReverting || state == guards::kReverted;
  }

  // With its revision: after another try, `last` would mean that one.
  void name_way_back(Status* result) const {
    const auto last = last_change_by_person_in(session_, place_.ns);
    if (!last) return;
    const auto changes = trace(session_, {*last}, {});
    if (!changes || changes->empty() ||
        !text_of(changes->front()->request_id()).contains(group_of_command(session_)))
      return;
    // After a revert, the Guard's message has this advice.
    if (is_reverted() || !verdict::may_have_changed_data(session_, *changes)) return;
    const auto hint = fmt::format("To revert the files too: kubus undo {} --with-data", *last);
    if (*result) return fmt::print(stderr, "{}\n", hint);
    result->error().message += "\n  " + hint;
  }

  const Invocation& call_;
  Session& session_;
  const Place& place_;
  const Translation& translation_;
  const StartOptions& options_;
  const Deadline& deadline_;
  Script script_;
  Phases phases_;
  std::optional<ReleaseStep> one_off_;
  bool has_snapshots_ = false;
  ObjectKey guard_ = {};  // without a kind if there will be none
  int64_t committed_ns_ = 0;
};

// Returns the last attempt in `out`.
Status release_in_turn(const Invocation& call, Session& session, const Place& place,
                       const Translation& translation, const StartOptions& options,
                       const Deadline& deadline, std::optional<Attempt>* out) {
  constexpr int kMaxPlans = 10;
  session.hide_warnings_of_dry_runs();
  ScriptResult result{.plan_again = true};
  for (int plans = 0; plans < kMaxPlans && result.plan_again; ++plans)
    result = out->emplace(call, session, place, translation, options, deadline).run();
  return result.status;
}

}  // namespace

Status start(const Invocation& call, Session& session, const Place& place,
             const Translation& translation, const StartOptions& options,
             const Deadline& deadline) {
  // Now the running release still names the copies that an undo needs. A failure harms nothing.
  if (auto copies = ConfigCopies::read(session, place)) (void)copies->collect_garbage();
  std::optional<Attempt> attempt;
  return release_in_turn(call, session, place, translation, options, deadline, &attempt);
}

Result<boost::json::object> start_dependencies(const Invocation& call, Session& session,
                                               const Place& place, const Translation& translation,
                                               const std::string& service,
                                               const Deadline& deadline) {
  const StartOptions options{.release = {.partial = true, .one_off = service}, .wait = false};
  std::optional<Attempt> attempt;
  if (Status s = release_in_turn(call, session, place, translation, options, deadline, &attempt);
      !s)
    return s.error();
  const ReleaseStep& own = attempt.value().one_off();
  for (const Dependency& d : own.workload->after) {
    if (Status s = await_service(session, place, *find_workload(translation, d.service),
                                 d.condition, deadline);
        !s)
      return s.error();
  }
  return own.apply.manifest.value.as_object();
}

}  // namespace kubus::cli::compose
