#include "services/gateway/history/kept_routes.h"

#include <algorithm>
#include <cmath>

#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/kept/call_map.h"
#include "services/history/kept/gauges.h"

namespace kubus::gateway::history {
namespace {

Error without_nodes() {
  return {Code::kMethodNotAllowed, "this gateway reaches no nodes"};
}

// Nodes may keep more than the history does, so a time needs no revision.
Result<int64_t> time_parameter(const Question& q, const char* name, int64_t absent) {
  auto point = inquiry::parse_point(name, q.arguments.text(name), q.source.now_ns());
  if (!point) return point.error();
  if (point->revision == 0)
    return std::clamp<int64_t>(*point ? point->time_ns : absent, 1, q.source.now_ns());
  auto at = inquiry::resolve_point(q.source, q.arguments.point(name), {}, q.notes);
  if (!at) return at.error();
  return at->time_ns;
}

Answer answer_logs(const Question& q) {
  constexpr uint64_t kLines = 1000;
  if (!q.fetch) return without_nodes();
  const Arguments& a = q.arguments;
  auto at = time_parameter(q, "at", q.source.now_ns());
  if (!at) return at.error();
  wire::ConnectT options;
  options.container = a.text("container");
  options.previous = a.flag("previous");
  options.timestamps = a.flag("timestamps");
  options.tail_lines = static_cast<int64_t>(a.number("tailLines", kLines));
  auto texts =
      q.fetch({kept::log_ticket(q.source, a.text("namespace"), a.text("name"), options, *at)});
  if (!texts) return texts.error();
  if (!texts->front()) return texts->front().error();
  return boost::json::object{{"time", codec::format_micro_time(*at / 1'000)},
                             {"text", repaired_utf8(*texts->front())}};
}

struct KeptRange {
  int64_t since_ns = 0, until_ns = 0;

  boost::json::object with_points(int64_t step_seconds, boost::json::array points) const {
    return {{"since", codec::format_micro_time(since_ns / 1'000)},
            {"until", codec::format_micro_time(until_ns / 1'000)},
            {"stepSeconds", step_seconds},
            {"points", std::move(points)}};
  }
};

Result<KeptRange> kept_range_of(const Question& q) {
  constexpr int64_t kHourNs = 3'600'000'000'000;
  auto until = time_parameter(q, "until", q.source.now_ns());
  if (!until) return until.error();
  auto since = q.arguments.text("since") == "0" ? Result<int64_t>(1)
                                                : time_parameter(q, "since", *until - kHourNs);
  if (!since) return since.error();
  if (*since > *until) return bad_parameter("since", "is after \"until\"");
  return KeptRange{std::max(*since, *until - kept::kMaxHours * kHourNs), *until};
}

Answer answer_usage(const Question& q) {
  if (!q.fetch) return without_nodes();
  auto key = q.arguments.object();
  if (!key) return key.error();
  if (!kept::has_usage(*key->kind))
    return bad_parameter("kind", "must be pods, nodes or a built-in kind that creates Pods");
  auto range = kept_range_of(q);
  if (!range) return range.error();
  auto points =
      kept::read_series(q.source, q.fetch, *key, range->since_ns, range->until_ns, q.notes);
  if (!points) return points.error();
  return range->with_points(60, *std::move(points));
}

Answer answer_requests(const Question& q) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  if (!q.fetch) return without_nodes();
  auto key = q.arguments.object();
  if (!key) return key.error();
  if (!kept::has_requests(*key->kind))
    return bad_parameter(
        "kind",
        "must be ingresses, httproutes, grpcroutes, services, pods or a kind of the group "
        "apps that creates Pods");
  auto range = kept_range_of(q);
  if (!range) return range.error();
  int64_t since = range->since_ns / kSecondNs;
  int64_t step = q.source.now_ns() / kSecondNs - since <= requests::kRecentSeconds ? 10 : 60;
  since -= since % step;
  kept::Query query{.until_ns = range->until_ns,
                    .owner = kept::owner_name(key->kind->kind, key->name),
                    .step_seconds = static_cast<uint32_t>(step)};
  auto measured = kept::Gauges(q.source, q.fetch).requests(key->ns, query, since);
  if (!measured) return measured.error();
  q.notes->insert(q.notes->end(), measured->missing.begin(), measured->missing.end());
  for (const requests::Figures& one : measured->figures) step = std::max(step, one.seconds);
  std::map<int64_t, requests::Tally> sums;
  for (const requests::Figures& one : measured->figures)
    sums[one.start - (one.start - since) % step] += one.sum();
  boost::json::array points;
  for (const auto& [start, sum] : sums) {
    points.push_back(boost::json::object{{"time", codec::format_time(start)},
                                         {"requests", sum.total()},
                                         {"clientErrors", sum.client_errors()},
                                         {"serverErrors", sum.errors()},
                                         {"medianMs", std::lround(std::ceil(sum.quantile_ms(0.5)))},
                                         {"p95Ms", std::lround(std::ceil(sum.quantile_ms(0.95)))}});
  }
  return range->with_points(step, std::move(points));
}

Answer answer_calls(const Question& q) {
  if (!q.fetch) return without_nodes();
  auto until = inquiry::resolve_point(q.source, q.arguments.point("until"), {}, q.notes);
  if (!until) return until.error();
  kept::CallQuestion question{q.arguments.text("namespace"), q.arguments.text("workload"), *until};
  if (!q.arguments.text("since").empty()) {
    auto range = kept_range_of(q);
    if (!range) return range.error();
    question.seconds = std::lround(static_cast<double>(range->until_ns - range->since_ns) / 1e9);
  }
  kept::Gauges gauges(q.source, q.fetch);
  auto map = kept::read_call_map(q.source, gauges, question);
  if (!map) return map.error();
  q.notes->insert(q.notes->end(), map->missing.begin(), map->missing.end());
  return to_json(*map);
}

}  // namespace

// clang-format off
Route logs_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/logs", "Log",
          "The last lines of a container's log at a point, also of a deleted Pod", answer_logs,
          {{"namespace", kNamespace, "The Pod's namespace", true},
           {"name", kText, "The Pod's name", true, 253},
           {"container", kText, "Required if the Pod has several", false, 63},
           {"at", kPoint, "The point at which the log ends (default: now)"},
           {"previous", kFlag, "The run before the last one that had started by then"},
           {"tailLines", kNumber, "Lines in the answer (default: 1000)", false, 10000},
           {"timestamps", kFlag, "Start each line with its time"}}};
}

Route usage_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/usage", "Usage",
          "The CPU and memory of a Pod, a workload or a node, by the minute", answer_usage,
          {{"kind", kKind, "pods, nodes or a built-in kind that creates Pods", true},
           {"namespace", kNamespace, "Required except for a node"},
           {"name", kText, "The object's name", true, 253},
           {"since", kPoint, "The start of the range (default: an hour before its end)"},
           {"until", kPoint, "Its end (default: now)"}}};
}

Route requests_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/requests", "Requests",
          "The requests that the Ingress has counted for a route or its backend", answer_requests,
          {{"kind", kKind, "ingresses, httproutes, grpcroutes, services, pods or a workload of apps", true},
           {"namespace", kNamespace, "The object's namespace", true},
           {"name", kText, "The object's name", true, 253},
           {"since", kPoint, "The start of the range (default: an hour before its end)"},
           {"until", kPoint, "Its end (default: now)"}}};
}

Route calls_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/calls", "Calls",
          "The calls that workloads have made to each destination", answer_calls,
          {{"namespace", kNamespace, "The callers' namespace (default: all)"},
           {"workload", kText, "Only calls from or to it: web or deployment/web", false, 320},
           {"since", kPoint, "The start of the range (default: a minute before its end)"},
           {"until", kPoint, "Its end (default: now)"}}};
}
// clang-format on

}  // namespace kubus::gateway::history
