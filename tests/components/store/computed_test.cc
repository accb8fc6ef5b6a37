// Tests reads of kinds that are computed: ComponentStatuses, and the objects behind metrics.
#include "bus/kit/election.h"
#include "bus/kit/informer.h"
#include "schemas/lib/codec/scalars.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

struct Computed : ::testing::Test {
  // A Lease that was renewed now.
  std::string lease(const char* name, const char* holder) {
    int64_t now = w.host("admin").ports().clock.wall_ns() / 1000;
    return std::string(R"({"metadata":{"name":")") + name + R"("},"spec":{"holderIdentity":")" +
           holder + R"(","leaseDurationSeconds":15,"renewTime":")" + codec::format_micro_time(now) +
           "\"}}";
  }
  std::string healthy(const char* component) {
    Got got = w.get("componentstatuses", "", component);
    if (!got) return got.message();
    boost::json::value conditions = got.at("conditions");
    return std::string(conditions.as_array().at(0).as_object().at("status").as_string());
  }

  ApiWorld w;
};

TEST_F(Computed, ComponentsAreHealthyWhileTheirLeaderRenewsItsLease) {
  EXPECT_EQ(healthy("etcd-0"), "True");
  EXPECT_EQ(healthy("scheduler"), "False") << "never ran";
  ASSERT_TRUE(w.create("leases", "kube-system", lease("kube-scheduler", "a")));
  ASSERT_TRUE(w.create("leases", "kube-system", lease("kube-controller-manager", "")));
  EXPECT_EQ(healthy("scheduler"), "True");
  EXPECT_EQ(healthy("controller-manager"), "False") << "resigned";
  w.world.run_for(std::chrono::seconds(20));
  EXPECT_EQ(healthy("scheduler"), "False") << "silent for longer than its lease";
  EXPECT_EQ(w.get("componentstatuses", "", "dns").code(), Code::kNotFound);
}

TEST_F(Computed, ALeaderThatCannotListIsUnhealthy) {
  bus::Ports ports = w.host("leader").ports();
  kit::Client client(ports, w.client_options("scheduler"));
  kit::Election election(
      ports, client, {.lease = "kube-scheduler", .identity = "a"}, [](const kit::Fence&) {}, [] {});
  // The scheduler may not read Secrets.
  auto informer = std::make_unique<kit::Informer>(ports, client,
                                                  kit::InformerOptions{.kind = &kind("secrets")});
  informer->start();
  w.world.run_for(std::chrono::seconds(20));
  EXPECT_TRUE(election.leader());
  EXPECT_EQ(healthy("scheduler"), "False");
  informer.reset();
  w.world.run_for(std::chrono::seconds(6));
  EXPECT_EQ(healthy("scheduler"), "True");
}

TEST_F(Computed, AShortageOfDiskIsReportedWhileLeasesAreRenewed) {
  auto with_disk = [&](uint64_t mib) {
    w.tables().disk_bytes = mib << 20;
    w.restart();
    w.world.run_for(std::chrono::seconds(8));
    return boost::json::serialize(
        w.get("namespaces", "", "kube-system").at("metadata.annotations"));
  };
  EXPECT_EQ(with_disk(300), "null");
  EXPECT_EQ(with_disk(200), R"({"kubus.io/store-disk":"low"})");
  EXPECT_EQ(with_disk(100), R"({"kubus.io/store-disk":"full"})");
  EXPECT_TRUE(w.create("leases", "kube-system", lease("kube-scheduler", "a"), "scheduler"));
  EXPECT_EQ(with_disk(300), R"({"kubus.io/store-disk":"low"})");
  EXPECT_EQ(with_disk(400).find("store-disk"), std::string::npos);
}

TEST_F(Computed, ComponentsCanBeListedButNotWritten) {
  Got all = w.list("componentstatuses", "");
  ASSERT_TRUE(all) << all.message();
  EXPECT_EQ(all.items.size(), 3u);
  EXPECT_EQ(w.list("componentstatuses", "", "", "metadata.name=etcd-0").items.size(), 1u);
  EXPECT_EQ(w.create("componentstatuses", "", R"({"metadata":{"name":"x"}})").code(),
            Code::kMethodNotAllowed);
}

TEST_F(Computed, HealthDoesNotDependOnTheLeadersClock) {
  w.host("admin").jump_wall_clock(std::chrono::minutes(-30));
  ASSERT_TRUE(w.create("leases", "kube-system", lease("kube-scheduler", "a")));
  EXPECT_EQ(healthy("scheduler"), "True");
  w.host("admin").jump_wall_clock(std::chrono::hours(48));
  ASSERT_TRUE(w.create("leases", "kube-system", lease("kube-controller-manager", "a")));
  w.world.run_for(std::chrono::seconds(20));
  EXPECT_EQ(healthy("controller-manager"), "False");
}

}  // namespace
}  // namespace kubus::store::testing
