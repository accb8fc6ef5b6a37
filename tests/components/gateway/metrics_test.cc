// The API metrics.k8s.io, with nodes that report the usage of their Pods or are silent.
#include <gmock/gmock.h>

#include "services/gateway/testing/exchange.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr const char* kPods = "/apis/metrics.k8s.io/v1beta1/pods";

struct MetricsApi : ::testing::Test {
  MetricsApi() {
    for (const char* node : {"a", "silent"}) w.api.create_node(node);
    pod("web", "a", R"("app":"web")");
    pod("new", "a", "");
    pod("lost", "silent", R"("app":"web")");
    bus::Ports ports = w.api.host("node").ports();
    usage_ = ports.bus.subscribe(
        bus::Pattern::given(w.api.subjects.stats("kubelet", "a").str()),
        [ports](const bus::Message& m) {
          constexpr std::string_view kUsage =
              R"({"atMs":1800000000000,"node":{"cpuMilli":1500,"memoryBytes":1048576,"windowMs":9500},
                  "pods":[{"namespace":"default","name":"web","windowMs":10250,"containers":[
                              {"name":"c","cpuMilli":250,"memoryBytes":2048},
                              {"name":"d","cpuMilli":50,"memoryBytes":1024}]},
                          {"namespace":"default","name":"new","windowMs":0,"containers":[
                              {"name":"c","memoryBytes":2048}]}]})";
          ports.bus.publish(bus::Subject::received(m.reply), as_bytes(kUsage));
        });
  }
  void pod(const std::string& name, const std::string& node, const std::string& labels) {
    auto made = w.api.create("pods", "default",
                             R"({"metadata":{"name":")" + name + R"(","labels":{)" + labels +
                                 R"(}},"spec":{"nodeName":")" + node +
                                 R"(","containers":[{"name":"c","image":"i"}]}})");
    EXPECT_TRUE(made) << made.message();
  }
  std::shared_ptr<FakeExchange> get(const std::string& target, const std::string& accept = "",
                                    const std::string& user = "") {
    auto exchange = std::make_shared<FakeExchange>("GET", target);
    if (!accept.empty()) exchange->r.headers.emplace("accept", accept);
    if (!user.empty()) exchange->r.peer = {user, {}};
    w.program->gateway().handle(exchange);
    EXPECT_TRUE(w.api.world.run_until([&] { return exchange->finished; }));
    return exchange;
  }

  bus::Instant now() { return w.api.host("node").ports().clock.now(); }

  World w;
  std::unique_ptr<bus::Subscription> usage_;
};

TEST_F(MetricsApi, ReportsTheUsageOfPods) {
  auto list = get(std::string(kPods) + "?labelSelector=app%3Dweb");
  EXPECT_EQ(list->status, 200);
  EXPECT_THAT(list->body,
              HasSubstr(R"("kind":"PodMetricsList","apiVersion":"metrics.k8s.io/v1beta1")"));
  EXPECT_THAT(list->body, HasSubstr(R"("labels":{"app":"web"})"));
  EXPECT_THAT(list->body, HasSubstr(R"("timestamp":"2027-01-15T08:00:00Z","window":"10.25s")"));
  EXPECT_THAT(list->body, HasSubstr(R"({"name":"c","usage":{"cpu":"250m","memory":"2Ki"}})"));
  EXPECT_EQ(json::parse(list->body).at("items").as_array().size(), 1u);
  auto table = get(kPods, "application/json;as=Table;v=v1;g=meta.k8s.io");
  EXPECT_THAT(table->body, HasSubstr(R"("cells":["web","300m","3Ki","10.25s"])"));
  EXPECT_EQ(get("/apis/metrics.k8s.io/v1/pods")->status, 200);
  std::string one = "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/";
  EXPECT_EQ(get(one + "web")->status, 200);
  EXPECT_EQ(get(one + "new")->status, 404) << "measured only once";
  EXPECT_EQ(get(one + "none")->status, 404);
  EXPECT_EQ(get(std::string(kPods) + "?watch=true")->status, 405);
}

TEST_F(MetricsApi, ReportsTheUsageOfNodes) {
  auto list = get("/apis/metrics.k8s.io/v1beta1/nodes");
  EXPECT_THAT(list->body, HasSubstr(R"("window":"9.5s","usage":{"cpu":"1500m","memory":"1Mi"})"));
  EXPECT_EQ(json::parse(list->body).at("items").as_array().size(), 1u);
}

TEST_F(MetricsApi, WaitsOnceForASilentNode) {
  bus::Instant begin = now();
  get(kPods);
  EXPECT_GE(now() - begin, seconds(3));
  begin = now();
  get(kPods);
  EXPECT_LT(now() - begin, seconds(1));
}

TEST_F(MetricsApi, NeedsPermission) {
  auto refused = get(kPods, "", "jane");
  EXPECT_EQ(refused->status, 403);
  EXPECT_THAT(refused->body,
              HasSubstr(R"(cannot list resource \"pods\" in API group \"metrics.k8s.io\")"));
  ASSERT_TRUE(w.api.create("clusterrolebindings", "",
                           R"({"metadata":{"name":"jane"},"subjects":[{"kind":"User",
                               "name":"jane"}],"roleRef":{"kind":"ClusterRole","name":"view"}})"));
  EXPECT_EQ(get(kPods, "", "jane")->status, 200);
  EXPECT_EQ(get("/apis/metrics.k8s.io/v1beta1/nodes", "", "jane")->status, 403);
}

}  // namespace
}  // namespace kubus::gateway::testing
