#include "services/controllers/autoscaler/adapters.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "bus/kit/reports.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::controllers::autoscaler {
namespace {

namespace json = boost::json;

// Longer than a gateway waits for the server, and shorter than the period of decisions.
constexpr bus::Duration kAdapterTime = std::chrono::seconds(12);
// For another gateway's success, after one has failed.
constexpr bus::Duration kOtherGatewayTime = std::chrono::milliseconds(500);

// Returns "" if no version is registered.
std::string adapter_path(const MetricScope& scope, std::string_view group,
                         std::initializer_list<const char*> versions) {
  for (const char* version : versions) {
    if (scope.is_aggregated(fmt::format("{}.{}", version, group)))
      return fmt::format("/apis/{}/{}/namespaces/{}", group, version, scope.ns);
  }
  return "";
}

// Returns "services/web"; an autoscaler can read only its own namespace's metrics.
Result<std::string> described_path(const json::object& described, const MetricScope& scope) {
  std::string_view version = text_in(described, "apiVersion"), name = text_in(described, "kind");
  size_t slash = version.find('/');
  std::string_view group = slash == std::string_view::npos ? "" : version.substr(0, slash);
  if (group.empty() && name == "Namespace") return std::string("metrics");
  for (const schema::KindInfo* kind : scope.kinds.kinds()) {
    if (kind->served() && kind->group == group && kind->kind == name)
      return fmt::format("{}/{}", kind->qualified_resource(), text_in(described, "name"));
  }
  return Error(Code::kNotFound, fmt::format(R"(no kind "{}" in group "{}")", name, group));
}

Result<json::array> items_in(const bus::Message& message) {
  auto answer = kit::decode_report(kit::Report::kMetricsAnswer, message.payload.view());
  if (!answer) return Error(Code::kUnavailable, "no gateway is running");
  if (!text_in(*answer, "error").empty())
    return Error(Code::kUnavailable, string_in(*answer, "error"));
  boost::system::error_code malformed;
  json::value body = json::parse(text_in(*answer, "body"), malformed);
  return array_in(body, "items");
}

}  // namespace

Result<json::object> query_for(const json::value& metric, const MetricScope& scope) {
  std::string_view type = text_in(metric, "type");
  if (type == "Resource" || type == "ContainerResource") {
    std::string path = adapter_path(scope, "metrics.k8s.io", {"v1beta1"});
    if (path.empty()) return json::object();
    return json::object{{"path", path + "/pods"}, {"labelSelector", scope.pods}};
  }
  bool external = type == "External", of_pods = type == "Pods";
  std::string path = external
                         ? adapter_path(scope, "external.metrics.k8s.io", {"v1beta1"})
                         : adapter_path(scope, "custom.metrics.k8s.io", {"v1beta2", "v1beta1"});
  if (path.empty()) return json::object();
  const json::object& source = object_in(metric, external  ? "external"
                                                 : of_pods ? "pods"
                                                           : "object");
  const json::object& identifier = object_in(source, "metric");
  auto selector = selectors::LabelSelector::from_value(object_in(identifier, "selector"));
  if (!selector) return selector.error();
  json::object out{{external ? "labelSelector" : "metricLabelSelector", selector->str()}};
  if (of_pods) {
    path += "/pods/*";
    out["labelSelector"] = scope.pods;
  } else if (!external) {
    auto described = described_path(object_in(source, "describedObject"), scope);
    if (!described) return described.error();
    path.append("/").append(*described);
  }
  out["path"] = fmt::format("{}/{}", path, text_in(identifier, "name"));
  return out;
}

void AdapterReader::read(const json::array& metrics, const MetricScope& scope,
                         std::function<void(Readings)> done) {
  auto at = running_.emplace(running_.end());
  for (size_t i = 0; i < metrics.size(); ++i) {
    auto query = query_for(metrics[i], scope);
    if (query && query->empty()) continue;
    at->readings.emplace(i,
                         query ? Error(Code::kTimeout, "no gateway has answered") : query.error());
    if (!query) continue;
    bus::Subject reply =
        client_.subjects().reply(client_.options().actor, "metrics-" + ports_.random.uuid());
    at->awaited[i] =
        ports_.bus.subscribe(bus::Pattern::given(reply.str()),
                             [this, at, i](const bus::Message& m) { on_answer(at, i, m); });
    ports_.bus.publish(client_.subjects().stats("aggregated", "metrics"),
                       kit::encode_report(kit::Report::kMetricsQuery, *query), &reply);
  }
  if (at->awaited.empty()) {
    Readings readings = std::move(at->readings);
    running_.erase(at);
    return done(std::move(readings));
  }
  at->done = std::move(done);
  finish_after(at, kAdapterTime);
}

// Every gateway answers. The first success counts.
void AdapterReader::on_answer(At reading, size_t metric, const bus::Message& message) {
  Result<json::array>& present = reading->readings.at(metric);
  if (present) return;
  present = items_in(message);
  bool failed = false;
  for (const auto& [i, items] : reading->readings) {
    if (!items && items.error().code == Code::kTimeout) return;
    failed = failed || !items;
  }
  finish_after(reading, failed ? kOtherGatewayTime : bus::Duration(0));
}

void AdapterReader::finish_after(At reading, bus::Duration delay) {
  reading->timer = ports_.clock.after(delay, [this, reading] {
    Reading over = std::move(*reading);
    running_.erase(reading);
    over.done(std::move(over.readings));
  });
}

}  // namespace kubus::controllers::autoscaler
