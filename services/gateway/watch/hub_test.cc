#include "services/gateway/watch/hub.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::gateway {
namespace {

using kit::testing::kind;
using std::chrono::seconds;

TEST(WatchChannel, RestartsOnceIfItsKindHasNotChangedSinceTheHorizon) {
  kit::testing::Cluster c;
  bus::Ports ports = c.host("gateway").ports();
  kit::Client client{ports, c.client_options("gateway")};
  c.put("pods", "d", R"({"metadata":{"name":"old"}})");
  for (const char* name : {"a", "b"})
    c.put("configmaps", "d", R"({"metadata":{"name":")" + std::string(name) + "\"}}");
  c.store.compact(Revision(3));
  WatchChannel channel(ports, client, kind("pods"), Revision(1));
  c.world.run_for(seconds(5));
  EXPECT_EQ(channel.restarts(), 1u);

  c.put("pods", "d", R"({"metadata":{"name":"new"}})");
  c.world.run_for(seconds(1));
  auto event = channel.next(channel.base());
  ASSERT_TRUE(event);
  EXPECT_EQ(event->object().name(), "new");
}

struct WatchRingTest : testing::Test {
  void add(const std::string& resource, const std::string& name, const std::string& data = "") {
    c.put(resource, "d", R"({"metadata":{"name":")" + name + R"("},"data":{"x":")" + data + "\"}}");
    c.world.run_for(seconds(1));
  }

  kit::testing::Cluster c;
  bus::Ports ports = c.host("gateway").ports();
  kit::Client client{ports, c.client_options("gateway")};
};

TEST_F(WatchRingTest, DropsOldEventsThatTheStoreCanDeliver) {
  WatchChannel maps(ports, client, kind("configmaps"), Revision());
  WatchChannel secrets(ports, client, kind("secrets"), Revision());
  for (const char* name : {"a", "b", "c"}) {
    add("configmaps", name);
    add("secrets", name);
    c.world.run_for(seconds(200));
  }
  EXPECT_EQ(maps.next(maps.base())->object().name(), "b");
  EXPECT_EQ(secrets.next(secrets.base())->object().name(), "a");
}

TEST_F(WatchRingTest, CountsTheContentOfSecrets) {
  WatchChannel secrets(ports, client, kind("secrets"), Revision());
  for (int i = 0; i < 24; ++i) add("secrets", "s" + std::to_string(i), std::string(1 << 20, 'A'));
  // Each has 768 KiB, so 21 fit.
  EXPECT_EQ(secrets.next(secrets.base())->object().name(), "s3");
}

}  // namespace
}  // namespace kubus::gateway
