#include "tests/bench/scale/crashes.h"

#include <map>

#include "bus/kit/informer.h"
#include "services/history/diagnosis/pod_state.h"
#include "tests/bench/scale/cases.h"
#include "tests/bench/scale/cluster.h"

namespace kubus::bench {
namespace {

namespace json = boost::json;

std::string crashing_deployment(const std::string& ns, const std::string& name, int replicas) {
  json::value out = json::parse(deployment_json(ns, name, replicas));
  out.at("spec").at("template").at("metadata").as_object()["annotations"] =
      json::object{{"kubus.io/fake-exit", "1 after 1s"}};
  return json::serialize(out);
}

}  // namespace

json::object measure_crashes(const std::string& state, const std::string& name, int count,
                             int replicas, int seconds) {
  ScaleCluster cluster(state);
  bus::Ports ports = cluster.host().ports();
  cluster.create("namespaces", "",
                 {json::serialize(json::object{{"metadata", json::object{{"name", name}}}})});
  kit::Informer pods(ports, cluster.client(),
                     {.kind = &schema::builtin_kind("", "pods"), .ns = name});
  kit::Informer problems(ports, cluster.client(),
                         {.kind = &schema::builtin_kind("kubus.io", "problems"), .ns = name});
  std::map<std::string, int64_t> shown, opened;  // by the Problem's name
  size_t writes = 0;
  pods.on_change([&](const kit::Informer::Change& c) {
    diagnosis::Moment moment{.now = ports.clock.wall_seconds()};
    if (c.now && diagnosis::state_of(c.now, moment).reason)
      shown.try_emplace(std::string("deployment.").append(c.now.label("app").value_or("")),
                        now_ns());
  });
  problems.on_change([&](const kit::Informer::Change& c) {
    ++writes;
    if (c.now) opened.try_emplace(std::string(c.now.name()), now_ns());
  });
  pods.start();
  problems.start();
  cluster.run_until([&] { return pods.synced() && problems.synced(); }, std::chrono::minutes(1));
  auto observe = [&](bus::Duration time) { cluster.run_until([] { return false; }, time); };
  for (int i = 0; i < count; ++i) {
    cluster.create("deployments", "apps",
                   {crashing_deployment(name, name + "-" + std::to_string(i), replicas)});
    observe(std::chrono::milliseconds(100));
  }
  observe(std::chrono::seconds(seconds));
  cluster.run_until([&] { return std::ssize(opened) >= count; }, std::chrono::minutes(1));
  std::vector<int64_t> latencies;
  for (const auto& [problem, at] : opened) {
    if (shown.contains(problem)) latencies.push_back(std::max<int64_t>(0, at - shown[problem]));
  }
  return {{"count", latencies.size()},
          {"of", count},
          {"writes", writes},
          {"p50_ms", percentile_ms(latencies, 0.5)},
          {"p99_ms", percentile_ms(latencies, 0.99)}};
}

}  // namespace kubus::bench
