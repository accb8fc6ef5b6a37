#include "services/gateway/guests/kubelet_api.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/net/reach/client.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// About the time over which the kubelet averages the CPU's usage. Its summary doesn't have it.
constexpr int64_t kSummaryWindowMs = 10'000;

std::string kubelet_log_query(const wire::ConnectT& c) {
  constexpr int64_t kNsPerMicrosecond = 1000;
  std::string out =
      fmt::format("follow={}&previous={}&timestamps={}", c.follow, c.previous, c.timestamps);
  if (c.tail_lines) out += fmt::format("&tailLines={}", *c.tail_lines);
  if (c.limit_bytes) out += fmt::format("&limitBytes={}", *c.limit_bytes);
  if (c.since > 0) out += "&sinceTime=" + codec::format_micro_time(c.since / kNsPerMicrosecond);
  return out;
}

std::string kubelet_process_query(const wire::ConnectT& c) {
  std::string out = fmt::format("input={:d}&output={:d}&error={:d}&tty={:d}", c.in, c.out,
                                c.err && !c.tty, c.tty);
  for (const std::string& word : c.command) out += "&command=" + reach::percent_encoded(word);
  return out;
}

// The limit keeps the readers' sums from overflowing.
json::object summary_figures(const json::value& stats) {
  constexpr int64_t kMaxFigure = int64_t{1} << 44, kNanoPerMilli = 1'000'000;
  const int64_t bytes = number_in(value_in(stats, "memory"), "workingSetBytes");
  const int64_t nano = number_in(value_in(stats, "cpu"), "usageNanoCores", -1);
  json::object out{{"memoryBytes", std::clamp<int64_t>(bytes, 0, kMaxFigure)}};
  if (nano >= 0) out["cpuMilli"] = std::min(nano, kMaxFigure) / kNanoPerMilli;
  return out;
}

json::array summary_containers(const Object& pod, const json::array& reported) {
  using core::v1::PodSpec;
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  json::array out;
  for (const auto* list : {get(spec, &PodSpec::init_containers), get(spec, &PodSpec::containers)}) {
    for (const auto* container : Elements(list)) {
      const std::string_view name = text_of(container->name());
      const auto* stats = std::ranges::find(
          reported, name, [](const json::value& v) { return text_in(v, "name"); });
      if (stats == reported.end()) continue;
      out.emplace_back(summary_figures(*stats)).get_object()["name"] = name;
    }
  }
  return out;
}

}  // namespace

Result<streaming::Request> kubelet_request(const wire::StreamCommandT& command) {
  const wire::ConnectT& c = *command.connect;
  const std::string& operation = command.operation;
  const std::string pod = command.namespace_ + "/" + command.name;
  streaming::Request out{.in = c.in, .out = c.out, .err = c.err, .tty = c.tty, .port = c.port};
  // A log with a command is a question about the container's volumes.
  if (operation == "log" && c.command.empty()) {
    out.target =
        fmt::format("/containerLogs/{}/{}?{}", pod, command.container, kubelet_log_query(c));
  } else if (operation == "exec" || operation == "attach") {
    out.kind = streaming::Kind::kProcess;
    out.target = fmt::format("/{}/{}/{}/{}?{}", operation, pod, command.uid, command.container,
                             kubelet_process_query(c));
  } else if (operation == "portforward" || operation == "proxy") {
    out.kind = streaming::Kind::kPort;
    out.target = fmt::format("/portForward/{}/{}", pod, command.uid);
  } else {
    return Error(Code::kMethodNotAllowed,
                 "the node is a guest, whose kubelet doesn't serve this request");
  }
  return out;
}

json::object usage_of_summary(const json::value& summary, const std::vector<Object>& pods,
                              int64_t at_ms) {
  std::map<std::string_view, const json::value*> by_uid;
  for (const json::value& stats : array_in(summary, "pods"))
    by_uid[text_in(value_in(stats, "podRef"), "uid")] = &stats;
  json::array own;
  for (const Object& pod : pods) {
    json::array containers = summary_containers(pod, array_in(by_uid[pod.uid()], "containers"));
    if (containers.empty()) continue;
    own.push_back(json::object{{"namespace", pod.ns()},
                               {"name", pod.name()},
                               {"windowMs", kSummaryWindowMs},
                               {"containers", std::move(containers)}});
  }
  json::object node = summary_figures(value_in(summary, "node"));
  node["windowMs"] = kSummaryWindowMs;
  return {{"atMs", at_ms}, {"node", std::move(node)}, {"pods", std::move(own)}};
}

}  // namespace kubus::gateway
