// A machine's shutdown with the controllers that act on it. The test is scheduler and kubelet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/pods.h"
#include "services/controllers/shutdowns/plan.h"
#include "services/controllers/testing/workloads.h"
#include "services/controllers/values.h"

namespace kubus::controllers::shutdowns {
namespace {

namespace json = boost::json;
using kit::testing::parse;
using nodes::Shutdown;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class ShutdownsTest : public ::testing::Test {
 protected:
  ShutdownsTest() {
    w_.kubelet_works = false;
    enable(true);
    for (const char* name : {"a", "b"}) {
      w_.put("nodes", json::serialize(json::object{{"metadata", {{"name", name}}}}));
      set_condition("nodes", name, "Ready", "True", "KubeletReady");
    }
    w_.put("services", R"({"metadata":{"name":"web"},
        "spec":{"selector":{"app":"web"},"ports":[{"port":80,"targetPort":80}]}})");
  }

  void run() { w_.run(std::chrono::milliseconds(1500)); }
  void enable(bool on) {
    w_.c.store.put(
        schema::builtin_kind("kubus.io", "clustersettings"), "",
        json::object{{"metadata", {{"name", "cluster"}}}, {"spec", {{"movePodsAtShutdown", on}}}});
    run();
  }
  void set_condition(const char* resource, std::string_view name, const char* type,
                     const char* status, const char* reason = "") {
    w_.edit(resource, name, [&](json::object& o) {
      json::array& all = make_array(make_object(o, "status"), "conditions");
      auto old = std::ranges::find(all, type, [](const auto& c) { return text_in(c, "type"); });
      if (old != all.end()) all.erase(old);
      all.push_back(json::object{{"type", type}, {"status", status}, {"reason", reason}});
    });
    run();
  }
  void announce(const char* reason) { set_condition("nodes", "a", "Ready", "True", reason); }
  // Returns the name of a Pod without a node.
  std::string pending() {
    for (const Object& pod : w_.all("pods")) {
      if (active(pod) && node_of(pod).empty()) return std::string(pod.name());
    }
    return "";
  }
  void start_pod_on(const char* node) {
    std::string name = pending();
    ASSERT_NE(name, "");
    w_.edit("pods", name, [&](json::object& o) {
      make_object(o, "spec")["nodeName"] = node;
      std::string address = "10.0.0." + std::to_string(++addresses_);
      o["status"] = json::object{{"phase", "Running"},
                                 {"podIP", address},
                                 {"podIPs", json::array{json::object{{"ip", address}}}}};
    });
    set_condition("pods", name, "Ready", "True");
  }
  void deploy(const std::vector<const char*>& places, const std::string& spec = "") {
    w_.deploy("web:1", static_cast<int>(places.size()), spec);
    run();
    for (const char* node : places) start_pod_on(node);
  }
  Shutdown answer() { return nodes::recorded_shutdown(w_.all("nodes").at(0)); }
  std::string spec_of_node() { return json::serialize(part_of(w_.all("nodes").at(0), "spec")); }
  // Returns the sorted nodes of the active Pods; "": the Pod has none.
  std::vector<std::string> places() {
    std::vector<std::string> out;
    for (const Object& pod : w_.all("pods")) {
      if (active(pod)) out.emplace_back(node_of(pod));
    }
    std::ranges::sort(out);
    return out;
  }
  std::vector<std::string> in_service() {
    std::vector<std::string> out;
    for (const Object& slice : w_.all("endpointslices")) {
      json::value whole = codec::to_value(slice.kind(), slice.bytes());
      for (const json::value& endpoint : array_in(whole.as_object(), "endpoints")) {
        if (flag_in(object_in(endpoint.as_object(), "conditions"), "ready"))
          out.emplace_back(text_in(endpoint, "nodeName"));
      }
    }
    return out;
  }

  testing::Workloads w_{
      1, {"replicaset", "deployment", "endpointslice", "nodelifecycle", "shutdowns"}};
  int addresses_ = 0;
};

TEST_F(ShutdownsTest, APodServesAndCountsUntilItsReplacementIsReady) {
  deploy({"a"});
  announce("MovingPods");
  EXPECT_EQ(answer(), Shutdown::kMovingPods);
  EXPECT_THAT(spec_of_node(), HasSubstr("node.kubernetes.io/unschedulable"));
  EXPECT_THAT(places(), ElementsAre("", "a"));
  EXPECT_THAT(in_service(), ElementsAre("a"));
  EXPECT_THAT(w_.summary(), HasSubstr("availableReplicas=1"));
  w_.crash();
  w_.start();
  w_.run(std::chrono::seconds(20));
  EXPECT_EQ(answer(), Shutdown::kMovingPods);
  start_pod_on("b");
  EXPECT_THAT(places(), ElementsAre("b"));
  EXPECT_THAT(in_service(), ElementsAre("b"));
  EXPECT_EQ(answer(), Shutdown::kStoppingPods);
}

TEST_F(ShutdownsTest, AnInterruptionRevertsAllButTheAdministratorsCordon) {
  deploy({"a"});
  announce("MovingPods");
  announce("KubeletReady");
  EXPECT_EQ(answer(), Shutdown::kNone);
  EXPECT_THAT(places(), ElementsAre("a"));
  EXPECT_THAT(spec_of_node(), Not(HasSubstr("unschedulable")));
  announce("MovingPods");
  w_.edit("nodes", "a", [](json::object& o) { make_object(o, "spec")["unschedulable"] = true; });
  announce("KubeletReady");
  EXPECT_THAT(spec_of_node(), HasSubstr(R"("unschedulable":true)"));
  EXPECT_THAT(spec_of_node(), HasSubstr("node.kubernetes.io/unschedulable"));
}

TEST_F(ShutdownsTest, AReplacementThatFitsNowhereIsNotAwaitedButStillCounts) {
  deploy({"a"});
  announce("MovingPods");
  set_condition("pods", pending(), "PodScheduled", "False");
  EXPECT_EQ(answer(), Shutdown::kStoppingPods);
  EXPECT_THAT(in_service(), ElementsAre("a"));
  set_condition("nodes", "a", "Ready", "Unknown");
  start_pod_on("b");
  EXPECT_THAT(places(), ElementsAre("b"));
}

TEST_F(ShutdownsTest, APodThatMustNotRunTwiceOnlyLeavesItsService) {
  deploy({"a", "b"}, R"("strategy":{"type":"Recreate"})");
  announce("MovingPods");
  EXPECT_EQ(answer(), Shutdown::kStoppingPods);
  EXPECT_THAT(places(), ElementsAre("a", "b"));
  EXPECT_THAT(in_service(), ElementsAre("b"));
  announce("KubeletReady");
  EXPECT_EQ(in_service().size(), 2U);
}

TEST_F(ShutdownsTest, AMachineThatStopsUnannouncedGetsReplacementsToo) {
  deploy({"a"});
  set_condition("nodes", "a", "MachineUnreachable", "True", "MachineStopped");
  EXPECT_THAT(places(), ElementsAre("", "a"));
  set_condition("nodes", "a", "MachineUnreachable", "False");
  EXPECT_THAT(places(), ElementsAre("a"));
  EXPECT_EQ(answer(), Shutdown::kNone);
}

TEST_F(ShutdownsTest, NothingMovesWithoutTheSetting) {
  enable(false);
  deploy({"a", "b"});
  announce("MovingPods");
  EXPECT_EQ(answer(), Shutdown::kDeclined);
  set_condition("nodes", "a", "MachineUnreachable", "True", "MachineStopped");
  EXPECT_THAT(places(), ElementsAre("a", "b"));
  EXPECT_THAT(spec_of_node(), Not(HasSubstr("unschedulable")));
}

TEST_F(ShutdownsTest, AQuotaWithoutRoomEndsTheWait) {
  deploy({"a"});
  w_.crash();
  EXPECT_FALSE(is_stuck(w_.all("replicasets").at(0), w_.all("pods"), "a"));
  set_condition("replicasets", w_.all("replicasets").at(0).name(), "ReplicaFailure", "True");
  EXPECT_TRUE(is_stuck(w_.all("replicasets").at(0), w_.all("pods"), "a"));
}

TEST_F(ShutdownsTest, TheOnlyCopyOfAPushedImageIsAwaited) {
  auto push = [this](const std::string& holders) {
    w_.c.store.put(pushed::kind(), "d",
                   parse(R"({"metadata":{"name":"web"},"spec":{},
        "status":{"keepers":["a","b"],"holders":)" +
                         holders + "}}"));
    run();
  };
  push(R"([{"node":"a"}])");
  announce("MovingPods");
  EXPECT_EQ(answer(), Shutdown::kMovingPods);
  push(R"([{"node":"a"},{"node":"b"}])");
  EXPECT_EQ(answer(), Shutdown::kStoppingPods);
}

}  // namespace
}  // namespace kubus::controllers::shutdowns
