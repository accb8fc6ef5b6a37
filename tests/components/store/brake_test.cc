// Tests that writes without end are slowed down and reported, and that normal work is not.
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "bus/kit/reports.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

class BrakeTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(w.create("configmaps", "default", named("m"))); }

  static std::string named(const std::string& name) {
    return R"({"metadata":{"name":")" + name + "\"}}";
  }
  std::string next_label() {
    return R"({"metadata":{"labels":{"n":")" + std::to_string(++writes) + "\"}}}";
  }
  Got rewrite(const std::string& actor, const std::string& name = "m") {
    return w.patch("configmaps", "default", name, next_label(), "", actor);
  }
  // Returns how many of that many writes pass.
  template <class F>
  static int passing(int attempts, const F& write) {
    int passed = 0;
    for (int i = 0; i < attempts; ++i) {
      Got got = write();
      EXPECT_TRUE(got || got.code() == Code::kTooManyRequests) << got.message();
      passed += got ? 1 : 0;
    }
    return passed;
  }
  boost::json::array braked() {
    Buffer message = kit::encode_report(kit::Report::kStoreStatistics, w.store().statistics());
    boost::json::value received = *kit::decode_report(kit::Report::kStoreStatistics, message);
    EXPECT_EQ(received, boost::json::value(w.store().statistics()));
    return received.at("braked").as_array();
  }

  static std::string workload_spec(int replicas) {
    return R"("spec":{"replicas":)" + std::to_string(replicas) +
           R"(,"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},)"
           R"("spec":{"containers":[{"name":"c","image":"i"}]}}})";
  }
  Got create_workload(const char* resource, int replicas) {
    return w.create(resource, "default",
                    R"({"metadata":{"name":"web"},)" + workload_spec(replicas) + "}");
  }
  Got create_owned(const char* resource, const Got& owner, const std::string& owner_kind,
                   const std::string& spec) {
    return w.create(
        resource, "default",
        R"({"metadata":{"name":"web-)" + std::to_string(++writes) +
            R"(","ownerReferences":[{"apiVersion":"apps/v1","controller":true,"kind":")" +
            owner_kind + R"(","name":"web","uid":")" + owner.text("metadata.uid") + "\"}]}," +
            spec + "}",
        "controllers");
  }
  Got create_pod_of(const Got& replica_set) {
    return create_owned("pods", replica_set, "ReplicaSet",
                        R"("spec":{"containers":[{"name":"c","image":"i"}]})");
  }

  StoreWorld w;
  int writes = 0;
};

TEST_F(BrakeTest, ALoopIsSlowedDownUntilAPersonChangesTheObject) {
  EXPECT_LT(passing(500, [&] { return rewrite("controllers"); }), 320);
  Got refused = rewrite("controllers");
  ASSERT_EQ(refused.code(), Code::kTooManyRequests);
  EXPECT_GT(refused.status.error().retry_after_seconds.value_or(0), 0);
  ASSERT_EQ(braked().size(), 1u);
  EXPECT_EQ(braked()[0].at("what"), "rewrites configmap/m in namespace default again and again");
  EXPECT_EQ(braked()[0].at("writers"), boost::json::array({"controllers"}));
  EXPECT_TRUE(w.create("configmaps", "default", named("other"), "controllers"));
  EXPECT_TRUE(rewrite("admin"));
  EXPECT_TRUE(rewrite("controllers"));
  EXPECT_TRUE(braked().empty());
}

TEST_F(BrakeTest, ALoopGetsFewWritesInTheLongRunAndIsForgivenAfterItsEnd) {
  auto loop_for = [&](std::chrono::hours time) {
    int passed = 0;
    bus::Clock& clock = w.host("store").ports().clock;
    for (bus::Instant end = clock.now() + time; clock.now() < end && passed < 1000;) {
      Got got = rewrite("controllers");
      passed += got ? 1 : 0;
      if (!got) w.world.run_for(std::chrono::seconds(*got.status.error().retry_after_seconds));
    }
    return passed;
  };
  loop_for(std::chrono::hours(1));
  int passed = loop_for(std::chrono::hours(1));
  EXPECT_GT(passed, 50);
  EXPECT_LT(passed, 250);
  w.world.run_for(std::chrono::minutes(22));
  EXPECT_TRUE(braked().empty());
  EXPECT_EQ(passing(20, [&] { return rewrite("controllers"); }), 20);
}

TEST_F(BrakeTest, WritersThatFightShareOneAccountAndOthersPass) {
  ASSERT_TRUE(w.create_node("n1"));
  auto write = [&](const char* actor) {
    return w.patch("nodes", "", "n1", next_label(), "", actor);
  };
  EXPECT_LT(passing(500, [&] { return write(writes % 2 == 0 ? "controllers" : "kubelet:n1"); }),
            320);
  ASSERT_EQ(braked().size(), 1u);
  EXPECT_EQ(braked()[0].at("writers"), boost::json::array({"controllers", "kubelet:n1"}));
  EXPECT_TRUE(w.remove("nodes", "", "n1", "controllers"));
}

TEST_F(BrakeTest, ALoopOverSeveralObjectsDoesNotPayForItself) {
  ASSERT_TRUE(w.create("configmaps", "default", named("n")));
  EXPECT_LT(passing(1000, [&] { return rewrite("controllers", writes % 2 == 0 ? "m" : "n"); }),
            700);
  EXPECT_EQ(braked().size(), 2u);
}

TEST_F(BrakeTest, PeopleAndSteadyWritersAreNotSlowedDown) {
  EXPECT_EQ(passing(1200, [&] { return rewrite("admin"); }), 1200);
  auto steady = [&] {
    w.world.run_for(std::chrono::seconds(1));
    return rewrite("controllers");
  };
  EXPECT_EQ(passing(400, steady), 400);
}

TEST_F(BrakeTest, ABigWorkloadIsNotSlowedDown) {
  Got set = create_workload("replicasets", 500);
  ASSERT_TRUE(set) << set.message();
  auto step = [&] {
    EXPECT_TRUE(create_pod_of(set));
    EXPECT_TRUE(rewrite("controllers"));
    return rewrite("controllers");
  };
  EXPECT_EQ(passing(500, step), 500);
  EXPECT_TRUE(braked().empty());
}

TEST_F(BrakeTest, CreationsThatAQuotaRefusesDoNotCount) {
  Got owner = create_workload("replicasets", 1);
  ASSERT_TRUE(w.create("resourcequotas", "default",
                       R"({"metadata":{"name":"q"},"spec":{"hard":{"pods":"0"}}})"));
  for (int i = 0; i < 100; ++i) ASSERT_EQ(create_pod_of(owner).code(), Code::kForbidden);
  ASSERT_TRUE(w.remove("resourcequotas", "default", "q"));
  EXPECT_TRUE(create_pod_of(owner));
  EXPECT_TRUE(braked().empty());
}

TEST_F(BrakeTest, ReplicaSetsWithoutEndAreSlowedDown) {
  Got web = create_workload("deployments", 1);
  auto create = [&] { return create_owned("replicasets", web, "Deployment", workload_spec(1)); };
  EXPECT_LT(passing(100, create), 60);
  ASSERT_EQ(braked().size(), 1u);
  EXPECT_EQ(braked()[0].at("what"),
            "creates replicasets for deployment/web in namespace default without end");
}

TEST_F(BrakeTest, PodsWithoutEndAreSlowedDownUntilTheWorkloadChanges) {
  Got set = create_workload("replicasets", 2);
  EXPECT_LT(passing(100, [&] { return create_pod_of(set); }), 65);
  ASSERT_TRUE(w.patch("replicasets", "default", "web", R"({"spec":{"replicas":3}})"));
  EXPECT_EQ(passing(3, [&] { return create_pod_of(set); }), 3);
}

}  // namespace
}  // namespace kubus::store::testing
