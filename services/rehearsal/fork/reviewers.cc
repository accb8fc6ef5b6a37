#include "services/rehearsal/fork/reviewers.h"

#include <boost/json/serialize.hpp>

#include "bus/webhook_subjects.h"
#include "schemas/bus/admission_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;

constexpr const char* kConfigurations[] = {"mutatingwebhookconfigurations",
                                           "validatingwebhookconfigurations"};
constexpr const char* kConversion = "conversion of ";

json::value approval_of(const json::value& review) {
  json::object response{{"uid", text_in(object_in(review, "request"), "uid")}, {"allowed", true}};
  return json::object{{"apiVersion", text_in(review, "apiVersion")},
                      {"kind", "AdmissionReview"},
                      {"response", std::move(response)}};
}

// Returns why the webhook can't be reached, if the objects show that; else "".
std::string why_unreachable(const Present& present, std::string_view client_config) {
  auto config = codec::parse_json(client_config, nullptr);
  if (!config || object_in(*config, "service").empty()) return "";
  const json::object& named = object_in(*config, "service");
  std::string ns = string_in(named, "namespace"), name = string_in(named, "name");
  auto value_of = [&](const char* resource) {
    Object found = present.find({&schema::builtin_kind("", resource), ns, name});
    return found ? codec::to_value(found.kind(), found.bytes()) : json::value();
  };
  json::value service = value_of("services"), endpoints = value_of("endpoints");
  if (service.is_null()) return "service \"" + name + "\" not found";
  bool serves = object_in(object_in(service, "spec"), "selector").empty() ||
                std::ranges::any_of(array_in(endpoints, "subsets"), [](const json::value& subset) {
                  return !array_in(subset, "addresses").empty();
                });
  return serves ? "" : "no endpoints available for service \"" + name + "\"";
}

// Converts as the strategy None does.
json::value renamed(json::value objects, std::string_view api_version) {
  for (json::value& object : objects.as_array()) object.as_object()["apiVersion"] = api_version;
  return objects;
}

}  // namespace

Reviewers::Reviewers(bus::Ports ports, const bus::Subjects& subjects, const Present& present)
    : bus_(ports.bus),
      present_(present),
      calls_(bus_.subscribe(bus::webhook_callers(subjects),
                            [this](const bus::Message& m) { on_webhook_call(m); })),
      admissions_(bus_.subscribe(bus::Pattern::given(subjects.prefix() + "admission.*"),
                                 [this](const bus::Message& m) { on_admission(m); })) {
  for (const char* resource : kConfigurations) {
    const auto& kind = schema::builtin_kind("admissionregistration.k8s.io", resource);
    for (const Object& configuration : present.snapshot().objects(kind)) on_object(configuration);
  }
}

void Reviewers::on_object(const Object& object) {
  if (std::ranges::count(kConfigurations, object.kind().builtin_resource()) == 0) return;
  json::value configuration = codec::to_value(object.kind(), object.bytes());
  for (const json::value& webhook : array_in(configuration, "webhooks"))
    names_[json::serialize(object_in(webhook, "clientConfig"))].insert(string_in(webhook, "name"));
}

void Reviewers::forget_reviews() {
  skipped.subscribers.clear();
  std::erase_if(skipped.webhooks, [](const auto& name) { return !name.starts_with(kConversion); });
}

// Only the fork's store publishes on this bus, so its messages need no verification.
void Reviewers::on_webhook_call(const bus::Message& message) {
  wire::WebhookResultT result;
  result.caller = "rehearsal";
  if (!message.payload.empty()) {
    const auto* call = flatbuffers::GetRoot<wire::WebhookCall>(message.payload.data());
    auto body = codec::parse_json(text_of(call->body()), nullptr);
    std::string_view version = text_of(call->convert_to());
    result.id = string_of(call->id());
    if (!body) {
      result.error = body.error().message;
    } else if (version.empty()) {
      const std::set<std::string>& names = names_[string_of(call->client_config())];
      skipped.webhooks.insert(names.begin(), names.end());
      result.error = why_unreachable(present_, text_of(call->client_config()));
      result.body = json::serialize(approval_of(*body));
    } else {
      skipped.webhooks.insert(kConversion + string_of(call->resource()) + "." +
                              std::string(version.substr(0, version.find('/'))));
      result.body = json::serialize(renamed(*std::move(body), version));
    }
  }
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateWebhookResult(b, &result));
  bus_.publish(bus::Subject::received(message.reply), {b.GetBufferPointer(), b.GetSize()});
}

void Reviewers::on_admission(const bus::Message& message) {
  const auto* request = flatbuffers::GetRoot<wire::AdmissionRequest>(message.payload.data());
  skipped.subscribers.insert(string_of(request->subscriber()));
  wire::AdmissionResponseT response;
  response.id = string_of(request->id());
  response.allowed = true;
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateAdmissionResponse(b, &response));
  bus_.publish(bus::Subject::received(message.reply), {b.GetBufferPointer(), b.GetSize()});
}

}  // namespace kubus::rehearsal
