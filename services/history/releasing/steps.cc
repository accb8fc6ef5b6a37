#include "services/history/releasing/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <ratio>
#include <utility>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/releasing/readiness.h"
#include "services/history/releasing/snapshots.h"

namespace kubus::releasing {
namespace {

class Runner {
 public:
  explicit Runner(Run run) : run_(std::move(run)), progress_(run_.journal.progress()) {}

  Status run() {
    while (progress_.phase == Phase::kRunning) {
      run_.at.now = run_.writer.now_ns() / std::nano::den;
      run_.at.guard_reverts = guard_reverts();
      if (const auto end = decide_before_step(run_.plan, progress_, run_.at)) return keep(*end);
      const size_t done = progress_.done;
      const Step& step = *run_.plan.steps[done];
      Status ran;
      if (step.action == Action::Write) {
        ran = write(request_of(step), step.aside, after_step(run_.plan, progress_, run_.at));
      } else {
        ran = step.action == Action::Snapshot ? take_snapshot(step) : await(step);
      }
      if (!ran || progress_.done == done) return ran;
    }
    return {};
  }

 private:
  // ---- writing ----

  Status keep(const Progress& next) {
    bool is_refused = false;
    return next == progress_ ? Status() : run_.journal.record(next, {}, &is_refused);
  }

  Status write(wire::RequestT request, bool aside, const Progress& next) {
    request.id = kit::id_in_group(aside ? no_undo_group() : run_.command);
    bool is_refused = false;
    const Status sent = run_.journal.record(next, std::move(request), &is_refused);
    return sent || !is_refused ? sent : after_error(sent.error());
  }

  // Each such step has a group of its own, which no undo of the command includes.
  std::string no_undo_group() const {
    return fmt::format("{}{}-{}{}", kit::kNoUndoGroupPrefix, run_.writer.now_ns(), progress_.done,
                       run_.plan.origin);
  }

  Status after_error(const Error& error) {
    const auto next = decide_after_error(run_.plan, progress_, error, run_.at);
    return next ? keep(*next) : Status(error);
  }

  Status take_snapshot(const Step& step) {
    const auto all =
        inquiry::read_objects(run_.writer, {&snapshots::kind(), step.namespace_, {}}, "", "", {});
    if (!all) return after_error(all.error());
    const Object own = snapshot_of_command(*all, run_.plan.snapshots->mark, step.name);
    const Sight sight = own ? sight_of_snapshot(own) : Sight{Sight::State::kWorking};
    const Progress next = decide_after_sight(run_.plan, progress_, sight, run_.at);
    if (own && next.phase == Phase::kFailed) {
      // A snapshot that comes late would have files from after a command that went on without it.
      wire::RequestT removal = kit::delete_request(own.key(), std::nullopt, {});
      removal.id = kit::id_in_group(no_undo_group());
      (void)run_.writer.call(std::move(removal));
    }
    if (own || next.phase == Phase::kFailed) return keep(next);
    auto order =
        order_snapshot(run_.writer, *run_.plan.snapshots, subject_of(step), *all, run_.earlier);
    return order ? write(*std::move(order), true, next) : after_error(order.error());
  }

  // ---- reading ----

  bool guard_reverts() {
    if (progress_.guard.empty()) return false;
    const auto guard =
        inquiry::read_object(run_.writer, {&guards::kind(), run_.at.ns, progress_.guard});
    const std::string state = guard ? guard->field("status.state").value_or("") : "";
    return state == guards::kReverting || state == guards::kReverted;
  }

  Status await(const Step& step) {
    const auto sight = look_at(step);
    if (!sight) return after_error(sight.error());
    return keep(decide_after_sight(run_.plan, progress_, *sight, run_.at));
  }

  Result<Sight> look_at(const Step& step) {
    auto reached_if = [](bool is_so) {
      return Sight{is_so ? Sight::State::kReached : Sight::State::kWaiting};
    };
    const ObjectKey key = subject_of(step);
    const auto found = inquiry::read_object(run_.writer, key);
    if (!found && found.error().code != Code::kNotFound) return found.error();
    const Object subject = found ? *found : Object();
    if (step.action == Action::AwaitContainer) {
      const bool is_pod = key.kind->builtin_resource() == "pods";
      return reached_if(!is_pod || has_started_again(subject, step.container, step.uid));
    }
    Result<std::vector<Object>> pods = std::vector<Object>();
    if (!step.pod_selector.empty()) {
      pods = inquiry::read_objects(run_.writer, {&schema::builtin_kind("", "pods"), key.ns, {}},
                                   step.pod_selector, "", {});
    }
    if (!pods) return pods.error();
    if (step.action == Action::AwaitService) {
      const bool is_enough = step.readiness <= wire::Readiness::Started;
      return sight_of_service(subject, *pods, step.readiness,
                              is_enough && has_trouble(run_.writer, key));
    }
    auto is_owned = [](const Object& pod) { return controller_reference(pod) != nullptr; };
    return reached_if((!subject || subject.uid() != step.uid) &&
                      std::ranges::none_of(*pods, is_owned));
  }

  Run run_;
  const Progress& progress_;  // of the journal
};

}  // namespace

Status run_steps(Run run) {
  return Runner(std::move(run)).run();
}

}  // namespace kubus::releasing
