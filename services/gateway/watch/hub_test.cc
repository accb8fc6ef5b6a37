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

}  // namespace
}  // namespace kubus::gateway
