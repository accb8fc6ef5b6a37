#include "services/gateway/webhooks/caller.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "bus/webhook_subjects.h"
#include "schemas/bus/admission_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr size_t kResultEnvelopeBytes = 4096;

// The body of another status isn't shown: it may repeat the request, with a Secret.
Result<std::string> review_in(Result<reach::Answer> answer) {
  if (!answer && answer.error().code == Code::kTimeout)
    return Error(Code::kTimeout, "context deadline exceeded: " + answer.error().message);
  if (!answer) return answer.error();
  if (answer->status >= 200 && answer->status < 300) return std::move(answer->body);
  return Error(Code::kUnavailable,
               fmt::format("the server answered with HTTP status {}", answer->status));
}

}  // namespace

Result<reach::Location> locate_webhook(const json::value& config) {
  const json::object& service = object_in(config, "service");
  if (service.empty()) return reach::locate_url(string_in(config, "url"));
  return reach::locate_service(string_in(service, "namespace"), string_in(service, "name"),
                               static_cast<int>(number_in(service, "port", 443)),
                               text_in(service, "path"));
}

WebhookCaller::WebhookCaller(bus::Ports ports, const bus::Subjects& subjects, reach::Https& https,
                             Convert convert)
    : ports_(ports),
      subjects_(subjects),
      https_(https),
      convert_(std::move(convert)),
      name_(ports.random.suffix(12)) {
  auto listen = [this](std::string_view caller) {
    return ports_.bus.subscribe(bus::Pattern::given(bus::webhook_caller(subjects_, caller).str()),
                                [this](const bus::Message& m) { on_message(m); });
  };
  requests_ = listen(name_);
  searches_ = listen("");
}

void WebhookCaller::on_message(const bus::Message& message) {
  if (!subjects_.reply_belongs_to(message.reply, "store")) return;
  if (message.payload.empty()) return answer(message.reply, "", std::string());
  Payload payload = Payload::copy_of(message.payload.view());
  flatbuffers::Verifier verifier(payload.data(), payload.size());
  if (payload.size() < 8 || !verifier.VerifyBuffer<wire::WebhookCall>(nullptr)) return;
  const auto& call = *flatbuffers::GetRoot<wire::WebhookCall>(payload.data());
  if (!text_of(call.convert_to()).empty()) return convert(message.reply, call);
  // The store repeats its calls when it changes to another gateway, and back.
  if (!calls_.contains(string_of(call.id()))) post(message.reply, call);
}

void WebhookCaller::post(const std::string& reply, const wire::WebhookCall& call) {
  std::string id = string_of(call.id());
  auto config = codec::parse_json(text_of(call.client_config()), nullptr);
  auto location = config ? locate_webhook(*config) : config.error();
  if (!location) return answer(reply, id, location.error());
  Buffer authorities = codec::from_base64(text_in(*config, "caBundle")).value_or(Buffer());
  reach::Request request{
      .message = {"POST",
                  fmt::format("{}?timeout={}s", location->target, call.timeout_seconds()),
                  {{"Content-Type", "application/json"},
                   {"Accept", "application/json"},
                   {"User-Agent", "kubus-admission"}},
                  string_of(call.body())},
      .timeout = std::chrono::seconds(call.timeout_seconds()),
      .max_answer_bytes = ports_.bus.max_payload() - kResultEnvelopeBytes,
      .repeats = true};
  calls_[id] = https_.send({location->to, std::string(as_text(authorities))}, std::move(request),
                           [this, reply, id](Result<reach::Answer> got) {
                             answer(reply, id, review_in(std::move(got)));
                             calls_.erase(calls_.find(id));
                           });
}

void WebhookCaller::convert(const std::string& reply, const wire::WebhookCall& call) {
  std::string id = string_of(call.id());
  std::string_view version = text_of(call.convert_to());
  auto objects = codec::parse_json(text_of(call.body()), nullptr);
  json::array* list = objects ? objects->if_array() : nullptr;
  const schema::KindInfo* to =
      list == nullptr || list->empty()
          ? nullptr
          : ports_.kinds.by_api_version(version, text_in(list->front(), "kind"));
  if (to == nullptr || !to->custom) {
    std::string why = fmt::format("{} have no version {}", text_of(call.resource()), version);
    return answer(reply, id, Error(Code::kUnavailable, why));
  }
  convert_(std::move(*list), *to, [this, reply, id](const Result<json::array>& converted) {
    if (!converted) return answer(reply, id, converted.error());
    answer(reply, id, json::serialize(*converted));
  });
}

void WebhookCaller::answer(const std::string& reply, const std::string& id,
                           const Result<std::string>& result) {
  flatbuffers::FlatBufferBuilder b(kResultEnvelopeBytes + (result ? result->size() : 0));
  b.Finish(wire::CreateWebhookResultDirect(b, 1, id.c_str(), name_.c_str(),
                                           result ? nullptr : result.error().message.c_str(),
                                           result ? result->c_str() : nullptr));
  ports_.bus.publish(bus::Subject::received(reply), {b.GetBufferPointer(), b.GetSize()});
}

}  // namespace kubus::gateway
