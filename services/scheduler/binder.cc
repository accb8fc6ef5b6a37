#include "services/scheduler/binder.h"

#include <algorithm>
#include <boost/json/object.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/error_codes.h"

namespace kubus::scheduler {
namespace {

namespace json = boost::json;

constexpr bus::Duration kBindingRetry = std::chrono::seconds(1);

Result<wire::RequestT> binding_of(const Decision& d) {
  json::object binding{
      {"metadata", {{"name", d.pod.name()}, {"namespace", d.pod.ns()}, {"uid", d.pod.uid()}}},
      {"target", {{"apiVersion", "v1"}, {"kind", "Node"}, {"name", d.node}}}};
  kit::WriteOptions options;
  options.subresource = "binding";
  options.uid = d.pod.uid();
  options.return_object = false;
  return kit::create_request(d.pod.kind(), d.pod.ns(), binding, options);
}

}  // namespace

kit::Cause cause_of(const Decision& d) {
  kit::Cause cause{.revisions = d.causes, .trigger = 0};
  std::sort(cause.revisions.begin(), cause.revisions.end());
  auto last = std::unique(cause.revisions.begin(), cause.revisions.end());
  cause.revisions.erase(last, cause.revisions.end());
  cause.trigger = static_cast<uint8_t>(!cause.revisions.empty() ? wire::Trigger::Event
                                       : d.attempts <= 1        ? wire::Trigger::Start
                                                                : wire::Trigger::Timer);
  return cause;
}

Binder::Binder(bus::Ports ports, kit::Client& client, Done done)
    : ports_(ports), client_(client), done_(std::move(done)) {}
Binder::~Binder() = default;

void Binder::bind(std::vector<Decision> decisions, const kit::Fence& fence) {
  wire::RequestT request;
  std::erase_if(decisions, [&](const Decision& d) {
    auto one = binding_of(d);
    if (one) {
      request.operations.push_back(std::move(one->operations[0]));
      request.operations.back()->cause = kit::written(cause_of(d));
    } else {
      ports_.log.error("binding of " + d.key + ": " + one.error().message);
      look_up_later(d);
    }
    return !one;
  });
  if (decisions.empty()) return;
  kit::WriteOptions options;
  options.fence = fence;
  kit::stamp(options, &request);
  ++requests_;
  auto batch = std::make_shared<const std::vector<Decision>>(std::move(decisions));
  client_.call(std::move(request), lifetime_.bind([this, batch](Result<kit::Answer> answer) {
    on_answer(batch, answer);
  }));
}

void Binder::on_answer(const Batch& batch, const Result<kit::Answer>& answer) {
  --requests_;
  Lifetime::Watch watch = lifetime_.watch();
  if (!answer) ports_.log.warn("bindings: " + answer.error().message);
  for (size_t i = 0; i < batch->size() && !watch.ended(); ++i) {
    const Decision& d = (*batch)[i];
    Status status = answer ? kit::status_of(answer->outcome(i)) : Status(answer.error());
    if (status) {
      done_(d, Outcome::kBound);
      continue;
    }
    const Error& error = status.error();
    Decision failed = d;
    // The others are races with another writer, or failures of the entire request.
    if (answer && error.code != Code::kConflict && error.code != Code::kNotFound)
      failed.message = error.message;
    if (outcome_unknown(error.code)) {
      look_up_later(failed);
    } else {
      ports_.log.debug("binding of " + d.key + ": " + error.message);
      done_(failed, Outcome::kFailed);
    }
  }
}

// The request's deadline has passed, so the store won't execute it any more.
void Binder::look_up(const Decision& decision) {
  client_.get(decision.pod.key(),
              lifetime_.bind([this, decision](Result<Object> pod) { on_found(decision, pod); }));
}

void Binder::on_found(const Decision& decision, const Result<Object>& pod) {
  if (!pod && outcome_unknown(pod.error().code)) return look_up_later(decision);
  bool same = pod && pod->uid() == decision.pod.uid();
  const auto* spec = same ? pod->as<core::v1::Pod>()->spec() : nullptr;
  bool bound = spec && spec->node_name() && !spec->node_name()->string_view().empty();
  done_(decision, bound ? Outcome::kBound : Outcome::kFailed);
}

void Binder::look_up_later(const Decision& decision) {
  unknown_.push_back(decision);
  if (!look_up_timer_)
    look_up_timer_ = ports_.clock.after(kBindingRetry, [this] { on_look_up_timeout(); });
}

void Binder::on_look_up_timeout() {
  look_up_timer_.reset();
  auto all = std::exchange(unknown_, {});
  for (const Decision& d : all) look_up(d);
}

}  // namespace kubus::scheduler
