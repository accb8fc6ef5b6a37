#include "services/history/explanation/record/witness.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kMaxPodVersions = 300, kMaxSampledPods = 50, kMaxJobs = 500;
constexpr size_t kMaxWitnesses = 3;

// What one version of a Pod shows.
struct Sign {
  bool ready = false, succeeded = false, running = false, on_lost_node = false;
  int ends = 0;            // of containers
  int64_t started_at = 0;  // of the container that started last
  int64_t ended_at = 0;    // of the one that ended last
  int exit_code = 0;       // of the same
};

Sign sign_of(const Object& pod) {
  Sign out;
  const auto* status = pod.as<core::v1::Pod>()->status();
  if (status == nullptr) return out;
  out.succeeded = text_of(status->phase()) == "Succeeded";
  for (flatbuffers::uoffset_t i = 0; status->conditions() && i < status->conditions()->size();
       ++i) {
    const auto* condition = status->conditions()->Get(i);
    out.on_lost_node |= text_of(condition->reason()) == "NodeNotReady";
    out.ready |= text_of(condition->type()) == "Ready" && text_of(condition->status()) == "True";
  }
  if (status->container_statuses() == nullptr) return out;
  for (const auto* container : *status->container_statuses()) {
    bool running = container->state() && container->state()->running();
    bool has_ended = (container->state() && container->state()->terminated()) ||
                     (container->last_state() && container->last_state()->terminated());
    out.running |= running;
    for (const auto* state : {container->state(), container->last_state()}) {
      const auto* end = state ? state->terminated() : nullptr;
      if (end == nullptr || end->finished_at().value_or(0) < out.ended_at) continue;
      out.ended_at = end->finished_at().value_or(0);
      out.exit_code = end->exit_code().value_or(0);
    }
    if (running)
      out.started_at =
          std::max(out.started_at, container->state()->running()->started_at().value_or(0));
    out.ends += container->restart_count().value_or(0) + (!running && has_ended ? 1 : 0);
  }
  return out;
}

// Returns the versions of this very Pod, oldest first.
inquiry::Events life_of(Reader& reader, const Object& pod) {
  inquiry::Events out = reader.versions(pod.key(), kMaxPodVersions, true);
  std::erase_if(out, [&](const kit::EventView& e) { return text_of(e->uid()) != pod.uid(); });
  std::ranges::reverse(out);
  return out;
}

bool proves_health(int64_t ready_ns, bool crashed, std::optional<int64_t> failure_seconds) {
  constexpr int64_t kSurvived = 60, kLongRun = 600;  // the kubelet's back-off ends after kLongRun
  if (!failure_seconds) return true;
  int64_t failure = *failure_seconds + 1;  // its times are whole seconds
  return ready_ns >=
         kSecond * (crashed ? std::min(kLongRun, 3 * failure) : std::min(kSurvived, failure));
}

// Returns the last revision before a restart. Minutes may lie between the status before it and the
// one that reports it.
uint64_t revision_of_restart(Reader& reader, uint64_t previous, uint64_t report, int64_t seconds) {
  auto then = inquiry::revision_of(reader, {0, (seconds + 1) * kSecond});
  return std::clamp(then ? then->value() : report, previous, report - 1);
}

std::optional<Witness> witness_of(Reader& reader, const Object& pod,
                                  std::optional<int64_t> failure_seconds) {
  std::optional<Witness> out;
  Witness run{pod, creation_of(reader, pod), 0};
  int64_t ready_since = 0, restarted_at = 0;
  uint64_t previous = 0, reported = 0;
  auto proven = [&] {
    Witness one = run;
    if (restarted_at != 0)
      one.started = revision_of_restart(reader, run.started, reported, restarted_at);
    return one;
  };
  Sign before;
  for (const kit::EventView& event : life_of(reader, pod)) {
    auto version = event.object();
    if (!version || inquiry::is_pruned(event)) continue;
    Sign now = sign_of(*version);
    bool leaves = version->terminating() || event->type() == wire::EventType::Deleted;
    bool crashed = now.ends != before.ends && !leaves;
    if (ready_since != 0 && (!now.ready || crashed || leaves)) {
      // A node may report an end late.
      int64_t until = event->time();
      if (crashed && now.ended_at != 0) until = std::min(until, (now.ended_at + 1) * kSecond);
      if (proves_health(until - ready_since, crashed, failure_seconds)) {
        out = proven();
        out->failed = leaves || now.on_lost_node ? 0 : event.revision().value();
        out->failed_ns = until;
        if (crashed) out->exit_code = now.exit_code;
      }
      ready_since = 0;
    }
    if (leaves) return out;
    if (previous == 0 || (now.running && (!before.running || crashed))) {
      reported = event.revision().value();
      run.started = previous != 0 ? previous : reported;
      restarted_at = previous != 0 && now.ends > 0 ? now.started_at : 0;
    }
    if (now.succeeded) return proven();
    if (now.ready && ready_since == 0) ready_since = event->time();
    before = now;
    previous = event.revision().value();
  }
  // After a crash, the diagnosis too waits that much longer before it trusts a run.
  constexpr int64_t kDistrust = 10 * kSecond;
  bool restarted = before.ends > 0;
  int64_t ready_ns = reader.now_ns() - ready_since - (restarted ? kDistrust : 0);
  bool works = ready_since != 0 && proves_health(ready_ns, false, failure_seconds);
  return works ? proven() : out;
}

const core::v1::ContainerStatus* failing_container(const diagnosis::Finding& finding) {
  const auto* status = finding.pod ? finding.pod.as<core::v1::Pod>()->status() : nullptr;
  if (status == nullptr) return nullptr;
  for (const auto* list : {status->init_container_statuses(), status->container_statuses()}) {
    for (flatbuffers::uoffset_t i = 0; list != nullptr && i < list->size(); ++i) {
      if (text_of(list->Get(i)->name()) == finding.container) return list->Get(i);
    }
  }
  return nullptr;
}

// Returns the Pods that a workload had at a revision, if its status then shows that it still has
// them all. That saves a list of the past.
std::optional<std::vector<Object>> survivors(Reader& reader, const Object& workload, Revision at) {
  constexpr size_t kMaxInDoubt = 8;
  if (workload.kind().group != "apps") return std::nullopt;
  auto time = inquiry::time_of(reader, at);
  if (!time || *time == 0) return std::nullopt;
  int64_t second = *time / kSecond;
  boost::json::object status = object_in(json_of(reader.get(workload.key(), at)), "status");
  bool is_new = second <= workload.meta().creation_timestamp().value_or(0) + 1;
  if (number_in(status, "observedGeneration") == 0 && !is_new) return std::nullopt;
  std::vector<Object> out;
  size_t in_doubt = 0;
  for (const Object& pod : some_pods_of(reader, workload, {})) {
    int64_t created = pod.meta().creation_timestamp().value_or(0);
    bool existed = created < second || (created == second && in_doubt++ < kMaxInDoubt &&
                                        creation_of(reader, pod) <= at.value());
    if (existed) out.push_back(pod);
  }
  int64_t counted = number_in(status, "replicas") + number_in(status, "currentNumberScheduled");
  return std::ssize(out) >= counted ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

Attempt last_attempt_of(const diagnosis::Finding& finding, int64_t now) {
  // No status shows when a mount, a pull or a creation was last tried. The pauses between the
  // tries of the last two double, so one can be as long as all before it.
  constexpr int64_t kRetrySeconds = 30, kMaxPullPause = 300, kMaxCreatePause = 1000;
  bool pulls = finding.reason == diagnosis::Reason::kImageUnavailable;
  int64_t longest = pulls ? kMaxPullPause : finding.pod ? kRetrySeconds : kMaxCreatePause;
  int64_t pause = std::clamp((now - finding.start) * 2 / 3, kRetrySeconds, longest);
  Attempt out{.failed = std::max(finding.start, now - pause)};
  const auto* container = failing_container(finding);
  if (container == nullptr || pulls || finding.missing) return out;
  const auto* running = container->state() ? container->state()->running() : nullptr;
  int64_t runs_since = running ? running->started_at().value_or(0) : 0;
  bool unready = running && !container->ready().value_or(false) &&
                 finding.reason == diagnosis::Reason::kProbeFailing;
  for (const auto* state : {container->state(), container->last_state()}) {
    const auto* end = state ? state->terminated() : nullptr;
    if (end == nullptr || (unready && runs_since + kRetrySeconds < now)) continue;
    int64_t failed = end->finished_at().value_or(out.failed);
    int64_t started = end->started_at().value_or(0);
    return {started > 0 ? started : failed, failed, runs_since};
  }
  out.started = runs_since;
  return out;
}

uint64_t creation_of(Reader& reader, const Object& pod) {
  inquiry::Events life = life_of(reader, pod);
  bool known = !life.empty() && life[0]->type() == wire::EventType::Added;
  return known ? life[0].revision().value() : 0;
}

std::optional<Witness> witness_among(Reader& reader, std::vector<Object> pods,
                                     std::optional<int64_t> failure_seconds) {
  auto promise = [](const Object& pod) {
    Sign sign = sign_of(pod);
    return std::pair(sign.ready || sign.succeeded, pod.meta().creation_timestamp().value_or(0));
  };
  std::erase_if(pods, [](const Object& pod) { return !pod; });
  std::ranges::stable_sort(pods, std::greater<>(), promise);
  pods.resize(std::min(pods.size(), kMaxWitnesses));
  std::optional<Witness> out;
  for (const Object& pod : pods) {
    auto one = witness_of(reader, pod, failure_seconds);
    if (one && (!out || one->started > out->started)) out = std::move(one);
  }
  return out;
}

std::optional<int64_t> failure_seconds_of(const diagnosis::Finding& finding) {
  const auto* status = finding.pod ? finding.pod.as<core::v1::Pod>()->status() : nullptr;
  if (status == nullptr || status->container_statuses() == nullptr) return std::nullopt;
  for (const auto* container : *status->container_statuses()) {
    if (!finding.container.empty() && text_of(container->name()) != finding.container) continue;
    for (const auto* state : {container->state(), container->last_state()}) {
      const auto* end = state ? state->terminated() : nullptr;
      if (end == nullptr) continue;
      int64_t finished = end->finished_at().value_or(0), began = end->started_at().value_or(0);
      return began > 0 ? std::max<int64_t>(0, finished - began) : 0;
    }
  }
  return std::nullopt;
}

bool was_never_ready(const Object& pod) {
  constexpr int64_t kFirstStatusSeconds = 2;
  const boost::json::object status = object_in(json_of(pod), "status");
  const auto start = codec::parse_time(text_in(status, "startTime"));
  return std::ranges::any_of(array_in(status, "conditions"), [&](const auto& condition) {
    const auto since = codec::parse_time(text_in(condition, "lastTransitionTime"));
    return text_in(condition, "type") == "Ready" && text_in(condition, "status") == "False" &&
           start && since && *since <= *start + kFirstStatusSeconds;
  });
}

Readiness readiness_of(const Object& workload) {
  if (!workload || workload.kind().group != "apps") return {};
  boost::json::object whole = json_of(workload);
  const boost::json::object& status = object_in(whole, "status");
  if (number_in(status, "observedGeneration") == 0) return {};
  int64_t ready = number_in(status, "readyReplicas") + number_in(status, "numberReady");
  int64_t existing = number_in(status, "replicas") + number_in(status, "desiredNumberScheduled");
  int64_t wanted = number_in(object_in(whole, "spec"), "replicas", existing);
  bool refused = std::ranges::any_of(array_in(status, "conditions"), [](const auto& condition) {
    return text_in(condition, "type") == "ReplicaFailure";
  });
  return {ready == 0, ready == existing && ready == wanted && !refused};
}

std::vector<Object> some_pods_of(Reader& reader, const Object& workload, Revision at) {
  std::string_view resource = workload.kind().builtin_resource();
  std::string ns(workload.ns()), labels;
  if (resource == "pods") return {workload};
  if (at && readiness_of(reader.get(workload.key(), at)).none) return {};
  if (auto same = at ? survivors(reader, workload, at) : std::nullopt) return *std::move(same);
  if (resource == "cronjobs") {
    // The names of its Jobs end with their time, so the newest come last.
    std::vector<Object> jobs =
        reader.list(schema::builtin_kind("batch", "jobs"), ns, "", kMaxJobs, at);
    size_t count = 0;
    for (auto job = jobs.rbegin(); job != jobs.rend() && count < kMaxSampledPods; ++job) {
      if (controller_of(*job, reader.kinds()) == workload.key())
        labels += fmt::format("{}{}", count++ == 0 ? "job-name in (" : ",", job->name());
    }
    if (count > 0) labels += ")";
  } else {
    boost::json::object whole = json_of(workload);
    auto selector =
        selectors::LabelSelector::from_value(value_in(object_in(whole, "spec"), "selector"));
    if (selector && !selector->requirements().empty()) labels = selector->str();
  }
  if (labels.empty()) return {};
  // Without a limit it is the request of the diagnosis, whose answer the Reader has.
  return reader.list(schema::builtin_kind("", "pods"), ns, labels, at ? kMaxSampledPods : 0, at);
}

std::optional<Witness> last_backend_of(Reader& reader, const ObjectKey& service) {
  constexpr uint32_t kMaxVersions = 20;
  ObjectKey endpoints{&schema::builtin_kind("", "endpoints"), service.ns, service.name};
  for (const kit::EventView& event : reader.versions(endpoints, kMaxVersions, true)) {
    boost::json::object whole = json_of(event.object().value_or(Object()));
    for (const auto& subset : array_in(whole, "subsets")) {
      for (const auto& address : array_in(subset, "addresses")) {
        std::string name = string_in(object_in(address, "targetRef"), "name");
        if (name.empty()) continue;
        Object pod = last_version_of(reader, {&schema::builtin_kind("", "pods"), service.ns, name});
        if (!pod) return std::nullopt;
        uint64_t created = creation_of(reader, pod);
        return Witness{pod, created, created};
      }
    }
  }
  return std::nullopt;
}

}  // namespace kubus::explanation
