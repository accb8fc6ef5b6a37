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
    if (ports_.clock.wall_seconds() - finish_in_seconds(run) > kFreshOutputSeconds) continue;
    std::string output = log_tail(fmt::format("{}/{}/{}.log", log_dir, run.name, run.attempt),
                                  pods::kMaxOutputLines, pods::kMaxOutputBytes);
    if (!output.empty()) report(pod, run, output);
  }
}

void OutputReporter::report(const Object& pod, const ContainerStatus& run,
                            const std::string& output) {
  std::string uid(pod.uid());
  const int64_t now = ports_.clock.wall_seconds();
  size_t hash = std::hash<std::string>()(output + std::to_string(run.exit_code));
  const Seen& seen = seen_[uid][run.name];
  if (seen.hash == hash && now - seen.recorded_at < kFreshOutputSeconds) return;
  ObjectKey key{&pods::last_output_kind(), std::string(pod.ns()), pods::last_output_name(pod)};
  boost::json::object failed{{"pod", pod.name()},
                             {"podUid", uid},
                             {"container", run.name},
                             {"exitCode", run.exit_code},
                             {"reason", run.reason},
                             {"finishedAt", codec::format_time(finish_in_seconds(run))},
                             {"output", codec::base64(as_bytes(output))}};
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
  client_.call(std::move(request),
               [this, uid, container = run.name, hash, now](const Result<kit::Answer>& answer) {
                 auto of_pod = seen_.find(uid);
                 if (!answer || !kit::status_of(answer->outcome()) || of_pod == seen_.end()) return;
                 of_pod->second[container].hash = hash;
                 of_pod->second[container].recorded_at = now;
               });
}

}  // namespace kubus::kubelet
