#include "services/history/releases/rollout.h"

#include <algorithm>
#include <ranges>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/history/diagnosis/pod_template.h"

namespace kubus::releases {
namespace {

using PodPhase = PodFacts::Phase;

boost::json::object pod_template_of(const Object& holder) {
  if (!holder) return {};
  return diagnosis::template_in(codec::to_value(holder.kind(), holder.bytes()).as_object());
}

boost::json::object without_restart(boost::json::object pod_template) {
  make_object(make_object(pod_template, "metadata"), "annotations")
      .erase("kubectl.kubernetes.io/restartedAt");
  return pod_template;
}

void time_pods(const ObjectState& before, const ObjectState& now, Rollout* out) {
  // A scheduler needs a moment to use the room that a Pod has left.
  constexpr int64_t kAftermathSeconds = 5;
  out->advanced_at = out->started_at;
  int64_t busy = 0;
  for (const PodLife& pod : out->pods) {
    busy = std::max(busy, pod.ending_until);
    if (std::ranges::count(before.pods, pod.last.uid, &PodFacts::uid) > 0) continue;
    out->advanced_at = std::max({out->advanced_at, pod.last.created, pod.first_ready});
    busy = std::max(busy, pod.starting_until);
    if (pod.first_ready != 0) busy = std::max(busy, pod.first_ready + now.min_ready_seconds);
  }
  if (out->finished_at != 0) busy = std::min(busy, out->finished_at);
  if (busy != 0) out->busy_until = busy + kAftermathSeconds;
}

}  // namespace

bool Rollout::has_brought(std::string_view pod_uid) const {
  return std::ranges::any_of(
      pods, [&](const PodLife& pod) { return pod.is_new && pod.last.uid == pod_uid; });
}

const PodLife* Rollout::working_pod() const {
  auto found = std::ranges::find_if(
      pods, [](const PodLife& pod) { return pod.is_new && pod.last.phase == PodPhase::kWorking; });
  return found == pods.end() ? nullptr : &*found;
}

void RolloutLog::add_version(const Object& object, int64_t time) {
  if (!steps_.empty() && object.revision() <= steps_.back().at.revision) return;
  steps_.push_back(
      {{object.revision(), time}, Spec(object.uid(), object.generation()), has_finished(object)});
  if (!can_restart(object.kind())) return;
  const boost::json::value whole = codec::to_value(object.kind(), object.bytes());
  const rollouts::Progress progress = rollouts::progress_of(whole.as_object());
  steps_.back().waits_for_person = progress.observed && progress.waits_for_person();
  boost::json::object present = diagnosis::template_in(whole.as_object());
  if (templates_.empty() || templates_.rbegin()->second != present)
    templates_[object.revision()] = std::move(present);
}

void RolloutLog::add_pod(const PodFacts& pod, int64_t time) {
  PodLife& life = pods_[pod.uid];
  if (pod.revision < life.last.revision) return;
  for (PodPhase phase : {life.last.phase, pod.phase}) {
    if (phase == PodPhase::kStarting) life.starting_until = time;
    if (phase == PodPhase::kEnding) life.ending_until = time;
  }
  if (life.first_ready == 0 && pod.phase == PodPhase::kWorking) life.first_ready = pod.ready_at;
  if (life.ending_since == 0 && pod.phase >= PodPhase::kEnding) life.ending_since = time;
  life.has_crashed |= pod.ended_at != 0 && pod.phase < PodPhase::kEnding;
  life.last = pod;
}

void RolloutLog::identify_pods(diagnosis::View& view, const Object& workload) {
  const bool is_deployment = workload.kind().builtin_resource() == "deployments";
  const auto& kind =
      schema::builtin_kind("apps", is_deployment ? "replicasets" : "controllerrevisions");
  for (const auto& [uid, pod] : pods_) {
    const std::string& hash = pod.last.version;
    if (hash.empty() || template_of_hash_.contains(hash)) continue;
    const auto records = view.list(kind, workload.ns());
    // For a reader without that right, a hash that no earlier Pod had is that of the template.
    auto had_it_earlier = [&](const auto& one) {
      return one.second.last.version == hash && one.second.last.created < steps_.front().at.time;
    };
    if (!records && std::ranges::none_of(pods_, had_it_earlier))
      template_of_hash_[hash] = pod_template_of(workload);
    for (const Object& record : records.value_or(diagnosis::View::Objects())) {
      const auto* owner = controller_reference(record);
      if (owner != nullptr && text_of(owner->uid()) == workload.uid() &&
          record.name().ends_with(hash))
        template_of_hash_[hash] = pod_template_of(record);
    }
  }
}

bool RolloutLog::has_template(const PodFacts& pod, const boost::json::object& wanted) const {
  auto found = template_of_hash_.find(pod.version);
  return found != template_of_hash_.end() && found->second == wanted;
}

// A release has the template that its command left, and the restarts of that template while no
// later release was in force.
RolloutLog::Templates RolloutLog::own_templates(const Tenure& tenure,
                                                const ObjectState& before) const {
  const boost::json::object former = pod_template_of(before.object);
  // The end of a pause or a lower partition releases a template that was there already.
  const bool lifts_hold = !tenure.sets_template && before.progress.old_pods() > 0 &&
                          before.progress.hold != rollouts::Hold::kNone;
  auto in_force_at = [&](Revision revision) {
    auto next = templates_.upper_bound(revision);
    return next == templates_.begin() ? next : std::prev(next);
  };
  const boost::json::object released =
      without_restart(tenure.sets_template ? in_force_at(tenure.last_write)->second : former);
  Templates out;
  for (const auto& [revision, one] : templates_) {
    const bool is_taken = tenure.taken && revision > tenure.taken->revision;
    const bool has_returned = tenure.returned && tenure.resumed &&
                              revision >= in_force_at(tenure.resumed->revision)->first;
    if ((!is_taken || has_returned) && (one != former || lifts_hold) &&
        without_restart(one) == released)
      out[revision] = one;
  }
  return out;
}

Revision RolloutLog::attribute_pods(const Tenure& tenure, const ObjectState& before,
                                    Rollout* out) const {
  auto worked_before = [&](const boost::json::object& wanted) {
    return std::ranges::any_of(before.pods, [&](const PodFacts& pod) {
      return pod.phase == PodPhase::kWorking && has_template(pod, wanted);
    });
  };
  const boost::json::object former = pod_template_of(before.object);
  out->former_template_worked =
      worked_before(former) || before.serving > before.progress.old_pods();
  Revision first;
  for (const auto& [revision, own] : own_templates(tenure, before)) {
    // A return to Pods that have served all along brings nothing new.
    if (worked_before(own)) continue;
    if (!first) first = revision;
    out->effect = Rollout::Effect::kNewPods;
    if (tenure.sets_template && templates_.rbegin()->second == former)
      out->effect = Rollout::Effect::kUndone;
    for (PodLife& pod : out->pods) pod.is_new |= has_template(pod.last, own);
  }
  return first;
}

// A rollout finishes once. What its Pods do afterwards is no part of it.
void RolloutLog::time_workload(Revision first, const Spec& former, Rollout* out) const {
  bool waited = false;
  for (const Step& step : steps_) {
    if (step.spec == former) continue;
    const bool is_released = std::exchange(waited, step.waits_for_person) && !waited;
    if (is_released) out->started_at = std::max(out->started_at, step.at.time);
    if (is_released || step.at.revision <= first) out->finished_at = 0;
    if (step.finished && out->finished_at == 0)
      out->finished_at = std::max(out->started_at, step.at.time);
  }
}

// An operator can report its object as ready, and then begin its work.
void RolloutLog::time_task(const ObjectState& now, int64_t time, Rollout* out) const {
  out->advanced_at = out->started_at;
  if (!now.finished) {
    out->busy_until = time;
    return;
  }
  auto unfinished =
      std::find_if(steps_.rbegin(), steps_.rend(), [](const Step& step) { return !step.finished; });
  const Step& end = unfinished == steps_.rbegin() ? steps_.back() : *unfinished.base();
  out->finished_at = std::max(out->started_at, end.at.time);
  if (unfinished != steps_.rend()) out->busy_until = out->finished_at;
}

Rollout RolloutLog::derive(const Tenure& tenure, const ObjectState& before, const ObjectState& now,
                           bool as_before, int64_t time) const {
  Rollout out{.started_at = tenure.resumed ? tenure.resumed->time : tenure.began};
  for (const auto& [uid, pod] : pods_) out.pods.push_back(pod);
  std::ranges::stable_sort(out.pods, {}, [](const PodLife& pod) { return pod.last.created; });
  const Spec former =
      before.object ? Spec(before.object.uid(), before.object.generation()) : Spec();
  if (steps_.empty() || steps_.back().spec == former) return out;
  // Requests are judged while a Job runs, so it doesn't count as a rollout.
  if (now.object && now.object.kind().builtin_resource() != "jobs")
    out.effect = Rollout::Effect::kUpdate;
  if (templates_.empty()) {
    time_task(now, time, &out);
    return out;
  }
  Revision first = std::max(tenure.last_write, attribute_pods(tenure, before, &out));
  if (tenure.resumed) first = std::max(first, tenure.resumed->revision);
  time_workload(first, former, &out);
  time_pods(before, now, &out);
  if (out.finished_at == 0 && as_before && now.progress.replaced() && now.serving > 0)
    out.finished_at = out.advanced_at;
  return out;
}

}  // namespace kubus::releases
