#include "services/bridge/sinks/formats.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/cloudevents/cloudevents.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;

std::string time_text(int64_t time_ns) {
  return codec::format_micro_time(time_ns / 1'000);
}

// ---- Alertmanager ----

json::object alert_of(const Message& m, const json::object& more_labels, int64_t now_ns) {
  const char* alert_name = is_of_problem(m)                 ? "KubusProblem"
                           : m.type == Message::Type::kTest ? "KubusTest"
                           : m.type == Message::Type::kLost ? "KubusGap"
                                                            : "KubusChange";
  json::object values = json_of(m), annotations{{"summary", m.sentence.plain()}};
  json::object labels{{"alertname", alert_name},
                      {"severity", m.warning || is_of_problem(m) ? "warning" : "info"}};
  for (const char* name : {"cluster", "namespace", "kind", "name"}) {
    if (values.contains(name)) labels[name] = values[name];
  }
  if (!is_of_problem(m)) labels["revision"] = m.id;
  for (const auto& label : m.opening) labels[label.key()] = label.value();
  for (const auto& label : more_labels) labels[label.key()] = label.value();
  // These can change while a Problem is open.
  if (!m.cause.empty()) annotations["cause"] = text_in(m.cause, "text");
  for (const char* name : {"reason", "impact", "command", "wayBack", "ending"}) {
    if (values.contains(name)) annotations[name] = values[name];
  }
  if (!is_of_problem(m) && !m.who.empty()) annotations["who"] = m.who;
  if (!is_of_problem(m) && !m.changes.empty())
    annotations["description"] = inquiry::describe(m.changes);
  int64_t end =
      m.type == Message::Type::kResolved
          ? m.time_ns
          : std::max(now_ns, m.time_ns) + std::chrono::nanoseconds(kAlertLifetime).count();
  json::object alert{{"labels", std::move(labels)},
                     {"annotations", std::move(annotations)},
                     {"startsAt", time_text(is_of_problem(m) ? m.start_ns : m.time_ns)},
                     {"endsAt", time_text(end)}};
  if (!m.link.empty()) alert["generatorURL"] = m.link;
  return alert;
}

// ---- OTLP: the numbers are those of opentelemetry/proto/{logs,common,resource}/v1 ----

class Proto {
 public:
  Proto& number(int field, uint64_t value) { return varint(field << 3).varint(value); }
  Proto& fixed64(int field, uint64_t value) {
    varint(field << 3 | 1);
    for (int i = 0; i < 8; ++i) bytes_ += static_cast<char>(value >> (8 * i));
    return *this;
  }
  Proto& text(int field, std::string_view value) {
    varint(field << 3 | 2).varint(value.size()).bytes_ += value;
    return *this;
  }
  Proto& part(int field, const Proto& message) { return text(field, message.bytes_); }
  const std::string& bytes() const { return bytes_; }

 private:
  Proto& varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes_ += static_cast<char>(value | 0x80);
    bytes_ += static_cast<char>(value);
    return *this;
  }
  std::string bytes_;
};

Proto any_value(const json::value& value);

Proto key_value(std::string_view key, const json::value& value) {
  return Proto().text(1, key).part(2, any_value(value));
}

Proto any_value(const json::value& value) {
  Proto items;
  if (value.is_string()) return Proto().text(1, value.get_string());
  if (value.is_bool()) return Proto().number(2, value.get_bool() ? 1 : 0);
  if (value.is_int64()) return Proto().number(3, static_cast<uint64_t>(value.get_int64()));
  if (value.is_uint64()) return Proto().number(3, value.get_uint64());
  if (value.is_array()) {
    for (const json::value& item : value.get_array()) items.part(1, any_value(item));
    return Proto().part(5, items);
  }
  if (!value.is_object()) return Proto().text(1, json::serialize(value));
  for (const auto& member : value.get_object())
    items.part(1, key_value(member.key(), member.value()));
  return Proto().part(6, items);
}

Proto log_record(const Message& m, int64_t now_ns) {
  constexpr uint64_t kInfo = 9, kWarn = 13, kError = 17;
  Proto record;
  record.fixed64(1, static_cast<uint64_t>(m.time_ns))
      .number(2, m.critical  ? kError
                 : m.warning ? kWarn
                             : kInfo)
      .text(3, m.critical  ? "ERROR"
               : m.warning ? "WARN"
                           : "INFO")
      .part(5, Proto().text(1, m.sentence.plain()));
  json::object values = json_of(m);
  for (const char* elsewhere : {"text", "time", "severity", "cluster"}) values.erase(elsewhere);
  for (const auto& member : values) {
    std::string_view name = member.key();
    record.part(
        6, key_value(name == "namespace" ? "k8s.namespace.name" : fmt::format("kubus.{}", name),
                     member.value()));
  }
  return record.fixed64(11, static_cast<uint64_t>(now_ns));
}

}  // namespace

std::string cloudevent_of(const Message& message, std::string_view source, size_t max_bytes) {
  json::object values = json_of(message);
  if (!message.event) {
    std::string type = fmt::format("io.kubus.subscription.{}", name_of(message.type));
    return json::serialize(json::object{{"specversion", "1.0"},
                                        {"id", message.id},
                                        {"source", source},
                                        {"type", type},
                                        {"time", time_text(message.time_ns)},
                                        {"datacontenttype", "application/json"},
                                        {"data", json::object{{"message", std::move(values)}}}});
  }
  auto encoded = [&](cloudevents::Content content) {
    std::string text = cloudevents::encode(*message.event, source, content);
    text.resize(text.size() - 2);  // the ends of `data` and of the event
    return text.append(",\"message\":").append(json::serialize(values)).append("}}");
  };
  std::string whole = encoded(cloudevents::Content::kWhole);
  return whole.size() <= max_bytes ? whole : encoded(cloudevents::Content::kEnvelope);
}

std::string alerts_body(Messages messages, const json::object& labels, int64_t now_ns) {
  json::array alerts;
  for (const Message& m : messages) alerts.push_back(alert_of(m, labels, now_ns));
  return json::serialize(alerts);
}

std::string otlp_body(Messages messages, int64_t now_ns) {
  Proto resource, scope_logs;
  resource.part(1, key_value("service.name", "kubus"))
      .part(1, key_value("k8s.cluster.name", json::string(messages.front().cluster)));
  scope_logs.part(1, Proto().text(1, "kubus.io/subscriptions"));
  for (const Message& m : messages) scope_logs.part(2, log_record(m, now_ns));
  return Proto().part(1, Proto().part(1, resource).part(2, scope_logs)).bytes();
}

std::string template_body(const Message& message, const targets::JsonTemplate& body) {
  json::object values = json_of(message);
  values["chat"] = message.sentence.chat();
  if (auto object = message.event ? message.event->object() : std::nullopt) {
    json::value whole = codec::to_value(object->kind(), object->bytes());
    json::object& metadata = make_object(whole.as_object(), "metadata");
    metadata.erase("managedFields");
    values["labels"] = object_in(metadata, "labels");
    values["object"] = std::move(whole);
  }
  return body.render(std::move(values));
}

std::string webhook_signature(std::string_view key, std::string_view id, int64_t unix_seconds,
                              std::string_view body) {
  std::string content = fmt::format("{}.{}.{}", id, unix_seconds, body);
  std::array<uint8_t, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_bytes(content).data(),
       content.size(), digest.data(), &size);
  return fmt::format("v1,{}", codec::base64({digest.data(), size}));
}

}  // namespace kubus::bridge
