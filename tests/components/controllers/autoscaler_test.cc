// The autoscaler with a complete store, and a node that reports the load of its Pods.
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

struct AutoscaledStore : World {
  AutoscaledStore() : World(1, {"autoscaler", "replicaset"}) {
    bus::Ports ports = api.host("node").ports();
    usage_ =
        ports.bus.subscribe(bus::Pattern::given(api.subjects.stats("kubelet", "n").str()),
                            [this, ports](const bus::Message& m) {
                              ++asked;
                              std::string text = report(ports.clock.wall_ns() / 1'000'000);
                              ports.bus.publish(bus::Subject::received(m.reply), as_bytes(text));
                            });
    api.create_node("n");
    auto made = api.create("replicasets", "default", R"({"metadata":{"name":"r"},"spec":{
        "replicas":1,"selector":{"matchLabels":{"a":"r"}},
        "template":{"metadata":{"labels":{"a":"r"}},"spec":{"nodeName":"n","containers":[
            {"name":"c","image":"i","resources":{"requests":{"memory":"100Mi"}}}]}}}})");
    EXPECT_TRUE(made) << made.message();
    run();
  }

  // Each Pod uses `used` MiB.
  std::string report(int64_t now_ms) {
    std::string pods;
    for (const std::string& name : names("pods", "default")) {
      pods += std::string(pods.empty() ? "" : ",") + R"({"namespace":"default","name":")" + name +
              R"(","windowMs":10000,"containers":[{"name":"c","cpuMilli":1,"memoryBytes":)" +
              std::to_string(used << 20) + "}]}";
    }
    return R"({"atMs":)" + std::to_string(now_ms) + R"(,"node":{},"pods":[)" + pods + "]}";
  }
  void start_pods() {
    for (const std::string& name : names("pods", "default"))
      api.patch("pods", "default", name, R"({"status":{"phase":"Running"}})", "status");
  }
  void autoscale() {
    auto made = api.create("horizontalpodautoscalers", "default", R"({"metadata":{"name":"h"},
        "spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"r"},
        "maxReplicas":5,"metrics":[{"type":"Resource","resource":{"name":"memory",
            "target":{"type":"Utilization","averageUtilization":50}}}]}})");
    ASSERT_TRUE(made) << made.message();
  }
  int64_t replicas() {
    return api.get("replicasets", "default", "r").at("spec.replicas").as_int64();
  }

  int64_t used = 100;
  int asked = 0;

 private:
  std::unique_ptr<bus::Subscription> usage_;
};

TEST(AutoscalerOnAStore, FollowsTheLoad) {
  AutoscaledStore w;
  w.start_pods();
  w.autoscale();
  w.run(seconds(3));
  EXPECT_EQ(w.replicas(), 2) << "a new autoscaler decides at once";
  w.start_pods();
  w.run(seconds(20));
  EXPECT_EQ(w.replicas(), 4);
  w.start_pods();
  w.used = 10;
  w.run(minutes(4));
  EXPECT_EQ(w.replicas(), 4) << "lower load must last for five minutes";
  w.run(minutes(2));
  EXPECT_EQ(w.replicas(), 1);
  auto status = w.api.get("horizontalpodautoscalers", "default", "h");
  EXPECT_EQ(status.at("status.desiredReplicas").as_int64(), 1);
}

TEST(AutoscalerOnAStore, RequestsTheLoadOnlyForAutoscalers) {
  AutoscaledStore w;
  w.run(minutes(5));
  EXPECT_EQ(w.asked, 0);
  w.autoscale();
  w.run(minutes(1));
  EXPECT_GT(w.asked, 2);
  w.api.remove("horizontalpodautoscalers", "default", "h");
  w.run(seconds(20));
  w.asked = 0;
  w.run(minutes(5));
  EXPECT_EQ(w.asked, 0);
}

}  // namespace
}  // namespace kubus::controllers::testing
