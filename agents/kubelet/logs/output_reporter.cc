#include "agents/kubelet/logs/output_reporter.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "agents/kubelet/logs/log_keeper.h"
#include "bus/kit/requests.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/pods/last_output.h"

namespace kubus::kubelet {
namespace {

// A restarted kubelet reports no older runs, and equal output isn't reported more often.
constexpr int64_t kFreshOutputSeconds = 3600;
// A run that has never been ready is sampled shortly before the diagnosis reports it, and one that
// was ready at once. The pauses then double, until the stall has lasted kLastSampleSeconds.
constexpr int64_t kInitSampleSeconds = 12, kProbeSampleSeconds = 25, kLastSampleSeconds = 300;
// Lines from before a stall can explain it, as a probe needs several tries. Older ones mislead.
constexpr int64_t kLeadSeconds = 60;

int64_t finish_in_seconds(const ContainerStatus& run) {
  return run.finished_at / 1'000'000'000;
}

}  // namespace

void OutputReporter::update(const Object& pod, const ObservedPod& observed,
                            const std::string& log_dir) {
  // Containers that are stopped by a signal haven't failed.
  if (pod.terminating()) return;
  for (const ContainerStatus& run : observed.containers) {
    if (!ended(run) || run.exit_code == 0) continue;
    Seen& seen = seen_[std::string(pod.uid())][run.name];
    if (run.attempt <= seen.attempt) continue;
    seen.attempt = run.attempt;
    if (ports_.clock.wall_seconds() - finish_in_seconds(run) <= kFreshOutputSeconds)
      report(pod, run, log_dir, 0);
  }
}

std::optional<bus::Duration> OutputReporter::sample(const Object& pod, const DesiredPod& desired,
                                                    const ObservedPod& observed,
                                                    const PodMemory& memory,
                                                    const std::string& log_dir) {
  if (pod.terminating() || memory.paused || memory.ending_since != 0) return std::nullopt;
  const int64_t now = ports_.clock.wall_seconds();
  std::optional<bus::Duration> out;
  for (const DesiredContainer& container : desired.containers) {
    const ContainerStatus* run = observed.latest(container.name);
    const RunMemory* state = run && runs(*run) ? memory.of(run->name).of_run(run->id) : nullptr;
    if (state == nullptr) continue;
    bool awaited = container.init && !container.sidecar, ready = state->ready && !awaited;
    Seen& seen = seen_[std::string(pod.uid())][run->name];
    if (ready) seen.sample = {};  // the next stall needs a sample of its own time
    Stall& stall = seen.stall;
    if (stall.run != run->id) {
      int64_t started = std::min(now, run->started_at / 1'000'000'000);
      stall = {run->id, false, started,
               started + (awaited ? kInitSampleSeconds : kProbeSampleSeconds)};
    }
    if (stall.ready && !ready) stall.due = stall.since = now;
    stall.ready = ready;
    if (ready || !stall.due) continue;
    if (*stall.due <= now) {
      report(pod, *run, log_dir, stall.since - kLeadSeconds);
      stall.due.reset();
      if (now - stall.since >= kLastSampleSeconds) continue;
      stall.due = now + std::max(now - stall.since, kProbeSampleSeconds);
    }
    out = std::min<bus::Duration>(out.value_or(bus::Duration::max()),
                                  std::chrono::seconds(*stall.due - now));
  }
  return out;
}

void OutputReporter::report(const Object& pod, const ContainerStatus& run,
                            const std::string& log_dir, int64_t since_seconds) {
  std::string output =
      log_tail(fmt::format("{}/{}/{}.log", log_dir, run.name, run.attempt), pods::kMaxOutputLines,
               pods::kMaxOutputBytes, since_seconds * 1'000'000'000);
  if (output.empty()) return;
  std::string uid(pod.uid());
  const int64_t now = ports_.clock.wall_seconds();
  size_t hash = std::hash<std::string>()(output + std::to_string(run.exit_code));
  auto slot = ended(run) ? &Seen::end : &Seen::sample;
  const Recorded& last = seen_[uid][run.name].*slot;
  if (last.hash == hash && now - last.at < kFreshOutputSeconds) return;
  ObjectKey key{&pods::last_output_kind(), std::string(pod.ns()), pods::last_output_name(pod)};
  boost::json::object failed{{"pod", pod.name()},
                             {"podUid", uid},
                             {"container", run.name},
                             {"output", codec::base64(as_bytes(output))}};
  failed["reason"] = ended(run) ? std::string_view(run.reason) : pods::kStillRunning;
  failed["finishedAt"] = codec::format_time(ended(run) ? finish_in_seconds(run) : now);
  if (ended(run)) failed["exitCode"] = run.exit_code;
  boost::json::object object{{"apiVersion", "kubus.io/v1"}, {"kind", "LastOutput"}};
  object["metadata"].emplace_object()["name"] = key.name;
  object["runs"].emplace_array().push_back(std::move(failed));
  std::string text = boost::json::serialize(object);
  wire::RequestT request = kit::request_for(wire::Verb::Apply, key);
  wire::OperationT& op = *request.operations[0];
  op.patch.assign(text.begin(), text.end());
  op.field_manager = "kubelet";
  op.force = true;
  op.return_object = false;
  client_.call(std::move(request), lifetime_.bind([this, uid, container = run.name, slot, hash,
                                                   now](const Result<kit::Answer>& answer) {
    auto of_pod = seen_.find(uid);
    if (!answer || !kit::status_of(answer->outcome()) || of_pod == seen_.end()) return;
    of_pod->second[container].*slot = {hash, now};
  }));
}

}  // namespace kubus::kubelet
