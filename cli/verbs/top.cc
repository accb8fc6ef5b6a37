#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <set>

#include "agents/machine/interface/local_cluster.h"
#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "cli/requests/call_table.h"
#include "cli/requests/route_table.h"
#include "cli/streams/pod_streams.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/quantity.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/kept/reads.h"

namespace kubus::cli::verb_top {
namespace {

namespace json = boost::json;

constexpr std::chrono::seconds kTimeout{5};
constexpr double kMebi = 1024.0 * 1024.0;

void declare(Options* options) {
  add_namespace_options(options);
  options->text("selector,l", "SELECTOR", "Only objects with these labels");
  options->flag("containers", "Show each container of Pods");
  options->flag("pods", "Show each rule and Pod of Ingresses or HTTPRoutes");
  options->text("output,o", "FORMAT", "For calls: table or json", "table");
  options->text(
      "at", "POINT",
      "The last measurement up to this revision, time or age; nodes keep one for each minute");
}

struct Answers {
  usage::Stats stats;
  Status missing;  // with --at: names the nodes that have no answer, and why
};

Result<Answers> ask_nodes(Session& session, const std::set<std::string>& nodes, const Selection& s,
                          const ReadPoint& at) {
  bool of_pods = s.kind->namespaced;
  if (!at.revision) {
    auto stats = request_stats(session, "kubelet", {nodes.begin(), nodes.end()}, kTimeout,
                               of_pods ? "pods/" + s.ns : "nodes");
    if (!stats) return stats.error();
    return Answers{*std::move(stats)};
  }
  Answers out;
  auto missing = kept::read_usage(
      session, fetch_for(session), {nodes, of_pods ? s.ns : "", {at.time_ns, "", !of_pods}},
      [&](const std::string& node, json::value answer) { out.stats[node] = std::move(answer); });
  if (!missing) return missing.error();
  if (missing->empty()) return out;
  out.missing = Error(Code::kUnavailable, fmt::to_string(fmt::join(*missing, "\n  ")));
  if (out.stats.empty()) return out.missing.error();
  return out;
}

std::string rounded(double value, const char* unit) {
  char buffer[32];
  std::snprintf(buffer, sizeof buffer, "%.0f%s", value, unit);
  return buffer;
}

// Returns what a node offers to Pods; 0: unknown.
double allocatable(const Object& node, const char* resource) {
  json::value whole = codec::to_value(node.kind(), node.bytes());
  auto quantity =
      Quantity::parse(text_in(value_in(value_in(whole, "status"), "allocatable"), resource));
  return quantity ? static_cast<double>(quantity->milli()) / 1000.0 : 0;
}

std::string share(double used, double of) {
  return of > 0 ? rounded(100 * used / of, "%") : "<unknown>";
}

void print_nodes(const std::vector<Object>& nodes, const usage::Stats& answers) {
  std::vector<std::vector<std::string>> rows = {
      {"NAME", "CPU(cores)", "CPU(%)", "MEMORY(bytes)", "MEMORY(%)"}};
  for (const Object& node : nodes) {
    std::string name(node.name());
    auto answer = answers.find(name);
    const json::value* use =
        answer == answers.end() ? nullptr : answer->second.as_object().if_contains("node");
    if (!use) {
      rows.push_back({name, "<unknown>", "<unknown>", "<unknown>", "<unknown>"});
      continue;
    }
    double cpu = usage::number_in(*use, "cpuMilli"), memory = usage::number_in(*use, "memoryBytes");
    rows.push_back({name, rounded(cpu, "m"), share(cpu / 1000, allocatable(node, "cpu")),
                    rounded(memory / kMebi, "Mi"), share(memory, allocatable(node, "memory"))});
  }
  std::printf("%s", align(rows).c_str());
}

struct PodRows {
  bool all_namespaces, containers;
  std::vector<std::vector<std::string>> rows;

  void add(const std::string& ns, const std::string& pod, const std::string& container, double cpu,
           double memory) {
    std::vector<std::string> row;
    if (all_namespaces) row.push_back(ns);
    row.push_back(pod);
    if (containers) row.push_back(container);
    row.push_back(rounded(cpu, "m"));
    row.push_back(rounded(memory / kMebi, "Mi"));
    rows.push_back(std::move(row));
  }
  void add(const json::value& pod) {
    double cpu = 0, memory = 0;
    for (const json::value& c : array_in(pod, "containers")) {
      cpu += usage::number_in(c, "cpuMilli");
      memory += usage::number_in(c, "memoryBytes");
      if (containers)
        add(string_in(pod, "namespace"), string_in(pod, "name"), string_in(c, "name"),
            usage::number_in(c, "cpuMilli"), usage::number_in(c, "memoryBytes"));
    }
    if (!containers) add(string_in(pod, "namespace"), string_in(pod, "name"), "", cpu, memory);
  }
};

Status print_pods(Session& session, const Invocation& call, const Selection& s,
                  const std::vector<Object>& pods, const ReadPoint& at) {
  std::set<std::string> nodes;
  for (const Object& pod : pods) nodes.insert(pod.field("spec.nodeName").value_or(""));
  nodes.erase("");
  auto answers = ask_nodes(session, nodes, s, at);
  if (!answers) return answers.error();
  PodRows out{call.options.flag("all-namespaces"), call.options.flag("containers"), {}};
  for (const auto& [node, answer] : answers->stats) {
    for (const json::value& pod : array_in(answer, "pods")) {
      std::string ns = string_in(pod, "namespace"), name = string_in(pod, "name");
      bool wanted = std::any_of(pods.begin(), pods.end(),
                                [&](const Object& o) { return o.ns() == ns && o.name() == name; });
      if (wanted) out.add(pod);
    }
  }
  std::sort(out.rows.begin(), out.rows.end());
  std::vector<std::string> head;
  if (out.all_namespaces) head.emplace_back("NAMESPACE");
  head.emplace_back(out.containers ? "POD" : "NAME");
  if (out.containers) head.emplace_back("NAME");
  head.insert(head.end(), {"CPU(cores)", "MEMORY(bytes)"});
  out.rows.insert(out.rows.begin(), std::move(head));
  std::printf("%s", align(out.rows).c_str());
  return answers->missing;
}

Status run(const Invocation& call) {
  if (!call.words.empty() && call.words[0] == "calls") return print_calls(call);
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  const Selection& s = selections->front();
  bool of_pods = s.kind->builtin_resource() == "pods";
  bool of_routes = requests::is_route(schema::as_builtin(*s.kind).builtin_resource());
  bool of_usage = s.kind->group.empty() && (of_pods || s.kind->builtin_resource() == "nodes");
  if (selections->size() > 1 || (!of_routes && !of_usage))
    return Error(Code::kBadRequest,
                 "`kubus top` shows nodes or pods, the requests of ingresses, httproutes or "
                 "grpcroutes, or calls");
  if (Status unfit = refuse_options(call, {of_routes ? "containers" : "pods", "output"},
                                    "doesn't apply to this kind");
      !unfit)
    return unfit;
  auto session = open_session(call);
  if (!session) return session.error();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  // A file has only past usage.
  if (call.options.has("file") && !at->revision) {
    auto last = end_at(**session, "--at", "");
    if (!last) return last.error();
    at->revision = *last;
  }
  const std::string& labels = call.options.text("selector");
  auto objects = inquiry::read_objects(
      **session, {s.kind, s.ns, of_routes ? s.names : std::vector<std::string>()}, labels, "",
      at->revision);
  if (!objects) return objects.error();
  if (!s.names.empty()) {
    std::erase_if(*objects, [&](const Object& n) {
      return std::find(s.names.begin(), s.names.end(), n.name()) == s.names.end();
    });
  }
  if (of_routes)
    return print_route_table(**session, {s.ns, *objects, at->time_ns, call.options.flag("pods")});
  if (of_pods) return print_pods(**session, call, s, *objects, *at);
  std::set<std::string> names;
  for (const Object& node : *objects) names.emplace(node.name());
  auto answers = ask_nodes(**session, names, s, *at);
  if (!answers) return answers.error();
  print_nodes(*objects, answers->stats);
  return answers->missing;
}

}  // namespace

extern const Verb kVerb{
    .name = "top",
    .group = VerbGroup::kNodes,
    .summary = "Show the usage of nodes or Pods, requests, or calls",
    .usage = {"top nodes|pods|ingresses|httproutes|grpcroutes [NAME…] [options]",
              "top calls [WORKLOAD] [options]"},
    .examples = {{"kubus top nodes"},
                 {"kubus top pods -A"},
                 {"kubus top pods --at 03:15"},
                 {"kubus top pods -l app=web --containers"},
                 {"kubus top ingresses --pods", "rate, errors and latency in the last minute"},
                 {"kubus top calls deploy/web", "the calls from and to this workload"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_top
