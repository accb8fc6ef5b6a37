#include "services/cloud/queues/plan.h"

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/quantity.h"
#include "schemas/queues/v1/queues_generated.h"
#include "services/common/kinds/queues/names.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

constexpr int64_t kNanosecondsPerSecond = 1'000'000'000;
constexpr const char* kPassword = "NATS_PASSWORD";

json::object section_of(const Object& object, const char* part) {
  json::value v = codec::part_to_value(object.kind(), object.bytes(), part);
  return v.is_object() ? std::move(v.get_object()) : json::object();
}

json::object data_of(const Object& secret) {
  return object_in(codec::to_value(secret.kind(), secret.bytes()), "data");
}

// It becomes part of the server's configuration, which would take some texts for hashes.
bool is_usable(std::string_view password) {
  return !password.empty() && std::ranges::all_of(password, [](unsigned char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

}  // namespace

json::object stream_settings(const Object& queue) {
  const auto* spec = queue.as<queues::v1::Queue>()->spec();
  std::string name(queue.name());
  json::array subjects;
  if (spec && spec->subjects()) {
    for (const auto* s : *spec->subjects()) subjects.emplace_back(text_of(s));
  }
  if (subjects.empty()) subjects = {name, name + ".>"};
  std::string retention(text_of(spec ? spec->retention() : nullptr));
  std::transform(retention.begin(), retention.end(), retention.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  auto size = Quantity::parse(text_of(spec ? spec->max_bytes() : nullptr));
  return {{"name", name},
          {"subjects", std::move(subjects)},
          {"retention", retention},
          {"discard", retention == "limits" ? "old" : "new"},
          {"max_bytes", size ? size->units() : -1},
          {"max_msgs", spec ? spec->max_messages().value_or(-1) : -1},
          {"max_age", (spec ? spec->max_age_seconds().value_or(0) : 0) * kNanosecondsPerSecond},
          {"storage", "file"},
          {"num_replicas", 1}};
}

std::string secret_name_of(const Object& queue) {
  return std::string(queue.name()) + "-queue";
}

std::string user_of(const Object& queue) {
  return std::string(queue.ns()) + "/" + std::string(queue.name());
}

std::string password_in(const Object& secret) {
  auto bytes = codec::from_base64(text_in(data_of(secret), kPassword));
  std::string password(bytes ? as_text(*bytes) : std::string_view());
  return is_usable(password) ? password : "";
}

json::object secret_for(const Object& queue, const std::string& url, const std::string& password) {
  std::string name(queue.name());
  json::object data;
  for (const auto& [key, value] : {std::pair<const char*, std::string>("NATS_URL", url),
                                   {"NATS_USER", user_of(queue)},
                                   {kPassword, password},
                                   {"NATS_STREAM", name}})
    data[key] = codec::base64(as_bytes(value));
  json::object owner{{"apiVersion", "kubus.io/v1"},
                     {"kind", "Queue"},
                     {"name", name},
                     {"uid", queue.uid()},
                     {"controller", true}};
  return {{"metadata",
           {{"name", secret_name_of(queue)},
            {"labels", {{queues::kSecretLabel, name}}},
            {"ownerReferences", json::array{std::move(owner)}}}},
          {"data", std::move(data)}};
}

std::string repair_of(const Object& secret, const json::object& wanted) {
  json::object now = data_of(secret), missing;
  for (const auto& [key, value] : wanted.at("data").as_object()) {
    const json::value* has = now.if_contains(key);
    if (!has || *has != value) missing[key] = value;
  }
  return missing.empty() ? "" : json::serialize(json::object{{"data", std::move(missing)}});
}

bool belongs_to(const Object& secret, const Object& queue) {
  json::object metadata = section_of(secret, "metadata");
  return std::ranges::any_of(array_in(metadata, "ownerReferences"), [&](const json::value& owner) {
    return owner.at("uid") == json::value(queue.uid());
  });
}

std::string status_patch(const Object& queue, const Readiness& readiness, int64_t now) {
  json::object status = section_of(queue, "status");
  const json::value* list = status.if_contains("conditions");
  json::object before;
  if (list && list->is_array() && !list->get_array().empty())
    before = list->get_array().front().as_object();
  const char* state = readiness.ready() ? "True" : "False";
  bool same = before.contains("status") && before.at("status") == state &&
              before.contains("lastTransitionTime");
  json::object condition{{"type", "Ready"},
                         {"status", state},
                         {"observedGeneration", queue.meta().generation().value_or(1)},
                         {"lastTransitionTime", same ? before.at("lastTransitionTime")
                                                     : json::value(codec::format_time(now))},
                         {"reason", readiness.reason},
                         {"message", readiness.message}};
  std::string secret = secret_name_of(queue);
  const json::value* named = status.if_contains("secretName");
  if (before == condition && named && *named == json::value(secret)) return "";
  return json::serialize(json::object{
      {"status", {{"secretName", secret}, {"conditions", json::array{std::move(condition)}}}}});
}

}  // namespace kubus::cloud
