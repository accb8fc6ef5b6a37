// The room on a standby's node, and the switch at a shutdown, with a complete store and the
// scheduler. The test plays the kubelets of the nodes a and b, which have 100 CPUs each.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "bus/kit/requests.h"
#include "schemas/lib/codec/scalars.h"
#include "services/controllers/values.h"
#include "services/scheduler/scheduler.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

namespace json = boost::json;
using std::chrono::seconds;
using store::testing::Got;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct Workload {
  std::string name;
  int cpu = 0, replicas = 1;
  std::string ns = "default";
  std::string spec = {};  // JSON members, each with a comma
};

struct StandbySwitches : ::testing::Test {
  StandbySwitches() {
    must(w.api.create("storageclasses", "",
                      R"({"metadata":{"name":"pooled"},"provisioner":"kubus.io/local",)"
                      R"("parameters":{"snapshots":"true"}})"));
    for (const char* node : {"a", "b"}) {
      must(w.api.create("nodes", "",
                        fmt::format(R"({{"metadata":{{"name":"{0}",
          "labels":{{"kubernetes.io/hostname":"{0}"}},"annotations":{{
          "kubus.io/moves-volumes":"yes,pools","kubus.io/holds-leases":"yes",
          "kubus.io/pool-bytes":"99000000000","kubus.io/volumes-directory":"/{0}/volumes"}}}}}})",
                                    node)));
      must(w.api.patch("nodes", "", node, R"({"spec":{"taints":null}})"));
      set_ready(node, "True");
    }
  }
  void must(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    w.run(seconds(2));
  }
  void set_ready(const char* node, const char* status, const char* reason = "KubeletReady") {
    const std::string patch = fmt::format(R"({{"status":{{"allocatable":{{"pods":"20","cpu":"100"}},
        "conditions":[{{"type":"Ready","status":"{}","reason":"{}"}}]}}}})",
                                          status, reason);
    must(w.api.patch("nodes", "", node, patch, "status"));
  }
  void deploy(const Workload& one) {
    must(w.api.create("replicasets", one.ns,
                      fmt::format(R"({{"metadata":{{"name":"{0}"}},
        "spec":{{"replicas":{1},"selector":{{"matchLabels":{{"app":"{0}"}}}},"template":{{
        "metadata":{{"labels":{{"app":"{0}"}}}},"spec":{{{2}"containers":[{{"name":"c","image":"i",
        "resources":{{"requests":{{"cpu":"{3}"}}}}}}]}}}}}}}})",
                                  one.name, one.replicas, one.spec, one.cpu)));
  }
  void deploy_on_b(Workload one) {
    one.spec += R"("nodeSelector":{"kubernetes.io/hostname":"b"},)";
    deploy(one);
  }
  void scale(const char* name, int replicas) {
    must(w.api.patch("replicasets", "default", name,
                     fmt::format(R"({{"spec":{{"replicas":{}}}}})", replicas)));
  }
  // It runs on a, and its claim has the same name.
  void database(const std::string& name, int cpu, const char* standby = "automatic") {
    deploy({.name = name,
            .cpu = cpu,
            .spec = R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":")" + name +
                    R"("}}],)"});
    must(w.api.create("persistentvolumeclaims", "default",
                      fmt::format(R"({{"metadata":{{
        "name":"{}","annotations":{{"volume.kubernetes.io/selected-node":"a",
        "kubus.io/standby":"{}"}}}},"spec":{{"storageClassName":"pooled",
        "accessModes":["ReadWriteOnce"],"resources":{{"requests":{{"storage":"1Gi"}}}}}}}})",
                                  name, standby)));
    w.run();
    const std::string now = codec::format_time(w.host().ports().clock.wall_seconds());
    (void)w.api.patch("volumestandbys", "default", name,
                      R"({"status":{"phase":"Behind","copyTime":")" + now + "\"}}", "status",
                      "controllers");
    w.run();
  }
  std::string obstacle(const char* name) {
    w.run(seconds(35));
    const Got standby = w.api.get("volumestandbys", "default", name);
    EXPECT_EQ(standby.text("spec.nodeName"), "b") << standby.text("status.message");
    return standby.text("status.obstacle");
  }

  std::vector<json::object> items(const char* resource, const std::string& labels = "") {
    std::vector<json::object> out;
    for (const json::value& one : w.api.list(resource, "", labels).items)
      out.push_back(one.as_object());
    return out;
  }
  static std::string name_of(const json::object& object) {
    return string_in(object_in(object, "metadata"), "name");
  }
  static bool terminates(const json::object& object) {
    return object_in(object, "metadata").contains("deletionTimestamp");
  }
  // Returns the sorted nodes of the workload's Pods; "-": the Pod has none; "!": it terminates.
  std::string places(const std::string& name) {
    std::string out;
    for (const json::object& pod : items("pods", "app=" + name)) {
      const std::string node = string_in(object_in(pod, "spec"), "nodeName");
      out += terminates(pod) ? "!" : node.empty() ? "-" : node;
    }
    std::ranges::sort(out);
    return out;
  }
  // Returns the longest grace period of the Pods that it has ended.
  int64_t end_terminating_pods() {
    int64_t grace = 0;
    for (const json::object& pod : items("pods")) {
      if (!terminates(pod)) continue;
      const json::object& meta = object_in(pod, "metadata");
      grace = std::max(grace, number_in(meta, "deletionGracePeriodSeconds"));
      must(w.api.call(kit::delete_request(
          {&schema::builtin_kind("", "pods"), string_in(meta, "namespace"), name_of(pod)}, 0, {})));
    }
    return grace;
  }

  // Returns the status of the only move.
  json::object move() {
    const auto all = items("volumemoves");
    EXPECT_THAT(all, SizeIs(1));
    return all.empty() ? json::object() : object_in(all.front(), "status");
  }
  std::string phase() { return string_in(move(), "phase"); }
  void report(const char* state, const char* actor = "kubelet:a") {
    for (const json::object& one : items("volumemoves"))
      must(
          w.api.patch("volumemoves", "default", name_of(one),
                      fmt::format(R"({{"status":{{"copy":{{"state":"{}","attempt":1}}}}}})", state),
                      "status", actor));
  }
  void begin_failover() {
    set_ready("a", "Unknown");
    must(
        w.api.create("volumemoves", "default",
                     R"({"metadata":{"name":"m"},"spec":{"claim":"db","failover":{"node":"a"}}})"));
  }
  void move_pods_at_shutdown() {
    must(w.api.create("clustersettings", "",
                      R"({"metadata":{"name":"cluster"},"spec":{"movePodsAtShutdown":true}})",
                      "supervisor"));
  }
  std::string answer() {
    for (const json::object& node : items("nodes", "kubernetes.io/hostname=a")) {
      for (const json::value& one : array_in(object_in(node, "status"), "conditions")) {
        if (text_in(one, "type") == "MachineShuttingDown") return string_in(one, "reason");
      }
    }
    return "";
  }

  World w{1, {"volumes", "volumemoves", "volumestandbys", "replicaset", "shutdowns", "disruption"}};
  scheduler::Scheduler placer{w.api.host("scheduler").ports(),
                              {.client = w.api.client_options("scheduler"), .identity = "one"}};
};

TEST_F(StandbySwitches, AFailoverPreemptsAsFewStatelessPodsAsItNeeds) {
  database("db", 35, "true");
  deploy_on_b({.name = "web", .cpu = 30, .replicas = 3});
  EXPECT_THAT(obstacle("db"), HasSubstr("Insufficient cpu; a failover would preempt"));
  begin_failover();
  ASSERT_EQ(phase(), "Stopping") << move();
  EXPECT_EQ(places("web"), "bbb") << "a failover that fails changes nothing";
  report("Verified", "kubelet:b");
  w.run(seconds(30));
  EXPECT_EQ(places("web"), "!-bb");
  EXPECT_EQ(end_terminating_pods(), 3);
  EXPECT_EQ(places("db"), "b");
  EXPECT_EQ(places("web"), "-bb");

  w.run(seconds(90));
  scale("db", 2);
  w.run(seconds(30));
  EXPECT_EQ(places("db"), "-b") << "a later Pod preempts nothing";
  EXPECT_EQ(places("web"), "-bb");
}

TEST_F(StandbySwitches, PodsWithFilesOrAHigherPriorityAreAnObstacle) {
  must(w.api.create("priorityclasses", "", R"({"metadata":{"name":"high"},"value":1})"));
  database("db", 35);
  deploy_on_b({.name = "vip", .cpu = 40, .spec = R"("priorityClassName":"high",)"});
  EXPECT_EQ(obstacle("db"), "");
  deploy_on_b({.name = "files",
               .cpu = 40,
               .spec = R"("volumes":[{"name":"v","hostPath":{"path":"/srv"}}],)"});
  EXPECT_THAT(obstacle("db"), HasSubstr("can't run on b: Insufficient cpu"));
  begin_failover();
  EXPECT_EQ(phase(), "Failed");
  EXPECT_THAT(obstacle("db"), HasSubstr("Insufficient cpu")) << "also without the source";
}

TEST_F(StandbySwitches, OnlyAStatelessPodLosesTheRestOfItsGracePeriod) {
  const std::string slow = R"("terminationGracePeriodSeconds":3600,)";
  database("db", 35);
  deploy_on_b({.name = "files",
               .cpu = 80,
               .spec = slow + R"("volumes":[{"name":"v","hostPath":{"path":"/srv"}}],)"});
  scale("files", 0);
  EXPECT_THAT(obstacle("db"), HasSubstr("Insufficient cpu"));
  EXPECT_EQ(end_terminating_pods(), 3600);
  deploy_on_b({.name = "worker", .cpu = 80, .spec = slow});
  scale("worker", 0);
  EXPECT_EQ(obstacle("db"), "");
  begin_failover();
  report("Verified", "kubelet:b");
  EXPECT_EQ(end_terminating_pods(), 3);
  EXPECT_EQ(places("db"), "b");
}

TEST_F(StandbySwitches, TheRightToPreemptExpires) {
  database("db", 35);
  deploy_on_b({.name = "web", .cpu = 90});
  begin_failover();
  must(w.api.patch("nodes", "", "b", R"({"spec":{"unschedulable":true}})"));
  report("Verified", "kubelet:b");
  EXPECT_EQ(phase(), "Succeeded");
  w.run(seconds(310));
  must(w.api.patch("nodes", "", "b", R"({"spec":{"unschedulable":null}})"));
  w.run(seconds(30));
  EXPECT_EQ(places("db") + places("web"), "-b");
}

TEST_F(StandbySwitches, TheEndOfAnObstacleShowsWithinSeconds) {
  database("db", 1);
  for (int round = 0; round < 2; ++round) {
    must(w.api.patch("nodes", "", "b", R"({"spec":{"unschedulable":true}})"));
    EXPECT_THAT(obstacle("db"), HasSubstr("cordoned"));
    must(w.api.patch("nodes", "", "b", R"({"spec":{"unschedulable":null}})"));
    w.run(seconds(3));
    EXPECT_EQ(w.api.get("volumestandbys", "default", "db").text("status.obstacle"), "");
  }
}

TEST_F(StandbySwitches, AConfinedNamespacePreemptsNoNeighbour) {
  database("db", 35);
  must(w.api.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
  deploy_on_b({.name = "web", .cpu = 80, .ns = "shop"});
  ASSERT_EQ(places("web"), "b");
  EXPECT_EQ(obstacle("db"), "");
  must(w.api.patch("namespaces", "", "default",
                   R"({"metadata":{"labels":{"kubus.io/confined":"true"}}})"));
  EXPECT_THAT(obstacle("db"), HasSubstr("Insufficient cpu"));
}

TEST_F(StandbySwitches, NoPodOfAConfinedNeighbourBlocksAFailover) {
  database("db", 35);
  must(w.api.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
  must(w.api.create("pods", "shop", R"({"metadata":{"name":"hog"},"spec":{"nodeName":"b",
      "containers":[{"name":"c","image":"i","resources":{"requests":{"cpu":"90"}}}]}})"));
  EXPECT_THAT(obstacle("db"), HasSubstr("Insufficient cpu"));
  must(w.api.patch("namespaces", "", "shop",
                   R"({"metadata":{"labels":{"kubus.io/confined":"true"}}})"));
  EXPECT_EQ(obstacle("db"), "");
  begin_failover();
  report("Verified", "kubelet:b");
  EXPECT_EQ(end_terminating_pods(), 3);
  EXPECT_EQ(places("db"), "b");
}

TEST_F(StandbySwitches, AMisspelledAnnotationIsARefusal) {
  database("db", 1);
  must(w.api.patch("persistentvolumeclaims", "default", "db",
                   R"({"metadata":{"annotations":{"kubus.io/standby":"automatc"}}})"));
  w.run();
  const Got standby = w.api.get("volumestandbys", "default", "db");
  EXPECT_EQ(standby.text("status.automatic"), "Refused");
  EXPECT_THAT(standby.text("status.automaticMessage"), HasSubstr(R"(or "automatic")"));
}

TEST_F(StandbySwitches, TwoStandbysDoNotCountOnTheSameRoom) {
  database("z-older", 40);
  database("a-newer", 40);
  deploy_on_b({.name = "files",
               .cpu = 30,
               .spec = R"("volumes":[{"name":"v","hostPath":{"path":"/srv"}}],)"});
  EXPECT_EQ(obstacle("z-older"), "");
  EXPECT_THAT(obstacle("a-newer"), HasSubstr("counting the Pods of other standbys"));
}

TEST_F(StandbySwitches, OnlyAnAutomaticStandbyGoesToANodeWithoutFreeRoom) {
  deploy_on_b({.name = "web", .cpu = 90});
  database("db", 35);
  database("manual", 35, "true");
  EXPECT_EQ(obstacle("db"), "");
  EXPECT_EQ(w.api.get("volumestandbys", "default", "manual").text("spec.nodeName"), "");
}

TEST_F(StandbySwitches, APlannedMoveToAManualStandbyPreemptsNothing) {
  auto order = [&] {
    (void)w.api.remove("volumemoves", "default", "m");
    must(w.api.create("volumemoves", "default",
                      R"({"metadata":{"name":"m"},"spec":{"claim":"db","to":["b"]}})"));
  };
  database("db", 35, "true");
  deploy_on_b({.name = "web", .cpu = 90});
  order();
  EXPECT_THAT(string_in(move(), "message"), HasSubstr("Insufficient cpu"));

  scale("db", 0);
  end_terminating_pods();
  order();
  report("Copied");
  report("Verified");
  EXPECT_EQ(phase(), "Succeeded");
  scale("db", 1);
  EXPECT_EQ(places("db") + places("web"), "-b");
}

TEST_F(StandbySwitches, AShutdownWaitsForTheSwitchWhateverABudgetAllows) {
  move_pods_at_shutdown();
  database("db", 35);
  database("manual", 1, "true");
  deploy_on_b({.name = "web", .cpu = 90});
  must(w.api.create("poddisruptionbudgets", "default",
                    R"({"metadata":{"name":"db"},"spec":{"maxUnavailable":0,)"
                    R"("selector":{"matchLabels":{"app":"db"}}}})"));
  must(w.api.patch(
      "pods", "default", name_of(items("pods", "app=db").at(0)),
      R"({"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}})",
      "status"));
  EXPECT_THAT(items("volumemoves"), IsEmpty());
  set_ready("a", "True", "MovingPods");
  w.crash();
  w.start();
  w.run();
  report("Copied");
  EXPECT_EQ(places("db"), "!-");
  EXPECT_EQ(end_terminating_pods(), 30);
  EXPECT_EQ(answer(), "MovingPods");
  report("Verified");
  EXPECT_EQ(phase(), "Succeeded");
  EXPECT_EQ(answer(), "StoppingPods");
  end_terminating_pods();
  EXPECT_EQ(places("db") + places("manual") + places("web"), "ba-");
}

TEST_F(StandbySwitches, AShutdownSwitchesWithoutTheSettingToo) {
  database("db", 1);
  set_ready("a", "True", "MovingPods");
  EXPECT_EQ(answer(), "SwitchingClaims");
  report("Copied");
  end_terminating_pods();
  report("Verified");
  EXPECT_EQ(places("db"), "b");
  EXPECT_EQ(answer(), "PodsStay");
}

TEST_F(StandbySwitches, TheTimeLimitOrAnInterruptionCancelsTheSwitch) {
  move_pods_at_shutdown();
  database("db", 1);
  for (const char* reason : {"StoppingPods", "KubeletReady"}) {
    set_ready("a", "True", "MovingPods");
    report("Copied");
    ASSERT_EQ(phase(), "Stopping");
    set_ready("a", "True", reason);
    EXPECT_THAT(items("volumemoves"), IsEmpty());
    set_ready("a", "True");
    end_terminating_pods();
    EXPECT_EQ(places("db"), "a");
  }
}

TEST_F(StandbySwitches, NothingSwitchesToAMachineThatIsDownOrShutsDownToo) {
  move_pods_at_shutdown();
  database("db", 1);
  set_ready("a", "True", "MovingPods");
  EXPECT_EQ(phase(), "Copying");
  set_ready("b", "True", "MovingPods");
  EXPECT_THAT(items("volumemoves"), IsEmpty());
  EXPECT_EQ(answer(), "StoppingPods");
  set_ready("a", "True");
  set_ready("b", "Unknown");
  set_ready("a", "True", "MovingPods");
  EXPECT_THAT(items("volumemoves"), IsEmpty());
  EXPECT_EQ(answer(), "StoppingPods");
}

TEST_F(StandbySwitches, AFailedSwitchIsNotRepeatedAndStaysUntilTheMachineReturns) {
  move_pods_at_shutdown();
  database("db", 1);
  set_ready("a", "True", "MovingPods");
  report("Failed");
  EXPECT_EQ(answer(), "StoppingPods");
  set_ready("a", "Unknown");
  EXPECT_EQ(phase(), "Failed");
  set_ready("a", "True");
  EXPECT_THAT(items("volumemoves"), IsEmpty());
}

}  // namespace
}  // namespace kubus::controllers::testing
