#include "services/scheduler/evictor.h"

#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/placement/standby_room.h"
#include "services/scheduler/binder.h"

namespace kubus::scheduler {
namespace {

namespace json = boost::json;

constexpr bus::Duration kEvictionRetry = std::chrono::seconds(1);
constexpr size_t kMaxOperations = 512;

ObjectKey key_of(const Decision& d, const Victim& v) {
  size_t slash = v.key.find('/');
  return {&d.pod.kind(), v.key.substr(0, slash), v.key.substr(slash + 1)};
}

std::string nomination(const Decision& d) {
  return json::serialize(json::object{{"status", {{"nominatedNodeName", d.nominated}}}});
}

const char* message_of(Precedence precedence) {
  switch (precedence) {
    case Precedence::kFairShare:
      return "default-scheduler: preempting because the confined namespace exceeds its fair share";
    case Precedence::kStandby:
      return kPreemptedForStandby;
    case Precedence::kPriority:
      break;
  }
  return "default-scheduler: preempting to accommodate a higher priority pod";
}

std::string condition(const Decision& d, int64_t now_unix_seconds) {
  json::object condition{{"type", "DisruptionTarget"},
                         {"status", "True"},
                         {"reason", "PreemptionByScheduler"},
                         {"message", message_of(d.precedence)},
                         {"lastTransitionTime", codec::format_time(now_unix_seconds)}};
  return json::serialize(
      json::object{{"status", {{"conditions", json::array{std::move(condition)}}}}});
}

kit::WriteOptions status_of(std::string_view uid) {
  kit::WriteOptions options;
  options.subresource = "status";
  options.uid = uid;
  options.return_object = false;
  return options;
}

void add(wire::RequestT one, wire::RequestT* request) {
  request->operations.push_back(std::move(one.operations[0]));
}

wire::RequestT request_for(const Decision& d, int64_t now_unix_seconds) {
  wire::RequestT request;
  request.atomic = true;
  add(kit::merge_patch_request(d.pod.key(), nomination(d), status_of(d.pod.uid())), &request);
  bool mark_victims = 2 * d.victims.size() < kMaxOperations;
  for (const Victim& v : d.victims) {
    ObjectKey key = key_of(d, v);
    if (mark_victims) {
      auto patch = kit::merge_patch_request(key, condition(d, now_unix_seconds), status_of(v.uid));
      patch.operations[0]->patch_type = wire::PatchType::Strategic;
      add(std::move(patch), &request);
    }
    kit::WriteOptions options;
    options.uid = v.uid;
    options.return_object = false;
    add(kit::delete_request(key, v.grace_seconds, options), &request);
  }
  return request;
}

std::string_view nominated_in(const Object& pod) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  const auto* node = status ? status->nominated_node_name() : nullptr;
  return node ? node->string_view() : std::string_view();
}

}  // namespace

Evictor::Evictor(bus::Ports ports, kit::Client& client, Done done)
    : ports_(ports), client_(client), done_(std::move(done)) {}
Evictor::~Evictor() = default;

void Evictor::preempt(Decision decision, const kit::Fence& fence) {
  wire::RequestT request = request_for(decision, ports_.clock.wall_seconds());
  kit::WriteOptions options;
  options.cause = cause_of(decision);
  options.fence = fence;
  kit::stamp(options, &request);
  ++requests_;
  client_.call(
      std::move(request),
      lifetime_.bind([this, d = std::move(decision)](Result<kit::Answer> a) { on_answer(d, a); }));
}

void Evictor::on_answer(const Decision& d, const Result<kit::Answer>& answer) {
  Status status = answer ? Status() : Status(answer.error());
  size_t outcomes = answer && answer->reply().outcomes() ? answer->reply().outcomes()->size() : 0;
  for (size_t i = 0; i < outcomes && status; ++i) status = kit::status_of(answer->outcome(i));
  if (status) return finish(d, true, Revision(outcomes ? answer->outcome(0).revision() : 0));
  ports_.log.debug("preemption for " + d.key + ": " + status.error().message);
  if (outcome_unknown(status.error().code)) return look_up_later(d);
  finish(d, false, {});
}

// The request's deadline has passed, so the store won't execute it any more.
void Evictor::look_up(const Decision& decision) {
  client_.get(decision.pod.key(),
              lifetime_.bind([this, decision](Result<Object> pod) { on_found(decision, pod); }));
}

void Evictor::on_found(const Decision& d, const Result<Object>& pod) {
  if (!pod && outcome_unknown(pod.error().code)) return look_up_later(d);
  bool done = pod && pod->uid() == d.pod.uid() && nominated_in(*pod) == d.nominated;
  finish(d, done, done ? pod->revision() : Revision());
}

void Evictor::look_up_later(const Decision& decision) {
  unknown_.push_back(decision);
  if (!look_up_timer_)
    look_up_timer_ = ports_.clock.after(kEvictionRetry, [this] { on_look_up_timeout(); });
}

void Evictor::on_look_up_timeout() {
  look_up_timer_.reset();
  auto all = std::exchange(unknown_, {});
  for (const Decision& d : all) look_up(d);
}

void Evictor::finish(const Decision& d, bool done, Revision written) {
  --requests_;
  done_(d, done, written);
}

}  // namespace kubus::scheduler
