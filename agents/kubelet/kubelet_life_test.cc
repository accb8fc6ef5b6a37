// Probes, hooks, sidecars, and what a kubelet does that is alone.
#include "agents/kubelet/kubelet_fixture.h"

#include <algorithm>

namespace kubus::kubelet {
namespace {

class KubeletLifeTest : public KubeletTest {
 protected:
  std::vector<std::string> reasons() {
    std::vector<std::string> out;
    for (const auto& [key, e] : store_.state().objects()) {
      if (key.kind != &kind("events")) continue;
      json::value v = codec::to_value(e.kind(), e.bytes());
      out.emplace_back(v.at("reason").as_string());
    }
    return out;
  }
  bool told(const std::string& reason) {
    return world_.run_until(
        [&] {
          auto all = reasons();
          return std::find(all.begin(), all.end(), reason) != all.end();
        },
        seconds(30));
  }
  int restarts(const std::string& name) const {
    return container(name).at("restartCount").to_number<int>();
  }
};

constexpr const char* kWeb = R"({"containers":[{"name":"web","image":"web:1"}]})";
constexpr const char* kProbed = R"({"containers":[{"name":"web","image":"web:1",
    "ports":[{"name":"http","containerPort":80}],
    "readinessProbe":{"httpGet":{"path":"/ready","port":"http"},"periodSeconds":1,
                      "timeoutSeconds":1,"failureThreshold":2,"successThreshold":1}}]})";
constexpr const char* kLives = R"({"containers":[{"name":"web","image":"web:1",
    "livenessProbe":{"exec":{"command":["alive"]},"periodSeconds":1,"timeoutSeconds":1,
                     "failureThreshold":2,"successThreshold":1,"terminationGracePeriodSeconds":5}}]})";

TEST_F(KubeletLifeTest, TheStartOfAPodIsMeasuredOnce) {
  const metrics::Histogram& starts = metrics::durations("kubelet_pod_start_duration_seconds", "");
  const auto before = starts.Collect().histogram;
  const bus::Instant created = host_.ports().clock.now();
  create("web", kWeb);
  ASSERT_TRUE(becomes("web", "Running"));
  const std::chrono::duration<double> until_running = host_.ports().clock.now() - created;
  kubelet_.reset();
  start();  // the next kubelet finds the Pod running
  world_.run_for(seconds(30));
  const auto after = starts.Collect().histogram;
  EXPECT_EQ(after.sample_count - before.sample_count, 1u);
  EXPECT_GT(after.sample_sum, before.sample_sum);
  EXPECT_LE(after.sample_sum - before.sample_sum, until_running.count());
}

TEST_F(KubeletLifeTest, SandboxesStartInOrderOfArrivalAndADeletedPodPassesItsTurnOn) {
  runtime_.set_times({.sandbox = seconds(10)});
  for (const char* name : {"a", "b", "c", "d", "z", "gone", "y", "x"}) {
    create(name, kWeb);
    world_.run_for(seconds(1));
  }
  mark_deleted("gone", 30);
  ASSERT_TRUE(becomes("x", "Running"));
  std::string order;
  for (const std::string& operation : runtime_.done()) {
    if (operation.starts_with("run sandbox ")) order += operation.at(sizeof "run sandbox");
  }
  EXPECT_EQ(order, "abcdzyx");
}

TEST_F(KubeletLifeTest, ReadinessFollowsTheProbe) {
  create("a", kProbed);
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(5));
  EXPECT_FALSE(ready("a"));
  EXPECT_FALSE(container("a").at("ready").as_bool());
  EXPECT_TRUE(container("a").at("started").as_bool());
  EXPECT_EQ(condition("a", "ContainersReady").at("reason"), "ContainersNotReady");
  EXPECT_TRUE(told("Unhealthy"));
  network_.answer("/ready", 200);
  ASSERT_TRUE(gets_ready("a"));
  EXPECT_EQ(condition("a", "ContainersReady").at("status"), "True");
  network_.answer("/ready", 503);
  EXPECT_TRUE(gets_ready("a", false));
  EXPECT_EQ(restarts("a"), 0);
}

TEST_F(KubeletLifeTest, AHangingProbeAffectsOnlyItsOwnPod) {
  network_.answer("/ready", 200);
  create("a", kProbed);
  create("b", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  ASSERT_TRUE(gets_ready("b"));
  network_.hang("/ready");
  EXPECT_TRUE(gets_ready("a", false));
  create("c", kWeb);
  EXPECT_TRUE(gets_ready("c"));
  EXPECT_TRUE(ready("b"));
}

TEST_F(KubeletLifeTest, ARestartOfTheKubeletKeepsReadiness) {
  network_.answer("/ready", 200);
  create("a", kProbed);
  ASSERT_TRUE(gets_ready("a"));
  std::string since(condition("a", "Ready").at("lastTransitionTime").as_string());
  size_t before = runtime_.done().size();
  kubelet_.reset();
  world_.run_for(seconds(30));
  network_.hang("/ready");
  start();
  world_.run_for(std::chrono::milliseconds(1500));
  EXPECT_TRUE(ready("a"));
  EXPECT_EQ(condition("a", "Ready").at("lastTransitionTime"), json::string_view(since));
  EXPECT_TRUE(gets_ready("a", false)) << "and then what probes say";
  EXPECT_EQ(runtime_.done().size(), before);
}

TEST_F(KubeletLifeTest, AReadinessGateDelaysReady) {
  create("a", R"({"readinessGates":[{"conditionType":"example.org/in"}],
                  "containers":[{"name":"web","image":"web:1"}]})");
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(3));
  EXPECT_FALSE(ready("a"));
  EXPECT_EQ(condition("a", "ContainersReady").at("status"), "True");
  EXPECT_EQ(condition("a", "Ready").at("reason"), "ReadinessGatesNotReady");
  json::value v = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  v.at("status")
      .at("conditions")
      .as_array()
      .push_back(json::object{{"type", "example.org/in"}, {"status", "True"}});
  store_.put(kind("pods"), "default", v);
  EXPECT_TRUE(gets_ready("a"));
}

TEST_F(KubeletLifeTest, ALivenessFailureRestartsTheContainer) {
  create("a", kLives);
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(5));
  EXPECT_EQ(restarts("a"), 0);
  runtime_.answer_exec("alive", {"", "dead", 1});
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(20)));
  EXPECT_EQ(runtime_.done().at(3), "stop web 5");
  EXPECT_TRUE(told("Unhealthy"));
  EXPECT_TRUE(told("Killing"));
}

TEST_F(KubeletLifeTest, LivenessCanBeProbedOverTheNetwork) {
  struct Case {
    const char *name, *probe, *to;
  };
  const Case kCases[] = {{"http", R"("httpGet":{"path":"/live","port":80})", "/live"},
                         {"tcp", R"("tcpSocket":{"port":7001})", "7001"},
                         {"grpc", R"("grpc":{"port":7002,"service":""})", "7002"}};
  for (const Case& c : kCases) {
    network_.answer(c.to, 200);
    create(c.name, R"({"containers":[{"name":")" + std::string(c.name) +
                       R"(","image":"web:1","livenessProbe":{)" + c.probe +
                       R"(,"periodSeconds":1,"timeoutSeconds":1,"failureThreshold":2}}]})");
    ASSERT_TRUE(becomes(c.name, "Running"));
  }
  world_.run_for(seconds(30));
  for (const Case& c : kCases) {
    EXPECT_EQ(restarts(c.name), 0) << c.name;
    network_.refuse(c.to);
    for (int count : {1, 2, 3}) {
      EXPECT_TRUE(world_.run_until([&] { return restarts(c.name) >= count; }, seconds(100)));
      EXPECT_EQ(restarts(c.name), count) << c.name;
    }
  }
}

TEST_F(KubeletLifeTest, OtherProbesWaitForAStartupProbe) {
  runtime_.answer_exec("up", {"", "not yet", 1});
  runtime_.answer_exec("alive", {"", "dead", 1});
  create("a", R"({"containers":[{"name":"web","image":"web:1",
      "startupProbe":{"exec":{"command":["up"]},"periodSeconds":1,"failureThreshold":60},
      "livenessProbe":{"exec":{"command":["alive"]},"periodSeconds":1,"failureThreshold":1}}]})");
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(20));
  EXPECT_FALSE(container("a").at("started").as_bool());
  EXPECT_FALSE(ready("a"));
  EXPECT_EQ(restarts("a"), 0);
  runtime_.answer_exec("up", {});
  EXPECT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(20)));
}

TEST_F(KubeletLifeTest, HooksRunAfterTheStartAndBeforeTheStop) {
  create("a", R"({"containers":[{"name":"web","image":"web:1","lifecycle":{
      "postStart":{"exec":{"command":["hello"]}},"preStop":{"sleep":{"seconds":4}}}}]})");
  ASSERT_TRUE(gets_ready("a"));
  EXPECT_EQ(runtime_.execs(), std::vector<std::string>{"hello web"});
  mark_deleted("a", 10);
  world_.run_for(seconds(3));
  EXPECT_EQ(runtime_.running(), 1u);
  ASSERT_TRUE(goes("a"));
  EXPECT_EQ(runtime_.done().at(3), "stop web 6");
}

TEST_F(KubeletLifeTest, HooksCanBeHttpRequests) {
  network_.answer("/hello", 200);
  network_.answer("/bye", 200);
  create("a", R"({"containers":[{"name":"web","image":"web:1","lifecycle":{
      "postStart":{"httpGet":{"path":"/hello","port":80,"host":"192.0.2.8"}},
      "preStop":{"httpGet":{"path":"/bye","port":80,"host":"192.0.2.8"}}}}]})");
  ASSERT_TRUE(gets_ready("a"));
  using Requests = std::vector<std::string>;
  EXPECT_EQ(network_.seen(), Requests{"GET http://192.0.2.8:80/hello"});
  mark_deleted("a", 10);
  ASSERT_TRUE(goes("a"));
  EXPECT_EQ(network_.seen(),
            (Requests{"GET http://192.0.2.8:80/hello", "GET http://192.0.2.8:80/bye"}));
}

TEST_F(KubeletLifeTest, AnEphemeralContainerJoinsItsTarget) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  json::value v = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  v.at("spec").as_object()["ephemeralContainers"] = json::parse(
      R"([{"name":"d","image":"web:1","targetContainerName":"web","stdin":true,"tty":true}])");
  store_.put(kind("pods"), "default", v);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 2; }, seconds(10)));
  const ContainerConfig& config = runtime_.configs().at("d");
  EXPECT_EQ(runtime_.containers().at(config.security.sharing.pid_of).name, "web");
  EXPECT_TRUE(config.stdin_open && config.tty);
  runtime_.end("d", 1);
  world_.run_for(seconds(30));
  EXPECT_EQ(runtime_.running(), 1u) << "it never restarts";
  EXPECT_TRUE(ready("a"));
}

TEST_F(KubeletLifeTest, AContainerIsStoppedWithItsOwnSignal) {
  create("a", R"({"containers":[{"name":"web","image":"web:1",
                  "lifecycle":{"stopSignal":"SIGUSR1"}}]})");
  ASSERT_TRUE(gets_ready("a"));
  EXPECT_EQ(container("a").at("stopSignal"), "SIGUSR1");
  mark_deleted("a", 10);
  ASSERT_TRUE(goes("a"));
  EXPECT_EQ(runtime_.done().at(3), "stop web 10 SIGUSR1");
}

TEST_F(KubeletLifeTest, AHangingPreStopHookTimesOut) {
  runtime_.hang_exec(true);
  create("a", R"({"containers":[{"name":"web","image":"web:1","lifecycle":{
      "preStop":{"exec":{"command":["bye"]}}}}]})");
  ASSERT_TRUE(gets_ready("a"));
  mark_deleted("a", 7);
  world_.run_for(seconds(6));
  EXPECT_EQ(runtime_.running(), 1u);
  ASSERT_TRUE(goes("a"));
  EXPECT_EQ(runtime_.done().at(3), "stop web 2");
  EXPECT_TRUE(told("FailedPreStopHook"));
}

TEST_F(KubeletLifeTest, AForcedDeletionSkipsAHookInProgress) {
  create("a", R"({"containers":[{"name":"web","image":"web:1","lifecycle":{
      "preStop":{"sleep":{"seconds":20}}}}]})");
  ASSERT_TRUE(gets_ready("a"));
  mark_deleted("a", 30);
  world_.run_for(seconds(2));
  mark_deleted("a", 0);
  ASSERT_TRUE(goes("a"));
  EXPECT_EQ(runtime_.done().at(3), "stop web 0");
  size_t before = runtime_.done().size();
  world_.run_for(seconds(60));
  EXPECT_EQ(runtime_.done().size(), before);
}

TEST_F(KubeletLifeTest, APostStartHookThatARestartInterruptsRunsAgain) {
  runtime_.hang_exec(true);
  create("a", R"({"containers":[{"name":"web","image":"web:1","lifecycle":{
      "postStart":{"exec":{"command":["hello"]}}}}]})");
  world_.run_for(seconds(5));
  ASSERT_EQ(runtime_.running(), 1u);
  runtime_.hang_exec(false);
  for (int restarts = 0; restarts < 2; ++restarts) {
    kubelet_.reset();
    start();
    world_.run_for(seconds(5));
    EXPECT_TRUE(gets_ready("a"));
    EXPECT_EQ(runtime_.execs(), std::vector<std::string>{"hello web"}) << "the one that ended";
  }
}

TEST_F(KubeletLifeTest, AFailedPostStartHookKillsTheContainer) {
  runtime_.answer_exec("hello", {"", "no", 1});
  create("a", R"({"restartPolicy":"Never","containers":[{"name":"web","image":"web:1","lifecycle":{
      "postStart":{"exec":{"command":["hello"]}}}}]})");
  EXPECT_TRUE(becomes("a", "Failed"));
  EXPECT_TRUE(told("FailedPostStartHook"));
}

TEST_F(KubeletLifeTest, AFailingInitContainerIsRestartedBeforeTheOthersStart) {
  create("a", R"({"initContainers":[{"name":"first","image":"web:1"}],
      "containers":[{"name":"web","image":"web:1"}]})");
  for (uint32_t attempt = 0; attempt < 3; ++attempt) {
    ASSERT_TRUE(world_.run_until(
        [&] {
          return runtime_.running() == 1 && runtime_.configs().at("first").attempt == attempt;
        },
        seconds(60)));
    runtime_.end("first", 1);
  }
  EXPECT_TRUE(phase_is("a", "Pending"));
  EXPECT_EQ(runtime_.configs().count("web"), 0u);
}

TEST_F(KubeletLifeTest, TheStatusNamesItsGeneration) {
  create("a", kWeb);
  ASSERT_TRUE(becomes("a", "Running"));
  for (int generation : {7, 8, 500}) {
    json::value v = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
    v.at("metadata").as_object()["generation"] = generation;
    store_.put(kind("pods"), "default", v);
    auto names_it = [&] {
      json::value now = status("a");
      const json::value* told = now.as_object().if_contains("observedGeneration");
      return told != nullptr && told->to_number<int>() == generation;
    };
    EXPECT_TRUE(world_.run_until(names_it, seconds(60)));
  }
}

TEST_F(KubeletLifeTest, SidecarsStartInOrderAndEndLast) {
  create("a", R"({"restartPolicy":"Never","terminationGracePeriodSeconds":9,
      "initContainers":[{"name":"one","image":"web:1","restartPolicy":"Always"},
                        {"name":"two","image":"web:1","restartPolicy":"Always"}],
      "containers":[{"name":"web","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("a"));
  EXPECT_EQ(runtime_.done(),
            (std::vector<std::string>{"run sandbox a 0", "create one 0", "start one",
                                      "create two 0", "start two", "create web 0", "start web"}));
  size_t before = runtime_.done().size();
  runtime_.end("web", 0);
  ASSERT_TRUE(becomes("a", "Succeeded"));
  auto then = done_since(before);
  ASSERT_GE(then.size(), 2u);
  EXPECT_EQ(then[0], "stop two 9");
  EXPECT_EQ(then[1], "stop one 9");
  EXPECT_EQ(runtime_.running(), 0u);
}

TEST_F(KubeletLifeTest, ACrashedSidecarRestartsWithoutTheOthers) {
  create("a", R"({"initContainers":[{"name":"one","image":"web:1","restartPolicy":"Always"}],
      "containers":[{"name":"web","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("a"));
  runtime_.end("one", 1);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 2; }, seconds(10)));
  runtime_.end("one", 1);
  world_.run_for(seconds(3));
  EXPECT_TRUE(phase_is("a", "Running"));
  EXPECT_FALSE(ready("a"));
  runtime_.end("web", 1);
  EXPECT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(5)));
}

TEST_F(KubeletLifeTest, SidecarsGetTheRestOfTheGracePeriod) {
  create("a", R"({"initContainers":[{"name":"one","image":"web:1","restartPolicy":"Always"}],
      "containers":[{"name":"web","image":"web:1","lifecycle":{"preStop":{"sleep":{"seconds":5}}}}]})");
  ASSERT_TRUE(gets_ready("a"));
  size_t before = runtime_.done().size();
  mark_deleted("a", 20);
  ASSERT_TRUE(goes("a"));
  auto then = done_since(before);
  EXPECT_EQ(then.at(0), "stop web 15");
  EXPECT_EQ(then.at(1), "stop one 15");
}

TEST_F(KubeletLifeTest, AStartIsReportedAsEvents) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  for (const char* reason : {"Pulled", "Created", "Started"}) EXPECT_TRUE(told(reason)) << reason;
  runtime_.end("web", 1);
  world_.run_for(seconds(3));
  runtime_.end("web", 1);
  EXPECT_TRUE(told("BackOff"));
}

TEST_F(KubeletLifeTest, NodeReadyIsReportedAsAnEvent) {
  EXPECT_TRUE(told("NodeReady"));
}

TEST_F(KubeletLifeTest, TheStatusNamesASandboxThatCannotBeStopped) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  runtime_.break_sandbox();
  auto is_named = [&] {
    runtime_.fail_next("stop sandbox", Error(Code::kInternal, "busy"));
    return json::serialize(status("a")).find("can't be stopped: busy") != std::string::npos;
  };
  ASSERT_TRUE(world_.run_until(is_named, seconds(60)));
  EXPECT_TRUE(phase_is("a", "Running"));
  EXPECT_TRUE(world_.run_until([&] { return ready("a"); }, seconds(90)));
}

// ---- containers in an unknown state ----

TEST_F(KubeletLifeTest, AnUnknownStateNeverLeadsToTwoRuns) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  runtime_.refuse_stops(true);
  runtime_.lose("web");
  ASSERT_TRUE(waits_for("a", "ContainerStatusUnknown"));
  EXPECT_TRUE(told("FailedKillPod"));
  size_t stops = runtime_.stops();
  world_.run_for(seconds(300));
  EXPECT_EQ(runtime_.configs().at("web").attempt, 0u);
  EXPECT_TRUE(phase_is("a", "Running"));
  EXPECT_FALSE(ready("a"));
  EXPECT_LE(runtime_.stops() - stops, 16u) << "tried again without a pause";
  runtime_.refuse_stops(false);
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(60)));
  EXPECT_EQ(runtime_.running(), 1u);
}

TEST_F(KubeletLifeTest, AnUnknownStateDoesNotEndAPodThatNeverRestarts) {
  create("a", R"({"restartPolicy":"Never","containers":[{"name":"web","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("a"));
  runtime_.refuse_stops(true);
  runtime_.lose("web");
  ASSERT_TRUE(waits_for("a", "ContainerStatusUnknown"));
  kubelet_.reset();
  start();
  world_.run_for(seconds(60));
  EXPECT_TRUE(phase_is("a", "Running"));
  runtime_.refuse_stops(false);
  ASSERT_TRUE(becomes("a", "Failed"));
  EXPECT_EQ(runtime_.running(), 0u);
  EXPECT_EQ(runtime_.configs().at("web").attempt, 0u);
}

TEST_F(KubeletLifeTest, APodIsNotGoneWhileAContainerMayRun) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  runtime_.refuse_stops(true);
  runtime_.lose("web");
  mark_deleted("a", 1);
  world_.run_for(seconds(60));
  EXPECT_TRUE(store_.find(pod("a")));
  EXPECT_EQ(runtime_.sandboxes().size(), 1u);
  runtime_.refuse_stops(false);
  EXPECT_TRUE(goes("a"));
  EXPECT_EQ(runtime_.running(), 0u);
}

TEST_F(KubeletLifeTest, AForcedDeletionRepeatsAFailedStopAtOnce) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  runtime_.refuse_stops(true);
  mark_deleted("a", 30);
  world_.run_for(seconds(100));  // the stops are 30 s apart by now
  size_t before = runtime_.stops();
  mark_deleted("a", 0);
  world_.run_for(seconds(1));
  EXPECT_EQ(runtime_.stops(), before + 1);
  store_.erase(pod("a"));
  world_.run_for(seconds(1));
  EXPECT_EQ(runtime_.stops(), before + 2);
  runtime_.refuse_stops(false);
  EXPECT_TRUE(world_.run_until([&] { return runtime_.running() == 0; }, seconds(60)));
}

// ---- the end of sidecars ----

TEST_F(KubeletLifeTest, ASidecarThatIsStoppedDoesNotUninitializeItsPod) {
  create("a", R"({"restartPolicy":"Never",
      "initContainers":[{"name":"proxy","image":"web:1","restartPolicy":"Always"}],
      "containers":[{"name":"job","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("a"));
  std::string since(condition("a", "Initialized").at("lastTransitionTime").as_string());
  world_.run_for(seconds(5));
  runtime_.end("job", 0);
  ASSERT_TRUE(becomes("a", "Succeeded"));
  world_.run_for(seconds(5));
  EXPECT_EQ(condition("a", "Initialized").at("status"), "True");
  EXPECT_EQ(condition("a", "Initialized").at("lastTransitionTime"), json::string_view(since));
}

TEST_F(KubeletLifeTest, AFinishedPodKeepsItsStatusWithoutItsContainers) {
  create("a", R"({"restartPolicy":"Never","containers":[{"name":"web","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("a"));
  runtime_.end("web", 3);
  ASSERT_TRUE(becomes("a", "Failed"));
  world_.run_for(seconds(5));
  json::value before = status("a");
  kubelet_.reset();
  runtime_.wipe();
  start();
  world_.run_for(seconds(30));
  EXPECT_EQ(status("a"), before);
  EXPECT_EQ(runtime_.configs().at("web").attempt, 0u);
}

TEST_F(KubeletLifeTest, APodSeesServicesThatWereThereBeforeIt) {
  auto service = [&](const std::string& name) {
    store_.put(kind("services"), "default",
               json::parse(R"({"metadata":{"name":")" + name +
                           R"("},"spec":{"clusterIP":"10.96.0.7","ports":[{"port":80}]}})"));
  };
  service("old");
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  service("fresh");
  create("b", kWeb);
  ASSERT_TRUE(gets_ready("b"));
  Environment environment = runtime_.configs().at("web").environment;
  EXPECT_TRUE(std::any_of(environment.begin(), environment.end(),
                          [](const auto& e) { return e.first == "FRESH_SERVICE_HOST"; }));
}

// ---- alone ----

TEST_F(KubeletLifeTest, WithoutABusItAdoptsAndRestartsKnownPods) {
  store_.put(kind("configmaps"), "default",
             json::parse(R"({"metadata":{"name":"settings"},"data":{"x":"1"}})"));
  store_.put(kind("secrets"), "default",
             json::parse(R"({"metadata":{"name":"key"},"data":{"k":"djE="}})"));
  create("a", R"({"containers":[{"name":"web","image":"web:1","envFrom":[
      {"configMapRef":{"name":"settings"}},{"secretRef":{"name":"key"}}]}]})");
  ASSERT_TRUE(gets_ready("a"));
  auto environment = runtime_.configs().at("web").environment;
  world_.run_for(seconds(1));
  kubelet_.reset();
  host_.set_connected(false);
  size_t before = runtime_.done().size();
  start();
  world_.run_for(seconds(30));
  EXPECT_EQ(runtime_.done().size(), before) << "what runs is left alone";
  runtime_.end("web", 3);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 1; }, seconds(5)));
  EXPECT_EQ(runtime_.configs().at("web").environment, environment);
  world_.run_for(seconds(60));
  host_.set_connected(true);
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(60)));
  EXPECT_EQ(container("a").at("lastState").at("terminated").at("exitCode").to_number<int>(), 3);
  world_.run_for(seconds(30));
  EXPECT_EQ(done_since(before), (std::vector<std::string>{"create web 1", "start web"}));
  EXPECT_TRUE(ready("a"));
}

TEST_F(KubeletLifeTest, WithoutAStoreItContinues) {
  store_.put(kind("configmaps"), "default",
             json::parse(R"({"metadata":{"name":"settings"},"data":{"x":"1"}})"));
  create("a", R"({"containers":[{"name":"web","image":"web:1","envFrom":[
      {"configMapRef":{"name":"settings"}}]}]})");
  ASSERT_TRUE(gets_ready("a"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  store_.away(true);
  start();
  world_.run_for(seconds(30));
  runtime_.end("web", 3);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 1; }, seconds(60)));
  EXPECT_EQ(runtime_.configs().at("web").attempt, 1u);
  store_.away(false);
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(120)));
  world_.run_for(seconds(30));
  EXPECT_EQ(runtime_.configs().at("web").attempt, 1u);
}

TEST_F(KubeletLifeTest, SourcesAreReadAgainAfterAReconnect) {
  store_.put(kind("configmaps"), "default",
             json::parse(R"({"metadata":{"name":"settings"},"data":{"x":"1"}})"));
  create("a", R"({"containers":[{"name":"web","image":"web:1","env":[{"name":"X","valueFrom":
      {"configMapKeyRef":{"name":"settings","key":"x"}}}]}]})");
  ASSERT_TRUE(gets_ready("a"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  host_.set_connected(false);
  start();
  runtime_.end("web", 1);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 1; }, seconds(10)));
  store_.put(kind("configmaps"), "default",
             json::parse(R"({"metadata":{"name":"settings"},"data":{"x":"2"}})"));
  host_.set_connected(true);
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 1; }, seconds(60)));
  runtime_.end("web", 1);
  ASSERT_TRUE(world_.run_until([&] { return restarts("a") == 2; }, seconds(30)));
  EXPECT_EQ(runtime_.configs().at("web").environment.at(0).second, "2");
}

TEST_F(KubeletLifeTest, WithoutABusItProbes) {
  create("a", kLives);
  ASSERT_TRUE(gets_ready("a"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  host_.set_connected(false);
  start();
  world_.run_for(seconds(5));
  runtime_.answer_exec("alive", {"", "dead", 1});
  ASSERT_TRUE(
      world_.run_until([&] { return runtime_.configs().at("web").attempt == 1; }, seconds(20)));
}

TEST_F(KubeletLifeTest, WithoutABusItLeavesUnknownPodsAlone) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  std::filesystem::remove_all(dir_ + "/known");
  host_.set_connected(false);
  create("b", kWeb);
  size_t before = runtime_.done().size();
  start();
  world_.run_for(seconds(30));
  runtime_.end("web", 1);
  world_.run_for(seconds(30));
  EXPECT_EQ(runtime_.done().size(), before);
  host_.set_connected(true);
  EXPECT_TRUE(world_.run_until([&] { return runtime_.running() == 2; }, seconds(60)));
}

TEST_F(KubeletLifeTest, PodsDeletedDuringAnOutageAreRemovedAfterIt) {
  create("a", kWeb);
  create("b", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  ASSERT_TRUE(gets_ready("b"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  host_.set_connected(false);
  start();
  store_.erase(pod("b"));
  world_.run_for(seconds(20));
  EXPECT_EQ(runtime_.running(), 2u);
  size_t before = runtime_.done().size();
  host_.set_connected(true);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 1; }, seconds(60)));
  world_.run_for(seconds(20));
  EXPECT_EQ(done_since(before),
            (std::vector<std::string>{"stop web 30", "stop sandbox b", "remove sandbox b"}));
  kubelet_.reset();
  host_.set_connected(false);
  start();
  world_.run_for(seconds(20));
  EXPECT_EQ(runtime_.running(), 1u) << "and is not remembered";
}

TEST_F(KubeletLifeTest, TheStoresListReplacesPodsOnDisk) {
  create("a", kWeb);
  ASSERT_TRUE(gets_ready("a"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  runtime_.end("web", 1);
  store_.erase(pod("a"));
  size_t before = runtime_.done().size();
  start();
  world_.run_for(seconds(20));
  for (const std::string& operation : done_since(before))
    EXPECT_EQ(operation.find("create"), std::string::npos) << operation;
}

}  // namespace
}  // namespace kubus::kubelet
