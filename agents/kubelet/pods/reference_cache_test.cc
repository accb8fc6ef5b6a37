#include "agents/kubelet/pods/reference_cache.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "bus/kit/testing/fake_store.h"
#include "bus/sim/world.h"

namespace kubus::kubelet {
namespace {

TEST(ReferenceCache, FetchesShareAReadUnlessANoticeCameBetween) {
  bus::sim::World world(1);
  kit::testing::FakeStore store(world.add_host("store").ports(), ClusterName("c"));
  store.put(schema::builtin_kind("", "configmaps"), "default",
            boost::json::parse(R"({"metadata":{"name":"s"}})"));
  bus::Ports ports = world.add_host("kubelet").ports();
  kit::Client client(ports, {.cluster = ClusterName("c"), .actor = Actor("kubelet:n1")});
  LastKnown known(ports, "");
  ReferenceCache cache(ports, client, known);
  world.run_for(std::chrono::seconds(1));

  const RefKey key{"configmaps", "s"};
  int served = 0;
  for (int pod = 0; pod < 50; ++pod) {
    if (pod == 25) cache.invalidate("default", key);
    cache.hold("default", {key});
    cache.fetch("default", {key}, [&](const Status& status) {
      if (status && cache.lookup("default")(key)) ++served;
    });
  }
  world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(served, 50);
  EXPECT_EQ(store.requests(), 2u);
  EXPECT_TRUE(cache.is_current("default", {key}));
}

}  // namespace
}  // namespace kubus::kubelet
