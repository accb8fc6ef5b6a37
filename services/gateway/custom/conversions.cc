#include "services/gateway/custom/conversions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/validation/validation.h"
#include "services/gateway/webhooks/caller.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr auto kConversionTimeout = std::chrono::seconds(30);

Error conversion_fault(std::string cause) {
  return {Code::kInternal, std::move(cause)};
}

json::object conversion_review(const schema::KindInfo& to, const std::string& uid,
                               json::array objects) {
  const std::vector<std::string>& accepted = to.custom->conversion->review_versions;
  auto known = std::ranges::find_if(accepted, [](auto& v) { return v == "v1" || v == "v1beta1"; });
  json::object review;
  review["kind"] = "ConversionReview";
  review["apiVersion"] =
      fmt::format("apiextensions.k8s.io/{}", known == accepted.end() ? "v1" : *known);
  json::object& request = make_object(review, "request");
  request["uid"] = uid;
  request["desiredAPIVersion"] = to.api_version();
  request["objects"] = std::move(objects);
  return review;
}

// Copies the labels or annotations of a converted object.
Status take_entries(const json::object& from, std::string_view field, json::object* metadata) {
  const json::value& entries = value_in(from, field);
  metadata->erase(field);
  if (entries.is_null()) return {};
  if (!entries.is_object()) return conversion_fault(fmt::format("metadata.{} is no map", field));
  for (const auto& entry : entries.get_object()) {
    std::string_view key = entry.key();
    const json::string* text = entry.value().if_string();
    std::string problem = text ? validation::check_qualified_name(key) : "must be a string";
    if (problem.empty() && field == "labels") problem = validation::check_label_value(*text);
    if (!problem.empty())
      return conversion_fault(fmt::format("metadata.{}[{}]: {}", field, key, problem));
  }
  (*metadata)[field] = entries;
  return {};
}

// Checks a converted object, and gives it the metadata that a webhook may not change.
Status restore_metadata(const json::value& original, std::string_view version,
                        json::value* converted) {
  auto differs = [](std::string_view field, std::string_view got, std::string_view wanted) {
    return conversion_fault(fmt::format(R"({} is "{}" instead of "{}")", field, got, wanted));
  };
  if (text_in(converted, "apiVersion") != version)
    return differs("apiVersion", text_in(converted, "apiVersion"), version);
  if (text_in(converted, "kind") != text_in(original, "kind"))
    return differs("kind", text_in(converted, "kind"), text_in(original, "kind"));
  json::object metadata = object_in(original, "metadata");
  const json::object& given = object_in(converted, "metadata");
  for (const char* field : {"name", "namespace", "uid"}) {
    if (text_in(given, field) != text_in(metadata, field))
      return differs(field, text_in(given, field), text_in(metadata, field));
  }
  for (const char* field : {"labels", "annotations"}) {
    if (Status s = take_entries(given, field, &metadata); !s) return s;
  }
  converted->as_object()["metadata"] = std::move(metadata);
  return {};
}

}  // namespace

Result<json::array> converted_in(const Result<reach::Answer>& answer, const json::object& review) {
  constexpr int kFirstSuccess = 200, kLastSuccess = 206;
  if (!answer) return answer.error();
  if (answer->status < kFirstSuccess || answer->status > kLastSuccess)
    return conversion_fault(fmt::format("the server answered with status {}", answer->status));
  auto body = codec::parse_json(answer->body, nullptr);
  if (!body) return body.error();
  const json::object& request = object_in(review, "request");
  const json::object& response = object_in(*body, "response");
  if (response.empty()) return conversion_fault("the answer has no response");
  // Webhooks for v1beta1 needn't repeat these.
  if (text_in(review, "apiVersion").ends_with("/v1")) {
    if (text_in(*body, "apiVersion") != text_in(review, "apiVersion") ||
        text_in(*body, "kind") != text_in(review, "kind"))
      return conversion_fault("the answer is no ConversionReview of apiextensions.k8s.io/v1");
    if (text_in(response, "uid") != text_in(request, "uid"))
      return conversion_fault("response.uid differs from request.uid");
  }
  if (const json::object& result = object_in(response, "result");
      text_in(result, "status") != "Success") {
    std::string message = string_in(result, "message");
    return conversion_fault(message.empty() ? "response.result.status is not Success" : message);
  }
  const json::array& originals = array_in(request, "objects");
  json::array converted = array_in(response, "convertedObjects");
  if (converted.size() != originals.size()) {
    return conversion_fault(
        fmt::format("it returned {} objects, expected {}", converted.size(), originals.size()));
  }
  for (size_t i = 0; i < converted.size(); ++i) {
    Status s = restore_metadata(originals[i], text_in(request, "desiredAPIVersion"), &converted[i]);
    if (!s) return conversion_fault(fmt::format("convertedObjects[{}]: {}", i, s.error().message));
  }
  return converted;
}

void Conversions::convert(json::array objects, const schema::KindInfo& to, Done done) {
  auto finish = [&to, from = string_in(objects.front(), "apiVersion"),
                 done = std::move(done)](Result<json::array> converted) {
    if (converted) return done(std::move(converted));
    done(conversion_fault(fmt::format("conversion webhook for {}, Kind={} failed: {}", from,
                                      to.kind, converted.error().message)));
  };
  if (https_ == nullptr) return finish(conversion_fault("this gateway calls no webhooks"));
  definitions_.schemas(
      to, [this, &to, objects = std::move(objects), finish](const auto& definition) mutable {
        if (!definition) return finish(definition.error());
        call((*definition)->conversion_webhook, std::move(objects), to, finish);
      });
}

void Conversions::call(const json::value& client_config, json::array objects,
                       const schema::KindInfo& to, const Done& finish) {
  if (!client_config.is_object())
    return finish(conversion_fault("the definition no longer has a webhook"));
  Result<reach::Location> location = locate_webhook(client_config);
  if (!location) return finish(location.error());
  auto review = std::make_shared<const json::object>(
      conversion_review(to, ports_.random.uuid(), std::move(objects)));
  reach::Request request{
      .message = {"POST",
                  location->target,
                  {{"Content-Type", "application/json"}, {"Accept", "application/json"}},
                  json::serialize(*review)},
      .timeout = kConversionTimeout,
      .repeats = true};
  Buffer authorities = codec::from_base64(text_in(client_config, "caBundle")).value_or(Buffer());
  auto call = calls_.emplace(calls_.end());
  *call = https_->send({.to = location->to, .ca_pem = std::string(as_text(authorities))},
                       std::move(request),
                       [this, call, review, finish](const Result<reach::Answer>& answer) {
                         std::unique_ptr<reach::Call> ended = std::move(*call);
                         calls_.erase(call);
                         finish(converted_in(answer, *review));
                       });
}

}  // namespace kubus::gateway
