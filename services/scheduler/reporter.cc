#include "services/scheduler/reporter.h"

#include "bus/kit/requests.h"
#include "services/scheduler/engine.h"

namespace kubus::scheduler {
namespace {

constexpr size_t kMaxPatches = 64;
constexpr bus::Duration kVerdictRetry = std::chrono::milliseconds(500);

}  // namespace

Reporter::Reporter(bus::Ports ports, kit::Client& client, kit::Recorder& recorder,
                   std::function<void()> on_news)
    : ports_(ports), client_(client), recorder_(recorder), on_news_(std::move(on_news)) {}
Reporter::~Reporter() = default;

void Reporter::want(const Object& pod, Verdict verdict, const kit::Cause& cause, bool event,
                    Revision written) {
  std::string key = key_of(pod);
  Wanted& wanted = wanted_[key];
  bool news = wanted.verdict != verdict && !has_verdict(pod, verdict);
  if (news && event) {
    recorder_.warning(pod, "FailedScheduling", verdict.message, "", cause);
  }
  bool newer =
      !wanted.pod || wanted.pod.uid() != pod.uid() || wanted.pod.revision() < pod.revision();
  if (newer) wanted.pod = pod;
  wanted.written = std::max(wanted.written, written);
  wanted.verdict = std::move(verdict);
  wanted.cause = cause;
  consider(key, wanted);
}

void Reporter::on_pod(const Object& pod) {
  auto at = wanted_.find(key_of(pod));
  if (at == wanted_.end()) return;
  if (at->second.pod.uid() != pod.uid()) {
    wanted_.erase(at);
    return;
  }
  at->second.pod = pod;
  consider(at->first, at->second);
}

void Reporter::forget(const std::string& key) {
  wanted_.erase(key);
}

void Reporter::flush(const kit::Fence& fence) {
  wire::RequestT request;
  std::vector<std::string> keys;
  kit::WriteOptions options;
  options.fence = fence;
  auto send = [&] {
    if (keys.empty()) return;
    kit::stamp(options, &request);
    client_.call(std::exchange(request, {}),
                 lifetime_.bind([this, keys = std::exchange(keys, {})](Result<kit::Answer> answer) {
                   on_answer(keys, answer);
                 }));
  };
  for (const std::string& key : std::exchange(news_, {})) {
    auto at = wanted_.find(key);
    if (at == wanted_.end() || at->second.sent) continue;
    Wanted& w = at->second;
    kit::WriteOptions one;
    one.subresource = "status";
    one.uid = w.pod.uid();
    one.revision = w.pod.revision();
    one.return_object = false;
    auto patch = kit::merge_patch_request(
        w.pod.key(), verdict_patch(w.pod, w.verdict, ports_.clock.wall_seconds()), one);
    request.operations.push_back(std::move(patch.operations[0]));
    request.operations.back()->cause = kit::written(w.cause);
    w.sent = true;
    keys.push_back(key);
    if (keys.size() == kMaxPatches) send();
  }
  send();
}

void Reporter::consider(const std::string& key, Wanted& wanted) {
  if (wanted.sent || wanted.pod.revision() < wanted.written) return;
  if (!has_verdict(wanted.pod, wanted.verdict)) announce(key);
}

void Reporter::announce(const std::string& key) {
  bool first = news_.empty();
  news_.insert(key);
  if (first) on_news_();
}

void Reporter::on_answer(const std::vector<std::string>& keys, const Result<kit::Answer>& answer) {
  if (!answer) ports_.log.debug("conditions: " + answer.error().message);
  for (size_t i = 0; i < keys.size(); ++i) {
    auto at = wanted_.find(keys[i]);
    if (at == wanted_.end()) continue;
    Wanted& w = at->second;
    w.sent = false;
    Status status = answer ? kit::status_of(answer->outcome(i)) : Status(answer.error());
    if (status) {
      w.written = Revision(answer->outcome(i).revision());
      consider(keys[i], w);
    } else if (status.error().code != Code::kNotFound) {
      retry(keys[i]);  // with the Pod's newest version
    }
  }
}

void Reporter::retry(const std::string& key) {
  retries_.insert(key);
  if (!retry_timer_)
    retry_timer_ = ports_.clock.after(kVerdictRetry, [this] { on_retry_timeout(); });
}

void Reporter::on_retry_timeout() {
  retry_timer_.reset();
  for (const std::string& key : std::exchange(retries_, {})) {
    auto at = wanted_.find(key);
    if (at != wanted_.end()) consider(key, at->second);
  }
}

}  // namespace kubus::scheduler
