#include "services/history/kept/call_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/diagnosis/backends.h"
#include "services/history/diagnosis/source_view.h"

namespace kubus::kept {
namespace {

constexpr int64_t kNsPerSecond = 1'000'000'000, kKeptStepSeconds = 60, kBaselineSeconds = 3600;
constexpr double kFailingShare = 0.05, kSlowShare = 0.1, kSlowFactor = 4;
constexpr uint64_t kMinBaseline = 20;

// The key has the caller's namespace and workload.
using CallSums = std::map<std::tuple<std::string, std::string, calls::Peer>, calls::Tally>;

Result<MeasuredCalls> calls_between(Gauges& gauges, const std::string& ns, int64_t since,
                                    int64_t until) {
  const auto step = static_cast<uint32_t>(until - since);
  return gauges.calls(ns, {.until_ns = until * kNsPerSecond, .step_seconds = step}, since);
}

CallSums sums_of(const MeasuredCalls& measured) {
  CallSums out;
  for (const calls::Figures& figures : measured.figures) {
    for (const auto& [place, tally] : figures.rows)
      out[{figures.ns, place.workload, place.peer}] += tally;
  }
  return out;
}

// A call that hangs has no answer yet, and is only overdue.
bool takes_long(const calls::Tally& tally) {
  return calls::sample_of(tally, calls::Failure::kSlow).share() >= kSlowShare ||
         tally.overdue > tally.answers;
}

// Long polls always take long, so calls are slow only if they used to be faster.
CallEdge::State judge_calls(const calls::Tally& tally, const calls::Tally& baseline) {
  if (requests::share_of(tally.failures(), tally.calls()) >= kFailingShare)
    return CallEdge::State::kFailing;
  if (baseline.answers < kMinBaseline || !takes_long(tally)) return CallEdge::State::kOk;
  if (tally.mean_ms() >= kSlowFactor * baseline.mean_ms() ||
      (tally.overdue > tally.answers && baseline.overdue == 0))
    return CallEdge::State::kSlow;
  return CallEdge::State::kOk;
}

// Returns the calls of the hour before `since`, but asks the nodes only if any call could be slow.
Result<CallSums> read_baseline(Gauges& gauges, const std::string& ns, const CallSums& sums,
                               int64_t since) {
  if (std::ranges::none_of(sums, takes_long, &CallSums::value_type::second)) return CallSums();
  const int64_t end = since - since % kKeptStepSeconds;
  auto measured = calls_between(gauges, ns, end - kBaselineSeconds, end);
  if (!measured) return measured.error();
  return sums_of(*measured);
}

// The result is empty unless the reader may list the Services of all namespaces.
std::map<std::string, Object> services_by_address(diagnosis::View& view) {
  const schema::KindInfo& kind = schema::builtin_kind("", "services");
  std::map<std::string, Object> out;
  for (const Object& service : view.list(kind, "").value_or(std::vector<Object>())) {
    const auto spec = codec::part_to_value(kind, service.bytes(), "spec");
    for (const auto& address : array_in(spec, "clusterIPs"))
      out.emplace(std::string(address.as_string()), service);
  }
  return out;
}

// Replaces the addresses of Services by their names, and adds the workloads behind all Services.
void name_destinations(diagnosis::View& view, std::vector<CallEdge>* edges) {
  std::optional<std::map<std::string, Object>> by_address;
  for (CallEdge& edge : *edges) {
    if (edge.peer.type == calls::PeerType::kService) edge.peer_ns = edge.ns;
    if (edge.peer.type != calls::PeerType::kAddress) continue;
    if (!by_address) by_address = services_by_address(view);
    const auto found = by_address->find(edge.peer.name);
    if (found == by_address->end()) continue;
    edge.peer = {calls::PeerType::kService, std::string(found->second.name()), edge.peer.port};
    edge.peer_ns = found->second.ns();
  }
  for (CallEdge& edge : *edges) {
    if (edge.peer_ns.empty()) continue;
    auto service = view.find({&schema::builtin_kind("", "services"), edge.peer_ns, edge.peer.name});
    if (!service || !*service) continue;
    for (const Object& workload : diagnosis::workloads_behind(view, *service))
      edge.workloads.push_back(fmt::format("{}/{}", workload.kind().singular, workload.name()));
  }
}

bool involves(const CallEdge& edge, const std::string& subject) {
  auto matches = [&](const std::string& name) {
    return name == subject || name.ends_with("/" + subject);
  };
  if (subject.empty() || matches(edge.caller)) return true;
  return !edge.peer_ns.empty() &&
         (matches("service/" + edge.peer.name) || std::ranges::any_of(edge.workloads, matches));
}

calls::Failure main_failure(const calls::Tally& tally) {
  return std::ranges::max(calls::kHardFailures, {},
                          [&](calls::Failure kind) { return calls::sample_of(tally, kind).bad; });
}

boost::json::object edge_json(const CallEdge& edge) {
  constexpr std::array kTypes{"address", "service", "dns", "others"};
  const calls::Tally& tally = edge.tally;
  boost::json::object counts;
  for (const calls::Counter& counter : calls::kCounters)
    counts[counter.name] = tally.*counter.member;
  boost::json::object destination{
      {"type", kTypes.at(static_cast<size_t>(edge.peer.type))},
      {"text", destination_text(edge)},
      {"namespace", edge.peer_ns},
      {"name", edge.peer.name},
      {"port", edge.peer.port},
      {"workloads", boost::json::array(edge.workloads.begin(), edge.workloads.end())}};
  boost::json::object out{{"namespace", edge.ns},
                          {"caller", edge.caller},
                          {"destination", std::move(destination)},
                          {"state", state_name(edge)},
                          {"calls", tally.calls()},
                          {"failures", tally.failures()},
                          {"counts", std::move(counts)}};
  if (tally.answers > 0) out["meanMicroseconds"] = tally.latency_sum_us / tally.answers;
  if (tally.failures() > 0) {
    out["mainFailure"] = main_failure_name(edge);
    out["failureText"] = calls::failure_text(edge.caller.substr(edge.caller.find('/') + 1),
                                             edge.peer, tally, main_failure(tally));
  }
  return out;
}

}  // namespace

Result<CallMap> read_call_map(inquiry::Source& source, Gauges& gauges,
                              const CallQuestion& question) {
  const int64_t end = std::min(question.until.time_ns, source.now_ns()) / kNsPerSecond;
  const int64_t age = source.now_ns() / kNsPerSecond - (end - question.seconds);
  const bool recent = age < requests::kRecentSeconds - kKeptStepSeconds;
  const int64_t step = recent ? requests::kIntervalSeconds : kKeptStepSeconds;
  CallMap out;
  out.until = end - end % step;
  out.since = out.until - std::max(step, question.seconds - question.seconds % step);
  auto measured = calls_between(gauges, question.ns, out.since, out.until);
  if (!measured) return measured.error();
  out.missing = measured->missing;

  const CallSums sums = sums_of(*measured);
  auto baseline = read_baseline(gauges, question.ns, sums, out.since);
  if (!baseline) return baseline.error();
  for (const auto& [key, tally] : sums) {
    const auto& [ns, caller, peer] = key;
    out.edges.push_back({ns, caller, peer, "", {}, tally, judge_calls(tally, (*baseline)[key])});
  }
  diagnosis::SourceView view(source, question.until.revision, {.now = end});
  name_destinations(view, &out.edges);
  if (!view.status())
    out.missing.push_back("some destinations aren't named: " + view.status().error().message);
  std::erase_if(out.edges, [&](const CallEdge& edge) { return !involves(edge, question.subject); });
  std::ranges::stable_sort(out.edges, {}, &CallEdge::state);
  return out;
}

const char* main_failure_name(const CallEdge& edge) {
  constexpr std::array kNames{"refused", "unanswered", "failed_handshakes", "denied",
                              "errors",  "dropped",    "abandoned"};
  static_assert(kNames.size() == calls::kHardFailures.size());
  if (edge.tally.failures() == 0) return "";
  return kNames.at(static_cast<size_t>(main_failure(edge.tally)));
}

const char* state_name(const CallEdge& edge) {
  return std::array{"failing", "slow", "ok"}.at(static_cast<size_t>(edge.state));
}

std::string destination_text(const CallEdge& edge) {
  if (edge.peer_ns.empty()) return edge.peer.text();
  if (edge.peer_ns == edge.ns) return fmt::format("{}:{}", edge.peer.name, edge.peer.port);
  return fmt::format("{}.{}:{}", edge.peer.name, edge.peer_ns, edge.peer.port);
}

boost::json::object to_json(const CallMap& map) {
  boost::json::array items;
  for (const CallEdge& edge : map.edges) items.push_back(edge_json(edge));
  return {{"since", codec::format_time(map.since)},
          {"until", codec::format_time(map.until)},
          {"items", std::move(items)}};
}

}  // namespace kubus::kept
