// The JSON and the messages of test_requests.h.
#include <algorithm>
#include <array>

#include "bus/kit/reports.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::test_requests {
namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> kResults{"Unknown", "Failed", "Answered"};  // by Kind
constexpr std::array<std::string_view, 3> kCertificates{"", "Valid", "Wrong"};

int int_in(const json::value& from, std::string_view key) {
  return static_cast<int>(std::clamp<int64_t>(number_in(from, key), 0, UINT16_MAX));
}

json::object target_json(const Target& t) {
  return {{"resource", t.resource}, {"name", t.name}, {"host", t.host},
          {"path", t.path},         {"text", t.text}, {"port", t.port}};
}

Target target_from(const json::value& v) {
  return {string_in(v, "resource"), string_in(v, "name"), string_in(v, "host"),
          string_in(v, "path"),     string_in(v, "text"), int_in(v, "port")};
}

json::array paths_json(const std::vector<Path>& paths) {
  json::array out;
  for (const Path& p : paths) out.push_back({{"host", p.host}, {"path", p.path}, {"text", p.text}});
  return out;
}

std::vector<Path> paths_in(const json::value& value) {
  std::vector<Path> out;
  for (const json::value& v : array_in(value, "paths"))
    out.push_back({string_in(v, "host"), string_in(v, "path"), string_in(v, "text")});
  return out;
}

}  // namespace

json::object to_json(const Plan& plan) {
  json::array baselines;
  for (const Baseline& b : plan.baselines) {
    baselines.push_back({{"target", target_json(b.target)},
                         {"sent", b.sent},
                         {"answered", b.answered},
                         {"succeeded", b.succeeded}});
    if (b.certified > 0) baselines.back().as_object()["certified"] = b.certified;
  }
  return {{"paths", paths_json(plan.paths)}, {"baselines", std::move(baselines)}};
}

json::object to_json(const Order& order) {
  json::array targets;
  for (const Target& target : order.targets) targets.push_back(target_json(target));
  return {
      {"namespace", order.ns}, {"targets", std::move(targets)}, {"paths", paths_json(order.paths)}};
}

json::object to_json(const std::vector<Reply>& replies) {
  json::array all;
  for (const Reply& r : replies) {
    all.push_back({{"result", kResults.at(static_cast<size_t>(r.kind))},
                   {"status", r.status},
                   {"hasText", r.has_text},
                   {"pod", r.pod}});
    if (r.certificate != Reply::Certificate::kNone)
      all.back().as_object()["certificate"] = kCertificates.at(static_cast<size_t>(r.certificate));
  }
  return {{"replies", std::move(all)}};
}

Plan plan_from(const json::value& value) {
  Plan out{paths_in(value), {}};
  for (const json::value& v : array_in(value, "baselines")) {
    out.baselines.push_back({target_from(value_in(v, "target")), int_in(v, "sent"),
                             int_in(v, "answered"), int_in(v, "succeeded"),
                             int_in(v, "certified")});
  }
  return out;
}

Order order_from(const json::value& value) {
  Order out{string_in(value, "namespace"), {}, paths_in(value)};
  for (const json::value& v : array_in(value, "targets")) out.targets.push_back(target_from(v));
  return out;
}

std::vector<Reply> replies_from(const json::value& value) {
  std::vector<Reply> out;
  for (const json::value& v : array_in(value, "replies")) {
    Reply reply{.status = static_cast<uint16_t>(int_in(v, "status")),
                .has_text = flag_in(v, "hasText"),
                .pod = string_in(v, "pod")};
    const auto* result = std::ranges::find(kResults, text_in(v, "result"));
    if (result != kResults.end()) reply.kind = static_cast<Reply::Kind>(result - kResults.begin());
    const auto* certificate = std::ranges::find(kCertificates, text_in(v, "certificate"));
    if (certificate != kCertificates.end())
      reply.certificate = static_cast<Reply::Certificate>(certificate - kCertificates.begin());
    out.push_back(std::move(reply));
  }
  return out;
}

std::optional<Plan> plan_of(const Object& guard) {
  json::value spec = codec::part_to_value(guard.kind(), guard.bytes(), "spec");
  const json::value* plan = JsonFields(spec).find("testRequests");
  if (plan == nullptr) return std::nullopt;
  return plan_from(*plan);
}

Buffer encode(const Order& order) {
  return kit::encode_report(kit::Report::kTestOrder, to_json(order));
}

Buffer encode(const std::vector<Reply>& replies) {
  return kit::encode_report(kit::Report::kTestAnswer, to_json(replies));
}

std::optional<Order> decode_order(ByteView message) {
  auto value = kit::decode_report(kit::Report::kTestOrder, message);
  if (!value) return std::nullopt;
  Order order = order_from(*value);
  if (!check(order)) return std::nullopt;
  return order;
}

std::optional<std::vector<Reply>> decode_replies(ByteView message) {
  auto value = kit::decode_report(kit::Report::kTestAnswer, message);
  if (!value) return std::nullopt;
  return replies_from(*value);
}

}  // namespace kubus::test_requests
