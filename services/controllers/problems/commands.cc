#include "services/controllers/problems/commands.h"
#include "services/common/kinds/storage/standbys.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "schemas/core/v1/pod_generated.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/cron/failed_run.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/history/diagnosis/backends.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::controllers::problems {
namespace {

using core::v1::ContainerState;
using core::v1::PodStatus;
using Stage = PodCourse::Stage;

// Returns the objects of a namespace.
auto objects_in(const kit::Informer& informer, const std::string& ns) {
  const auto& all = informer.all();
  return std::ranges::subrange(all.lower_bound(std::pair(ns, std::string())),
                               all.lower_bound(std::pair(ns + '\0', std::string())));
}

// Pods of Jobs, of CI runners and the like come and go, and serve nobody.
bool is_task(const Object& pod) {
  const std::string_view policy =
      text_of(get(pod.as<core::v1::Pod>()->spec(), &core::v1::PodSpec::restart_policy));
  return !policy.empty() && policy != "Always";
}

bool is_expected_outage(const Object& problem) {
  return subscriptions::lull_of(problem) == subscriptions::Lull::kExpected &&
         subscriptions::is_outage("", problem.field("spec.reason").value_or(""),
                                  problem.field("spec.impact").value_or(""));
}

// Adds what the containers show: an ordered stop or restart, or an end since the Pod began.
void read_containers(const PodStatus* status, PodCourse* out) {
  bool all_run = true;
  for (const auto* c : Elements(get(status, &PodStatus::container_statuses))) {
    const auto* running = get(c->state(), &ContainerState::running);
    const auto* current = get(c->state(), &ContainerState::terminated);
    const auto* end = current ? current : get(c->last_state(), &ContainerState::terminated);
    const int64_t started = running ? running->started_at().value_or(0) : 0;
    all_run = all_run && running != nullptr;
    out->running_since = std::max(out->running_since, started);
    if (end == nullptr || end->finished_at().value_or(0) <= out->began) continue;
    if (text_of(end->reason()) != containers::kStoppedReason) {
      out->stage = Stage::kFailing;
    } else if (running != nullptr) {
      out->began = started;
    } else {
      out->stage = Stage::kStopped;
    }
  }
  if (!all_run) out->running_since = 0;
}

// Returns the one node whose shutdown can explain the finding; nullopt: any node's can.
std::optional<std::string> node_that_excuses(diagnosis::View& view, const Object& subject,
                                             const diagnosis::Finding& finding) {
  if (subject.kind().builtin_name() == "Node") return std::string(subject.name());
  if (finding.reason != diagnosis::Reason::kFailoverNeeded) return std::nullopt;
  const auto standby = view.find({&standbys::kind(), finding.subject.ns, finding.subject.name});
  return standby && *standby ? standbys::Standby(*standby).source : "";
}

}  // namespace

Commands::Commands(Shared& shared)
    : clock_(shared.ports.clock),
      pods_(shared.informers.of("", "pods")),
      nodes_(shared.informers.of("", "nodes")),
      releases_(shared.informers.of("kubus.io", "releases")),
      problems_(shared.informers.of("kubus.io", "problems")) {
  pods_.on_change([this](const kit::Informer::Change& c) {
    if (!c.now && c.before && !is_task(c.before)) on_removal(c.before);
  });
  nodes_.on_change([this](const kit::Informer::Change& c) {
    if (c.before) shutdowns_.erase(std::string(c.before.name()));
    // A clock that is far ahead must not excuse the node until then.
    constexpr int64_t kMaxLead = 60;
    const auto absence = nodes::absence_of(c.now);
    if (absence && absence->is_planned &&
        absence->to.value_or(absence->from) < clock_.wall_seconds() + kMaxLead)
      shutdowns_.emplace(c.now.name(), *absence);
  });
}

void Commands::on_removal(const Object& pod) {
  constexpr int64_t kKeptSeconds = 200;
  constexpr size_t kMaxKept = 1000;
  const int64_t now = clock_.wall_seconds();
  removed_.emplace_back(pod.ns(), PodCourse{.workload = diagnosis::application_of(pod),
                                            .stage = Stage::kStopped,
                                            .changed = now});
  while (removed_.size() > kMaxKept || removed_.front().second.changed < now - kKeptSeconds)
    removed_.pop_front();
}

PodCourse Commands::course_of(const Object& pod) const {
  const auto* whole = pod.as<core::v1::Pod>();
  const auto* sandbox =
      diagnosis::condition_in(whole->status(), "PodReadyToStartContainers", "True");
  const auto* ready = diagnosis::condition_in(whole->status(), "Ready", "True");
  const auto* last = ready ? ready : diagnosis::condition_in(whole->status(), "Ready", "False");
  diagnosis::Moment moment{.now = clock_.wall_seconds()};
  PodCourse out{.workload = diagnosis::application_of(pod),
                .began = std::max(diagnosis::creation_of(pod),
                                  sandbox ? sandbox->last_transition_time().value_or(0) : 0),
                .changed = last ? last->last_transition_time().value_or(0) : 0,
                .reason = diagnosis::state_of(pod, moment).reason};
  read_containers(whole->status(), &out);

  // One that becomes ready long after its start has failed in between.
  constexpr int64_t kLongestStart = 600;
  const bool is_first = out.stage == Stage::kStarting && out.changed < out.began + kLongestStart;
  const bool was_ready = out.running_since != 0 && out.changed > out.running_since + 1;
  if (pod.terminating()) {
    out.stage = Stage::kLeaving;
  } else if (ready != nullptr) {
    out.stage = is_first ? Stage::kStarted : Stage::kServing;
  } else if (was_ready || out.reason == diagnosis::Reason::kNodeLost) {
    out.stage = Stage::kFailing;
  }
  const auto shutdown = shutdowns_.find(text_of(get(whole->spec(), &core::v1::PodSpec::node_name)));
  if (shutdown == shutdowns_.end()) return out;
  const int64_t returned = shutdown->second.to.value_or(INT64_MAX);
  const bool is_back = (ready != nullptr || was_ready) && out.changed >= returned;
  if (!is_back && diagnosis::creation_of(pod) <= returned) out.shutdown = shutdown->second;
  return out;
}

const std::vector<PodCourse>& Commands::pods_in(const std::string& ns) {
  if (std::exchange(read_at_, clock_.wall_seconds()) != clock_.wall_seconds()) read_.clear();
  auto [entry, is_new] = read_.try_emplace(ns);
  if (!is_new) return entry->second;
  for (const auto& [key, pod] : objects_in(pods_, ns)) {
    const auto* status = pod.as<core::v1::Pod>()->status();
    const std::string_view phase = text_of(get(status, &PodStatus::phase));
    if (!is_task(pod) && phase != "Succeeded" && phase != "Failed")
      entry->second.push_back(course_of(pod));
  }
  for (const auto& [where, course] : removed_) {
    if (where == ns) entry->second.push_back(course);
  }
  return entry->second;
}

// Compose stops the containers of a Pod, and Kubernetes' tools scale to zero.
bool Commands::has_stopped_backends(diagnosis::View& view, const Object& route) {
  const std::vector<PodCourse>& pods = pods_in(std::string(route.ns()));
  auto is_stopped = [&](const Object& workload) {
    const std::string name = fmt::format("{}/{}", workload.kind().singular, workload.name());
    auto is_its = [&](const PodCourse& pod) { return pod.workload == name; };
    auto runs = [&](const PodCourse& pod) { return is_its(pod) && pod.stage != Stage::kStopped; };
    auto rests = [&](const PodCourse& pod) { return is_its(pod) && pod.began != 0; };
    return workload.field("spec.replicas") == "0" ||
           (std::ranges::any_of(pods, rests) && std::ranges::none_of(pods, runs));
  };
  const diagnosis::View::Objects backends = diagnosis::workloads_behind_route(view, route);
  return !backends.empty() && std::ranges::all_of(backends, is_stopped);
}

int64_t Commands::explain(diagnosis::View& view, const Object& subject,
                          const diagnosis::Finding& finding, bool is_critical) {
  const std::string ns(subject.ns());
  Surroundings around{.subject = fmt::format("{}/{}", subject.kind().singular, subject.name()),
                      .created = diagnosis::creation_of(subject),
                      .is_critical = is_critical};
  if (finding.pod) around.witness = course_of(finding.pod);
  const std::optional<std::string> own_node = node_that_excuses(view, subject, finding);
  for (const auto& [node, shutdown] : shutdowns_) {
    if (!own_node || node == *own_node) around.shutdowns.push_back(shutdown);
  }
  if (finding.reason == diagnosis::Reason::kRequestsFailing) {
    around.has_stopped_backends = has_stopped_backends(view, subject);
    around.has_expected_outage = std::ranges::any_of(
        objects_in(problems_, ns), [](const auto& one) { return is_expected_outage(one.second); });
  }
  const auto run = cron::FailedRun::parse(subject.annotation(cron::kFailedRun).value_or(""));
  around.has_overdue_run = run && run->outcome == cron::FailedRun::Outcome::kOverdue &&
                           finding.reason == diagnosis::Reason::kJobFailed && !finding.related;
  around.awaits_release = std::ranges::any_of(
      objects_in(releases_, ns), [](const auto& one) { return releasing::is_at_work(one.second); });
  return expected_until(finding, around, pods_in(ns), clock_.wall_seconds());
}

}  // namespace kubus::controllers::problems
