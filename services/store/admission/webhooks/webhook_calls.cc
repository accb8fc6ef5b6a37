#include "services/store/admission/webhooks/webhook_calls.h"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include "bus/webhook_subjects.h"
#include "schemas/bus/admission_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

// For each webhook, so that one that hangs takes nothing from the others.
constexpr size_t kMaxOpenCalls = 2048, kMaxOpenBytes = 64 << 20;
constexpr bus::Duration kSearchEvery = std::chrono::milliseconds(250);
constexpr int kSilentSearches = 4;
// The gateway reports its own timeout, with more detail.
constexpr bus::Duration kCallerMargin = std::chrono::seconds(1);
constexpr bus::Duration kLongWait = std::chrono::seconds(2), kRecent = std::chrono::minutes(30);
constexpr size_t kMaxTroubled = 100;

Buffer encode_call(const std::string& id, const WebhookCalls::Call& call) {
  flatbuffers::FlatBufferBuilder b(1024 + call.body.size() + call.client_config.size());
  b.Finish(wire::CreateWebhookCall(b, 1, b.CreateString(id), b.CreateString(call.client_config),
                                   static_cast<int>(call.timeout.count()),
                                   b.CreateString(call.body), b.CreateString(call.resource),
                                   b.CreateString(call.convert_to)));
  return Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize());
}

}  // namespace

void WebhookCalls::call(const Call& call, Done done) {
  std::string id = ports_.random.uuid();
  Buffer message = encode_call(id, call);
  if (message.size() > ports_.bus.max_payload())
    return done(Error(Code::kTooLarge, "the objects are too large for one message"));
  Load& load = loads_[call.webhook];
  if (load.calls >= kMaxOpenCalls || load.bytes >= kMaxOpenBytes) {
    return done(too_busy("too many requests wait for webhook " + in_quotes(call.webhook.name)));
  }
  ++load.calls;
  load.bytes += message.size();
  if (!results_) {
    reply_ = subjects_.reply(Actor("store"), "webhooks-" + ports_.random.suffix(12)).str();
    results_ = ports_.bus.subscribe(bus::Pattern::given(reply_),
                                    [this](const bus::Message& m) { on_result(m); });
  }
  bus::Instant now = ports_.clock.now();
  // After a pause, a search costs less than a call to a process that has ended.
  if (open_.empty() && now - heard_ > kSearchEvery * kSilentSearches) {
    caller_.clear();
    search_timer_.reset();
  }
  auto timer = ports_.clock.after(call.timeout + kCallerMargin, [this, id] {
    finish(id, Error(Code::kTimeout, "timeout: no gateway reported the result of the call"));
  });
  Open open{call.webhook, std::move(message), now, std::move(done), std::move(timer)};
  const Open& added = open_.emplace(id, std::move(open)).first->second;
  if (!caller_.empty()) send(added);
  if (search_timer_) return;
  if (caller_.empty()) return search();
  search_timer_ = ports_.clock.after(kSearchEvery, [this] { search(); });
}

void WebhookCalls::search() {
  search_timer_.reset();
  if (open_.empty()) return;
  ++searches_;
  bus::Subject reply = bus::Subject::received(reply_);
  ports_.bus.publish(bus::webhook_caller(subjects_, ""), {}, &reply);
  search_timer_ = ports_.clock.after(kSearchEvery, [this] { search(); });
}

// If the bus doesn't accept the call, it times out like an unanswered one.
void WebhookCalls::send(const Open& call) {
  bus::Subject reply = bus::Subject::received(reply_);
  ports_.bus.publish(bus::webhook_caller(subjects_, caller_), call.message, &reply);
}

void WebhookCalls::on_result(const bus::Message& message) {
  Payload payload = Payload::copy_of(message.payload.view());
  flatbuffers::Verifier verifier(payload.data(), payload.size());
  if (payload.size() < 8 || !verifier.VerifyBuffer<wire::WebhookResult>(nullptr)) return;
  const auto* result = flatbuffers::GetRoot<wire::WebhookResult>(payload.data());
  std::string_view from = text_of(result->caller());
  if (from.empty()) return;
  bool replaces = from != caller_ && (caller_.empty() || searches_ > kSilentSearches);
  if (replaces) caller_ = from;
  if (from == caller_) {
    heard_ = ports_.clock.now();
    searches_ = 0;
  }
  if (result->error() != nullptr) {
    finish(string_of(result->id()), Error(Code::kUnavailable, result->error()->str()));
  } else {
    finish(string_of(result->id()), string_of(result->body()));
  }
  if (!replaces) return;
  for (const auto& [id, call] : open_) send(call);
}

void WebhookCalls::finish(const std::string& id, Result<std::string> result) {
  auto call = open_.extract(id);
  if (call.empty()) return;
  auto load = loads_.find(call.mapped().webhook);
  load->second.bytes -= call.mapped().message.size();
  if (--load->second.calls == 0) loads_.erase(load);
  call.mapped().done(std::move(result));
}

void WebhookCalls::note(const WebhookId& webhook, const std::string& failure, bool ignored) {
  if (failure.empty()) {
    failures_.erase(webhook);
    return;
  }
  Failures& known = failures_[webhook];
  if (known.count == 0) {
    ports_.log.warn("webhook " + in_quotes(webhook.name) + " fails" +
                    (ignored ? ", and requests go on without it: " : ": ") + failure);
  }
  known = {known.count + 1, failure, ports_.clock.now(), ignored};
}

void WebhookCalls::keep_only(const std::set<WebhookId>& webhooks) {
  std::erase_if(failures_, [&](const auto& entry) { return !webhooks.contains(entry.first); });
}

boost::json::array WebhookCalls::troubled() const {
  bus::Instant now = ports_.clock.now();
  std::map<WebhookId, boost::json::object> found;
  for (const auto& [webhook, failures] : failures_) {
    if (now - failures.at > kRecent) continue;
    found[webhook] = {
        {"failures", failures.count}, {"error", failures.last}, {"ignored", failures.ignored}};
  }
  for (const auto& [id, call] : open_) {
    if (now - call.began >= kLongWait)
      found[call.webhook]["waiting"] = loads_.at(call.webhook).calls;
  }
  boost::json::array out;
  for (auto& [webhook, report] : found) {
    if (out.size() == kMaxTroubled) break;
    report["resource"] = webhook.resource;
    report["configuration"] = webhook.configuration;
    report["name"] = webhook.name;
    out.push_back(std::move(report));
  }
  return out;
}

}  // namespace kubus::store
