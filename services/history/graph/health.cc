// The health of each kind in a few words. Only the diagnosis decides what is a problem, except for
// routes and Gateways, whose controller reports it.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <map>

#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/graph/parts.h"
#include "services/history/outline/health.h"

namespace kubus::graph {
namespace {

namespace json = boost::json;
using enum Health;

std::string_view words_of(diagnosis::Reason reason) {
  static constexpr std::string_view kWords[] = {"Out of memory",
                                                "Crashing",
                                                "Image unavailable",
                                                "Configuration missing",
                                                "Volume missing",
                                                "Can't start",
                                                "Fits on no node",
                                                "Node lost",
                                                "Probe failing",
                                                "Init container waits",
                                                "Failed",
                                                "Stuck terminating",
                                                "Quota exceeded",
                                                "Pods refused",
                                                "Rollout stuck",
                                                "Job failed",
                                                "No backends",
                                                "Not ready",
                                                "Full",
                                                "Certificate expires",
                                                "Certificate expired",
                                                "Store full",
                                                "Drain blocked",
                                                "At its maximum",
                                                "Can't scale",
                                                "Not ready",
                                                "Backup failed",
                                                "Backup overdue",
                                                "Backup inconsistent",
                                                "Requests fail",
                                                "Pages missing",
                                                "Slow",
                                                "Not served",
                                                "Setting refused",
                                                "Certificate fails",
                                                "Not delivering",
                                                "Calls fail",
                                                "At risk",
                                                "Standby at risk",
                                                "Failover needed",
                                                "Failed over",
                                                "Reverted",
                                                "Failed",
                                                "Port conflict",
                                                "Cloned",
                                                "Host conflict"};
  static_assert(std::size(kWords) == static_cast<size_t>(diagnosis::Reason::kHostConflict) + 1);
  return kWords[static_cast<size_t>(reason)];
}

std::string counted(size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

const json::value* condition_with(const json::value& holder, std::string_view type,
                                  std::string_view status) {
  for (const json::value& condition : array_in(holder, "conditions")) {
    if (text_in(condition, "type") == type && text_in(condition, "status") == status)
      return &condition;
  }
  return nullptr;
}

// Of a workload or node without a finding, in the words of the overview.
HealthSummary reported_summary(const Object& object) {
  static constexpr Health kOfOutline[] = {kProblem, kProgressing, kHealthy, kStopped};
  outline::Condition condition = outline::condition_of(object);
  HealthSummary out{kOfOutline[static_cast<size_t>(condition.health())],
                    std::string(condition.state()), ""};
  if (object.kind().builtin_name() == "CronJob") {
    out.detail = string_in(object_in(explanation::json_of(object), "spec"), "schedule");
  } else if (object.kind().builtin_name() == "Job") {
    out.detail = fmt::format("{} of {} succeeded", condition.ready, condition.desired);
  } else if (condition.desired > 0) {
    bool plain =
        condition.phase == outline::Phase::kReady || condition.phase == outline::Phase::kStarting;
    (plain ? out.state : out.detail) =
        fmt::format("{} of {} ready", condition.ready, condition.desired);
  }
  return out;
}

HealthSummary service_summary(diagnosis::View& view, const Object& service,
                              const json::object& value) {
  std::vector<std::string> ports;
  for (const json::value& port : array_in(object_in(value, "spec"), "ports"))
    ports.push_back(std::to_string(number_in(port, "port")));
  std::string detail = ports.empty() ? "" : fmt::format("port {}", fmt::join(ports, ", "));
  auto slices = view.slices(service);
  if (!slices) return {kUnknown, "Endpoints not visible", detail};
  // Each address family has slices of its own.
  std::map<std::string, size_t> families;
  size_t ready = 0;
  for (const Object& object : *slices) {
    const auto* slice = object.as<discovery::v1::EndpointSlice>();
    for (const auto* endpoint : Elements(slice->endpoints())) {
      if (!endpoint->conditions() || endpoint->conditions()->ready().value_or(true))
        ready = std::max(ready, ++families[string_of(slice->address_type())]);
    }
  }
  if (ready == 0) return {kStopped, "No endpoints", detail};
  return {kHealthy, counted(ready, "endpoint"), detail};
}

HealthSummary route_summary(const json::object& value) {
  const json::value &spec = value_in(value, "spec"), &status = value_in(value, "status");
  json::array holders = array_in(status, "parents");
  holders.push_back(status);
  for (const json::value& holder : holders) {
    for (const char* type : {"Accepted", "Programmed", "ResolvedRefs"}) {
      if (const json::value* refused = condition_with(holder, type, "False"))
        return {kProblem, string_in(refused, "reason"), string_in(refused, "message")};
    }
  }
  if (const json::array& listeners = array_in(spec, "listeners"); !listeners.empty())
    return {kHealthy, counted(listeners.size(), "listener"), ""};
  std::vector<std::string> hosts;
  for (const json::value& host : array_in(spec, "hostnames")) hosts.emplace_back(host.as_string());
  for (const json::value& rule : array_in(spec, "rules")) {
    std::string host = string_in(rule, "host");
    if (!host.empty() && std::ranges::find(hosts, host) == hosts.end()) hosts.push_back(host);
  }
  return {kHealthy, hosts.empty() ? "Any host" : fmt::format("{}", fmt::join(hosts, ", ")), ""};
}

}  // namespace

std::string_view name_of(Health health) {
  static constexpr std::string_view kNames[] = {"missing", "problem", "progressing",
                                                "healthy", "stopped", "unknown"};
  return kNames[static_cast<size_t>(health)];
}

HealthSummary summary_of(const diagnosis::Finding& finding) {
  return {kProblem, std::string(words_of(finding.reason)), finding.text()};
}

HealthSummary pod_summary(const Object& pod, diagnosis::Moment& moment) {
  diagnosis::PodState state = diagnosis::state_of(pod, moment);
  if (state.reason) return {kProblem, std::string(words_of(*state.reason)), state.message};
  if (state.working) return {kHealthy, "Ready", ""};
  if (pod.terminating()) return {kProgressing, "Terminating", ""};
  if (!state.live) return {kStopped, "Finished", ""};
  return {kProgressing, pod.field("spec.nodeName").value_or("").empty() ? "Pending" : "Starting",
          ""};
}

HealthSummary summary_of(diagnosis::View& view, const Object& object) {
  if (auto finding = diagnosis::diagnose(view, object)) return summary_of(*finding);
  if (object.terminating()) return {kProgressing, "Terminating", ""};
  std::string_view kind = object.kind().builtin_name();
  if (kind == "Pod") return pod_summary(object, view.moment());
  if (kind == "Node" || diagnosis::is_workload(object.kind())) return reported_summary(object);
  json::object value = explanation::json_of(object);
  if (kind == "Service") return service_summary(view, object, value);
  if (requests::is_route(object.kind().builtin_resource()) || kind == "Gateway")
    return route_summary(value);
  if (kind == "PersistentVolumeClaim") {
    const json::object& status = object_in(value, "status");
    if (text_in(status, "phase") != "Bound") return {kProgressing, "Waits for a volume", ""};
    return {kHealthy, "Bound", string_in(object_in(status, "capacity"), "storage")};
  }
  if (diagnosis::is_custom(object.kind())) {
    bool ready = condition_with(value_in(value, "status"), "Ready", "True") != nullptr;
    return {kHealthy, ready ? "Ready" : "Exists", ""};
  }
  size_t keys = object_in(value, "data").size() + object_in(value, "binaryData").size();
  // An export has Secrets without their content.
  return {kHealthy, keys == 0 ? "Exists" : counted(keys, "key"), ""};
}

}  // namespace kubus::graph
