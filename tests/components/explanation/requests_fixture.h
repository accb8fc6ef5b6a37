// An Ingress before the ReplicaSet of why_fixture.h. The test plays the nodes and their metrics.
#pragma once

#include "services/history/kept/gauges.h"
#include "tests/components/explanation/why_fixture.h"

namespace kubus::explanation {

class ScriptedGauges : public kept::Gauges {
 public:
  using Gauges::Gauges;
  Result<kept::Measured> requests(const std::string&, const kept::Query&, int64_t) override {
    return measured;
  }
  Result<std::string> log(const ObjectKey&, const std::string&, int64_t since_ns,
                          int64_t) override {
    return "error 17: an old complaint\n" +
           (since_ns == 0 ? "" : new_lines + "error 18: an old complaint\n");
  }
  Result<kept::MeasuredCalls> calls(const std::string&, const kept::Query&, int64_t) override {
    if (measured_calls.figures.empty()) return Error(Code::kUnavailable, "no node measures calls");
    return measured_calls;
  }
  std::vector<kept::Pressure> pressure(const Object& pod, int64_t, int64_t) override {
    return {pressures[std::string(pod.name())]};
  }
  std::vector<requests::Figures> test_requests(const requests::RouteName&, int64_t,
                                               int64_t) override {
    return tests;
  }
  std::vector<requests::Figures> tests;
  kept::MeasuredCalls measured_calls;
  std::map<std::string, kept::Pressure> pressures;  // by Pod
  kept::Measured measured;
  std::string new_lines;
};

class WhyRequests : public Why {
 protected:
  WhyRequests() {
    create(
        "ann", "services",
        R"({"metadata":{"name":"api"},"spec":{"selector":{"app":"api"},"ports":[{"port":80}]}})");
    create("ann", "ingresses", R"({"metadata":{"name":"shop"},"spec":{"defaultBackend":
                                   {"service":{"name":"api","port":{"number":80}}}}})");
    run_pod("api-old");
    serve(200, {{"api-old", 200}});
  }

  // `statuses`: by Pod.
  void serve(int seconds, const std::map<std::string, int>& statuses, int per_interval = 10) {
    for (; seconds > 0; seconds -= 2) {
      requests::Figures& one = gauges_.measured.figures.emplace_back();
      one = {{"default", "ingresses", "shop"}, "", source_.now_ns() / 1'000'000'000, 2, {}};
      for (const auto& [pod, status] : statuses) {
        for (int i = 0; i < per_interval; ++i) one.rows[{"*/", "api", pod}].count(status, 5);
      }
      wait(2);
    }
  }
  Explanation ask(const ObjectKey& about = key("ingresses", "shop")) {
    auto answer = explain(source_, about, {.gauges = &gauges_});
    text_ = answer ? to_text(*answer, "default") : answer.error().message;
    return answer ? *answer : Explanation();
  }

  static void must(const Got& got) { EXPECT_TRUE(got) << got.message(); }
  // Creates the claim "data" and its snapshot "s", for the command with that mark.
  void add_snapshot(const char* command) {
    must(w_.create("persistentvolumeclaims", "default", R"({"metadata":{"name":"data","annotations":
      {"pv.kubernetes.io/bind-completed":"yes"}},"spec":{"volumeName":"v",
      "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}})"));
    must(w_.create("persistentvolumes", "", R"({"metadata":{"name":"v",
      "labels":{"kubernetes.io/hostname":"n1"},
      "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}},
      "spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
      "local":{"path":"/pool/volumes/v"},"claimRef":{"namespace":"default","name":"data"},
      "nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[
        {"key":"kubernetes.io/hostname","operator":"Exists"}]}]}}}})"));
    must(w_.create("localsnapshots", "default",
                   fmt::format(R"({{"metadata":{{"name":"s",
      "annotations":{{"kubus.io/snapshot-for":"{}"}}}},"spec":{{"claim":"data"}}}})",
                               command)));
    must(w_.patch("localsnapshots", "default", "s",
                  fmt::format(R"({{"status":{{"phase":"Ready",
      "time":"{}","volumes":[{{"claim":"data","name":"v"}}]}}}})",
                              now()),
                  "status", "kubelet:n1"));
  }

  UserSource source_{w_, "ann"};
  ScriptedGauges gauges_{source_, nullptr};
};

}  // namespace kubus::explanation
