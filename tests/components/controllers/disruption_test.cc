// Tests evictions against PodDisruptionBudgets, and workloads against ResourceQuotas, with a
// complete store.
#include "schemas/lib/codec/codec.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::seconds;
using store::testing::Got;
using store::testing::StoreWorld;

struct Disruptions : ::testing::Test {
  Disruptions() { w.run(); }

  void replica_set(int replicas, const std::string& containers = R"([{"name":"c","image":"i"}])") {
    auto made = w.api.create(
        "replicasets", "default",
        R"({"metadata":{"name":"web"},"spec":{"replicas":)" + std::to_string(replicas) +
            R"(,"selector":{"matchLabels":{"app":"web"}},"template":{"metadata":)"
            R"({"labels":{"app":"web"}},"spec":{"containers":)" +
            containers + "}}}}");
    ASSERT_TRUE(made) << made.message();
    w.run();
  }
  void budget(const std::string& spec, const std::string& name = "web") {
    auto made =
        w.api.create("poddisruptionbudgets", "default",
                     R"({"metadata":{"name":")" + name +
                         R"("},"spec":{"selector":{"matchLabels":{"app":"web"}},)" + spec + "}}");
    ASSERT_TRUE(made) << made.message();
    w.run();
  }
  std::vector<std::string> pods() {
    std::vector<std::string> out;
    for (const auto& p : w.api.list("pods", "default").items)
      out.emplace_back(p.at("metadata").at("name").as_string());
    return out;
  }
  void make_ready(const std::string& pod, bool ready = true) {
    auto done =
        w.api.patch("pods", "default", pod,
                    R"({"status":{"phase":"Running","conditions":[{"type":"Ready","status":")" +
                        std::string(ready ? "True" : "False") + R"("}]}})",
                    "status");
    ASSERT_TRUE(done) << done.message();
  }
  void make_all_ready() {
    for (const std::string& pod : pods()) make_ready(pod);
    w.run();
  }
  Got evict(const std::string& pod, bool dry_run = false) {
    auto request = StoreWorld::request(wire::Verb::Create, "pods", "default", pod);
    wire::OperationT& op = *request.operations[0];
    op.subresource = "eviction";
    op.return_object = false;
    const auto& kind = *schema::builtin_registry().by_kind("policy", "v1", "Eviction");
    op.object = *codec::from_value(
        kind, boost::json::object{{"metadata", boost::json::object{{"name", pod}}}}, nullptr);
    request.dry_run = dry_run;
    return w.api.call(std::move(request));
  }
  // "allowed/healthy/desired/expected"
  std::string status(const std::string& name = "web") {
    Got b = w.api.get("poddisruptionbudgets", "default", name);
    std::string out;
    for (const char* key :
         {"disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"})
      out += (out.empty() ? "" : "/") + boost::json::serialize(b.at(std::string("status.") + key));
    return out;
  }

  World w{1, {"replicaset", "disruption"}};
};

TEST_F(Disruptions, ABudgetAllowsAFewEvictionsAtATime) {
  replica_set(3);
  budget(R"("maxUnavailable":"30%")");
  EXPECT_EQ(status(), "0/0/2/3");
  make_all_ready();
  EXPECT_EQ(status(), "1/3/2/3");
  std::vector<std::string> all = pods();
  ASSERT_TRUE(evict(all[0], true));
  ASSERT_TRUE(evict(all[0]));
  // The controller has seen neither the eviction nor the Pod's end.
  Got second = evict(all[1]);
  EXPECT_EQ(second.code(), Code::kTooManyRequests);
  EXPECT_EQ(second.message(), "Cannot evict pod as it would violate the pod's disruption budget.");
  ASSERT_EQ(second.status.error().causes.size(), 1u);
  EXPECT_EQ(second.status.error().causes[0].reason, "DisruptionBudget");
  w.run();
  EXPECT_EQ(status(), "0/2/2/3");
  EXPECT_EQ(evict(all[1]).code(), Code::kTooManyRequests);
  make_all_ready();
  EXPECT_EQ(status(), "1/3/2/3");
  EXPECT_TRUE(evict(all[1]));
}

TEST_F(Disruptions, PodsThatAreNotReadyFollowThePolicy) {
  replica_set(2);
  budget(R"("minAvailable":2)");
  make_all_ready();
  std::vector<std::string> all = pods();
  make_ready(all[0], false);
  w.run();
  EXPECT_EQ(status(), "0/1/2/2");
  EXPECT_EQ(evict(all[0]).code(), Code::kTooManyRequests) << "the application is disrupted already";
  ASSERT_TRUE(w.api.patch("poddisruptionbudgets", "default", "web",
                          R"({"spec":{"unhealthyPodEvictionPolicy":"AlwaysAllow"}})"));
  EXPECT_TRUE(evict(all[0]));
  EXPECT_EQ(evict(all[1]).code(), Code::kTooManyRequests);
}

TEST_F(Disruptions, TwoBudgetsOnAPodAreAnError) {
  replica_set(1);
  budget(R"("minAvailable":0)");
  budget(R"("minAvailable":0)", "other");
  make_all_ready();
  Got refused = evict(pods()[0]);
  EXPECT_EQ(refused.code(), Code::kInternal);
  EXPECT_NE(refused.message().find("more than one PodDisruptionBudget"), std::string::npos);
}

TEST_F(Disruptions, ABudgetThatIsNotProcessedYetRefuses) {
  replica_set(1);
  make_all_ready();
  w.crash();
  budget(R"("minAvailable":0)");
  Got refused = evict(pods()[0]);
  EXPECT_EQ(refused.code(), Code::kTooManyRequests);
  EXPECT_EQ(refused.status.error().retry_after_seconds, 10);
  w.start();
  w.run();
  EXPECT_TRUE(evict(pods()[0]));
}

TEST_F(Disruptions, AReplicaSetReportsAQuotaAndContinuesLater) {
  ASSERT_TRUE(w.api.create("resourcequotas", "default",
                           R"({"metadata":{"name":"q"},"spec":{"hard":{"pods":"2"}}})"));
  replica_set(5);
  EXPECT_EQ(pods().size(), 2u);
  auto conditions = w.api.get("replicasets", "default", "web").at("status.conditions");
  ASSERT_TRUE(conditions.is_array());
  EXPECT_EQ(conditions.at(0).at("reason"), "FailedCreate");
  EXPECT_NE(boost::json::serialize(conditions).find("exceeded quota: q, requested: pods=1"),
            std::string::npos);
  uint64_t before = w.revision();
  w.run(seconds(60));
  EXPECT_LT(w.revision() - before, 60u) << "it backs off";
  ASSERT_TRUE(w.api.patch("resourcequotas", "default", "q", R"({"spec":{"hard":{"pods":"9"}}})"));
  w.run(seconds(120));
  EXPECT_EQ(pods().size(), 5u);
}

TEST(ReplicaFailure, EndsWhenTheSetIsScaledToFitItsQuota) {
  World w(1, {"replicationcontroller"});
  ASSERT_TRUE(w.api.create("resourcequotas", "default",
                           R"({"metadata":{"name":"q"},"spec":{"hard":{"pods":"2"}}})"));
  ASSERT_TRUE(
      w.api.create("replicationcontrollers", "default",
                   R"({"metadata":{"name":"r"},"spec":{"replicas":3,"template":{"metadata":)"
                   R"({"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}})"));
  auto fails = [&] {
    w.run();
    auto status = w.api.get("replicationcontrollers", "default", "r").at("status");
    return boost::json::serialize(status).find("ReplicaFailure") != std::string::npos;
  };
  EXPECT_TRUE(fails());
  w.run(std::chrono::minutes(5));
  ASSERT_TRUE(w.api.patch("replicationcontrollers", "default", "r", R"({"spec":{"replicas":4}})"));
  EXPECT_TRUE(fails());
  EXPECT_EQ(w.api.get("replicationcontrollers", "default", "r").at("status.observedGeneration"), 2)
      << "the status doesn't wait for the next attempt";
  ASSERT_TRUE(w.api.patch("replicationcontrollers", "default", "r", R"({"spec":{"replicas":2}})"));
  EXPECT_FALSE(fails());
}

}  // namespace
}  // namespace kubus::controllers::testing
