#include "services/controllers/guards/revert.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/exemptions.h"
#include "services/controllers/guards/text.h"
#include "services/history/diagnosis/pod_template.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/undo/undo.h"

namespace kubus::controllers::guard {
namespace {

using undo::UndoStep;
using verdict::can_restart;
using verdict::is_admission_kind;

// Reviewers judge a request as they were configured before it. So those that can refuse the revert
// are reverted in earlier requests: first policies, which can refuse the change of a webhook. Those
// that return come with the rest, because a webhook may need its server back.
int revert_stage(const UndoStep& step, bool patches_refuse) {
  bool early = step.action == UndoStep::Action::kDelete ||
               (step.action == UndoStep::Action::kPatch && patches_refuse);
  if (!early || !is_admission_kind(*step.key.kind)) return 2;
  return step.key.kind->builtin_resource().ends_with("webhookconfigurations") ? 1 : 0;
}

bool has_action(const UndoStep& step) {
  return step.action != UndoStep::Action::kNothing;
}

bool is_done_already(const UndoStep& step) {
  return !has_action(step) && !step.lost;
}

// One plan of the revert, and its execution.
class Reversion {
 public:
  Reversion(const RevertOrder& order, StoredGuard* stored)
      : order_(order), stored_(*stored), status_(order.decision.status) {}

  Status run() {
    auto plan = undo::plan_undo_of(stored_.writer, changes_to_undo(),
                                   std::bind_front(&Reversion::review, this));
    if (!plan) return plan.error();
    bool patches_refuse = edited_reviewers_refuse(*plan);
    std::vector<UndoStep> steps = std::exchange(plan->steps, {});
    // In a revert of several requests, reviewers return with the last one.
    std::ranges::stable_partition(
        steps, [](const UndoStep& step) { return !is_admission_kind(*step.key.kind); });
    std::vector<ObjectKey> restarts = restarts_after(steps);
    int last = restarts.empty() ? 0 : 2;
    for (const UndoStep& step : steps) {
      if (has_action(step)) last = std::max(last, revert_stage(step, patches_refuse));
    }
    list_lost(steps);
    const auto stuck = stuck_pods(steps);
    bool wrote = stored_.guard.status.state == State::kReverting &&
                 std::ranges::any_of(steps, is_done_already);
    for (int stage = 0; stage <= last; ++stage) {
      plan->steps.clear();
      std::ranges::copy_if(steps, std::back_inserter(plan->steps), [&](const UndoStep& step) {
        return revert_stage(step, patches_refuse) == stage;
      });
      if (stage == 2) {
        if (Status s = add_restarts(&restarts, &plan->steps); !s) return s;
      }
      undo::UndoCompanion status;
      status.operation = [&](bool ends) {
        report(plan->steps, ends && stage == last, true);
        return stored_.operation_for(status_);
      };
      status.written = [&](Revision revision) {
        wrote = true;
        stored_.revision = revision;
        stored_.guard.status = status_;
      };
      if (Status s = undo::execute_undo_once(stored_.writer, &*plan, status); !s) return s;
    }
    for (const auto& [key, uid] : stuck)
      (void)stored_.writer.call(kit::delete_request(key, std::nullopt, {.uid = uid}));
    // This changes nothing, unless there was no step or the store has refused or ignored one.
    report(plan->steps, true, wrote);
    return stored_.write(status_);
  }

 private:
  // Returns nullopt unless it is the Guard of a standing guard.
  std::optional<std::set<ObjectKey>> revertible() const {
    const std::optional<guards::GuardedRelease>& release = stored_.guard.release;
    if (!release) return std::nullopt;
    std::set<ObjectKey> out;
    for (const kit::EventView& change : order_.command.changes) {
      if (std::ranges::binary_search(release->revertible, change.revision().value()))
        out.insert(verdict::key_of_change(change));
    }
    return out;
  }

  // Without their readers, new Jobs and new configuration have no effect. Their tool would only
  // create them again.
  inquiry::Events changes_to_undo() const {
    inquiry::Events out = order_.command.changes;
    const auto allowed = revertible();
    std::erase_if(out, [&](const kit::EventView& change) {
      const ObjectKey key = verdict::key_of_change(change);
      const std::string_view resource = key.kind->builtin_resource();
      const bool is_idle = resource == "jobs" || resource == "configmaps" || resource == "secrets";
      return allowed && !allowed->contains(key) && is_idle && order_.command.has_created(key);
    });
    return out;
  }

  Status review(std::vector<UndoStep>* steps) {
    auto dependents = order_.dependents();
    if (!dependents) return dependents.error();
    return exempt({stored_.writer, stored_.cluster, stored_.guard.key, order_.command.changes,
                   order_.command.watched, *std::move(dependents), order_.succession,
                   order_.decision.only, status_.reason == Reason::kNotConfirmed, revertible()},
                  steps);
  }

  // Returns whether the revert is refused while the reviewers that the command has edited stay.
  bool edited_reviewers_refuse(undo::UndoPlan plan) {
    auto edits = [](const UndoStep& step) {
      return revert_stage(step, true) < revert_stage(step, false);
    };
    if (std::ranges::none_of(plan.steps, edits)) return false;
    auto actions = std::ranges::count_if(plan.steps, has_action);
    return !undo::dry_run_undo(stored_.writer, &plan) ||
           std::ranges::count_if(plan.steps, has_action) < actions;
  }

  // A StatefulSet keeps a Pod that isn't ready, even if its template has returned, and OnDelete
  // also keeps one that answers wrongly. So these are deleted, if the writer may. Returns their
  // uids.
  std::map<ObjectKey, std::string> stuck_pods(const std::vector<UndoStep>& steps) {
    std::map<ObjectKey, std::string> out;
    diagnosis::SourceView view(stored_.cluster, Revision(), {.now = stored_.now()});
    for (const auto& entry : order_.command.watched) {
      auto returns = [&](const UndoStep& step) {
        return step.action == UndoStep::Action::kPatch &&
               (step.key == entry.first || entry.second.configuration.contains(step.key));
      };
      if (!can_restart(*entry.first.kind) || std::ranges::none_of(steps, returns)) continue;
      Object workload = view.find(entry.first).value_or(Object());
      if (!workload || !diagnosis::keeps_failing_pods(workload)) continue;
      const releases::ObjectState now = releases::object_state_of(view, workload);
      const releases::Rollout& rollout = order_.facts.subjects.at(entry.first).rollout;
      const bool keeps_bad_pods = now.progress.hold == rollouts::Hold::kOnDelete &&
                                  order_.decision.failing.contains(entry.first);
      for (const releases::PodFacts& pod : now.pods) {
        const bool fails = pod.phase != releases::PodFacts::Phase::kWorking ||
                           (keeps_bad_pods && rollout.has_brought(pod.uid));
        if (fails && pod.created >= stored_.guard.created)
          out[{&schema::builtin_kind("", "pods"), entry.first.ns, pod.name}] = pod.uid;
      }
    }
    return out;
  }

  // Containers that have started since the command have read its configuration. If an interrupted
  // revert or an undo has restored that already, they still have it.
  std::vector<ObjectKey> restarts_after(const std::vector<UndoStep>& steps) const {
    std::set<ObjectKey> reverted;
    for (const UndoStep& step : steps) {
      if (!step.lost) reverted.insert(step.key);
    }
    std::vector<ObjectKey> out;
    for (const auto& [key, watched] : order_.command.watched) {
      auto is_reverted = [&](const ObjectKey& read) { return reverted.contains(read); };
      if (can_restart(*key.kind) && std::ranges::any_of(watched.configuration, is_reverted) &&
          !(is_reverted(key) && order_.command.has_created(key)))
        out.push_back(key);
    }
    return out;
  }

  // A refused step would keep the undo from deleting anything, so a dry run removes those first.
  Status add_restarts(std::vector<ObjectKey>* restarts, std::vector<UndoStep>* steps) {
    if (Status s = drop_impossible_restarts(order_.command, &stored_, restarts, &status_.left); !s)
      return s;
    for (const ObjectKey& key : *restarts) {
      UndoStep& step = steps->emplace_back();
      step.action = UndoStep::Action::kPatch;
      step.key = key;
      step.body = verdict::restart_patch(stored_.writer.now_ns());
      if (key.kind->builtin_resource() != "deployments") continue;
      for (const releases::PodLife& pod : order_.facts.subjects.at(key).rollout.pods) {
        if (!pod.is_new) continue;
        auto& annotations =
            make_object(make_object(step.body.as_object(), "metadata"), "annotations");
        annotations[guards::kRejectedAnnotation] = pod.last.version;
      }
    }
    return {};
  }

  void list_lost(const std::vector<UndoStep>& steps) {
    const inquiry::Events& changes = order_.command.changes;
    for (const UndoStep& step : steps) {
      if (!step.lost) continue;
      const bool is_new_claim = step.key.kind->builtin_resource() == "persistentvolumeclaims" &&
                                order_.command.has_created(step.key);
      status_.only_claims_left = is_new_claim && (status_.only_claims_left || !status_.partial);
      status_.partial = true;
      Entry entry = stored_.guard.entry_for(step.key, step.revision, step.note);
      auto change = std::ranges::find(changes, step.key, verdict::key_of_change);
      if (change != changes.end()) entry.revision = change->revision();
      if (entry.name.empty() && !is_exemption_note(entry.note))
        entry.note = text::undo_hint(stored_.guard);
      add_entry(std::move(entry), &status_.left);
    }
  }

  void report(const std::vector<UndoStep>& steps, bool complete, bool wrote) {
    list_lost(steps);
    std::string because = order_.decision.because;
    if (because.empty()) because = text::fault(status_);
    auto enter = [&](State state, const std::string& message) {
      status_.enter(state, status_.reason, message + because, stored_.now());
    };
    status_.recovery = Recovery::kNotChecked;
    if (!complete) return enter(State::kReverting, "it is reverting the changes, because ");
    because += order_.data_hint;
    if (order_.checks_recovery && (wrote || !status_.partial))
      status_.recovery = Recovery::kChecking;
    if (!status_.partial) return enter(State::kReverted, "it reverted the changes, because ");
    if (wrote) return enter(State::kReverted, "it reverted the changes in part, because ");
    enter(State::kFailed, "no change can be reverted, so all stay; ");
  }

  const RevertOrder& order_;
  StoredGuard& stored_;
  GuardStatus status_;  // as it is written next
};

}  // namespace

Status revert(const RevertOrder& order, StoredGuard* stored,
              std::optional<int64_t>* refused_since) {
  constexpr int kMaxPlans = 10;  // even a status change outdates a plan
  constexpr int64_t kMaxRefusedSeconds = 300;
  const Revision read = stored->revision;
  Status done;
  for (int plans = 0; plans < kMaxPlans; ++plans) {
    done = Reversion(order, stored).run();
    // A new round reads what has changed the Guard, or what a request without an answer did.
    if (done || is_passing(done.error()) || stored->revision != read) return done;
    if (!is_outdated(done.error())) break;
    auto guard = inquiry::read_object(stored->cluster, stored->guard.key);
    if (!guard || guard->revision() != read) return done;
  }
  if (done.error().code == Code::kForbidden || done.error().code == Code::kExpired) return done;
  const int64_t now = stored->now(), since = refused_since->value_or(now);
  *refused_since = since;
  GuardStatus status = order.decision.status;
  const std::string hint = text::undo_hint(stored->guard);
  if (now - since >= kMaxRefusedSeconds) {
    status.enter(State::kFailed, Reason::kError, "the revert has failed; " + hint, now);
    return stored->write(status);
  }
  status.wait_for(Wait::kNothing, "the revert is refused, and is tried again; " + hint);
  if (Status s = stored->write(status); !s) return s;
  return done;
}

}  // namespace kubus::controllers::guard
