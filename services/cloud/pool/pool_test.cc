// Load balancers from the cluster's own range, with the whole controller on a simulated bus.
#include "services/cloud/pool/pool.h"

#include <gtest/gtest.h>

#include "services/cloud/testing/world.h"

namespace kubus::cloud {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Node;

struct PoolTest : ::testing::Test {
  explicit PoolTest(const char* ranges = "10.77.0.200-10.77.0.202")
      : w({.ranges = *ip::parse_range_list(ranges), .node = "a"}) {
    for (const char* name : {"a", "b", "c"}) w.node(name, std::string("10.77.0.") + name[0]);
  }
  testing::World w;
};

TEST_F(PoolTest, GivesEachServiceAnAddressAndANode) {
  Node a(w, "a"), b(w, "b"), c(w, "c");
  w.service("one");
  w.service("two");
  w.service("inside", "", "ClusterIP");
  w.run();
  EXPECT_EQ(w.ingress("one"), "10.77.0.200");
  EXPECT_EQ(w.ingress("two"), "10.77.0.201");
  EXPECT_EQ(w.ingress("inside"), "");
  // Node a has the control plane, so the others get addresses first.
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/one b, 10.77.0.201 d/two c");
  EXPECT_EQ(w.events(),
            (std::set<std::string>{"EnsuringLoadBalancer", "EnsuredLoadBalancer", "NodeAssigned"}));
  EXPECT_EQ(w.at(w.get("one"), "/metadata/finalizers/0"),
            "service.kubernetes.io/load-balancer-cleanup");
}

struct GatewayPoolTest : PoolTest {
  GatewayPoolTest() { gateway_class("kubus.io/ingress", "false"); }
  void gateway_class(const std::string& controller, const std::string& for_all) {
    w.put("gatewayclasses", "gateway.networking.k8s.io", "",
          R"({"metadata":{"name":"c","annotations":{"kubus.io/own-addresses":")" + for_all +
              R"("}},"spec":{"controllerName":")" + controller + "\"}}");
  }
  void gateway(const std::string& name, const std::string& addresses) {
    w.put("gateways", "gateway.networking.k8s.io", "d",
          R"({"metadata":{"name":")" + name + R"("},"spec":{"gatewayClassName":"c","addresses":[)" +
              addresses + "]}}");
    w.run(seconds(6));
  }
  void lease(const std::string& node, const std::string& own_addresses) {
    w.put("leases", "coordination.k8s.io", "kube-system",
          R"({"metadata":{"name":"ingress-)" + node +
              R"(","annotations":{"kubus.io/own-addresses":")" + own_addresses +
              R"("}},"spec":{"holderIdentity":")" + node + "\"}}");
    w.run();
  }
};

TEST_F(GatewayPoolTest, PlacesTheAddressOnlyOnANodeThatServesIt) {
  Node a(w, "a"), b(w, "b"), c(w, "c");
  lease("b", "");
  gateway("g", R"({"value":"10.77.0.200"})");
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/g ");
  lease("c", "true");
  lease("a", "true");
  w.crash();
  w.start();
  w.run(seconds(30));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/g c");
  lease("c", "");
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/g a");
}

TEST_F(GatewayPoolTest, FollowsTheRequestsOfGatewaysAndTheirClass) {
  w.node("d", "10.77.0.200");
  gateway("all", R"({"type":"IPAddress"})");
  gateway("node", R"({"value":"10.77.0.201"},{"value":"10.77.0.200"})");
  gateway("fixed", R"({"value":"10.77.0.202"})");
  EXPECT_TRUE(w.events().empty());
  gateway("late", R"({"value":"10.77.0.202"})");
  EXPECT_EQ(w.addresses(), "10.77.0.202 d/fixed ");
  EXPECT_TRUE(w.events().contains("AddressNotAssigned"));
  gateway_class("kubus.io/ingress", "true");
  w.run();
  EXPECT_EQ(w.addresses(), "10.77.0.201 d/all , 10.77.0.202 d/fixed ");
  gateway_class("example.com/other", "true");
  w.run();
  EXPECT_EQ(w.addresses(), "");
}

TEST_F(PoolTest, WaitsForALateNodeBeforeItChoosesThatOfTheControlPlane) {
  Node a(w, "a");
  w.service("one");
  w.run(seconds(2));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/one ");
  Node b(w, "b");
  w.run();
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/one b");
}

TEST_F(PoolTest, ChoosesTheNodeOfTheControlPlaneIfNoOtherSpeaks) {
  Node a(w, "a");
  w.service("one");
  w.run(seconds(6));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/one a");
}

TEST_F(PoolTest, ReleasesTheAddressOfADeletedOrChangedService) {
  Node b(w, "b");
  w.service("one");
  w.service("two");
  w.run();
  w.remove_service("one");
  w.service("two", "", "ClusterIP");
  w.run();
  EXPECT_EQ(w.addresses(), "");
  EXPECT_TRUE(w.at(w.get("one"), "/metadata/finalizers").is_null());
  EXPECT_TRUE(w.at(w.get("two"), "/metadata/finalizers").is_null());
  EXPECT_EQ(w.ingress("two"), "");
  EXPECT_TRUE(w.events().contains("DeletedLoadBalancer"));
}

TEST_F(PoolTest, AssignsARequestedAddressOnlyOnce) {
  w.service("one", R"(,"loadBalancerIP":"10.77.0.202")");
  w.run();
  EXPECT_EQ(w.ingress("one"), "10.77.0.202");
  w.service("two", R"(,"loadBalancerIP":"10.77.0.202")");
  w.service("three", R"(,"loadBalancerIP":"10.9.9.9")");
  w.run();
  EXPECT_EQ(w.ingress("two") + w.ingress("three"), "");
  EXPECT_TRUE(w.events().contains("SyncLoadBalancerFailed"));
  w.remove_service("one");
  w.run(seconds(10));
  EXPECT_EQ(w.ingress("two"), "10.77.0.202");
  w.service("two", R"(,"loadBalancerIP":"10.77.0.200")");
  w.run();
  EXPECT_EQ(w.ingress("two"), "10.77.0.200");
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/two ");
}

TEST_F(PoolTest, GivesAFreedAddressToAServiceThatWaits) {
  for (const char* name : {"one", "two", "three", "four"}) w.service(name);
  w.run();
  int served = 0;
  for (const char* name : {"one", "two", "three", "four"}) served += !w.ingress(name).empty();
  EXPECT_EQ(served, 3);
  w.remove_service("one");
  w.run(seconds(3));
  for (const char* name : {"two", "three", "four"}) EXPECT_NE(w.ingress(name), "") << name;
}

TEST_F(PoolTest, IgnoresServicesOfOtherClasses) {
  w.service("one", R"(,"loadBalancerClass":"example.org/other")");
  w.service("two", R"(,"loadBalancerClass":"kubus.io/local")");
  w.run();
  EXPECT_EQ(w.ingress("one"), "");
  EXPECT_TRUE(w.at(w.get("one"), "/metadata/finalizers").is_null());
  EXPECT_EQ(w.ingress("two"), "10.77.0.200");
}

TEST_F(PoolTest, KeepsAddressesWhenItIsRestartedAtAnyTime) {
  for (int round = 0; round < 20; ++round) {
    w.service("s" + std::to_string(round % 3));
    w.run(milliseconds(3 * round));
    w.crash();
    w.start();
  }
  w.run(seconds(30));
  std::set<std::string> all{w.ingress("s0"), w.ingress("s1"), w.ingress("s2")};
  EXPECT_EQ(all, (std::set<std::string>{"10.77.0.200", "10.77.0.201", "10.77.0.202"}));
}

TEST_F(PoolTest, MovesAnAddressWithinTwoSecondsAfterItsNodeFailed) {
  Node a(w, "a"), c(w, "c");
  auto b = std::make_unique<Node>(w, "b");
  w.service("web");
  w.run(seconds(30));
  ASSERT_EQ(w.addresses(), "10.77.0.200 d/web b");
  b.reset();
  w.run(milliseconds(900));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web b");  // some heartbeats may be lost
  w.run(milliseconds(600));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web c");
  b = std::make_unique<Node>(w, "b");
  w.run(seconds(30));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web c");  // a move breaks connections
}

TEST_F(PoolTest, CountsSilenceOnlyWhileItListens) {
  Node b(w, "b"), c(w, "c");
  w.service("web");
  w.run(seconds(30));
  ASSERT_EQ(w.addresses(), "10.77.0.200 d/web b");
  w.c.host("cloud").pause();
  w.run(seconds(5));
  w.c.host("cloud").resume();
  w.run(seconds(5));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web b");
  w.c.world.restart_server(seconds(5));
  w.run(seconds(20));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web b");
}

TEST_F(PoolTest, FollowsLocalEndpoints) {
  Node a(w, "a"), b(w, "b"), c(w, "c");
  w.service("web", R"(,"externalTrafficPolicy":"Local")");
  w.endpoint("web", "c");
  w.run();
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web c");
  w.endpoint("web", "a");
  w.run(milliseconds(100));
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web a");
}

TEST_F(PoolTest, ChoosesNodesInTheAddressNetwork) {
  Node b(w, "b", "192.168.1.0/24"), c(w, "c", "192.168.1.0/24 10.77.0.0/24");
  w.service("web");
  w.run();
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/web c");
}

TEST_F(PoolTest, RemovesAddressesWhoseServiceIsGone) {
  Node b(w, "b");
  w.put("loadbalanceraddresses", "kubus.io", "",
        R"({"metadata":{"name":"10.77.0.200"},"spec":{"service":"d/gone","serviceUID":"7"}})");
  w.run();
  EXPECT_EQ(w.addresses(), "");
}

TEST_F(PoolTest, LeavesOutFamiliesThatTheRangeLacks) {
  w.service("both", R"(,"ipFamilies":["IPv6","IPv4"])");
  w.service("six", R"(,"ipFamilies":["IPv6"])");
  w.run();
  EXPECT_EQ(w.ingress("both"), "10.77.0.200");
  EXPECT_EQ(w.ingress("six"), "");
  EXPECT_TRUE(w.events().contains("SyncLoadBalancerFailed"));
}

struct DualStackPool : PoolTest {
  DualStackPool() : PoolTest("10.77.0.200/30,fd77::/64") {}
};

TEST_F(DualStackPool, GivesAnAddressOfEachFamily) {
  Node b(w, "b"), c(w, "c", "fd77::/64");
  w.service("one", R"(,"ipFamilies":["IPv6","IPv4"])");
  w.run();
  EXPECT_EQ(w.ingress("one"), "fd77::1 10.77.0.200");
  EXPECT_EQ(w.addresses(), "10.77.0.200 d/one b, fd77::1 d/one c");
  w.service("one", R"(,"ipFamilies":["IPv6"],"loadBalancerIP":"FD77::9")");
  w.run();
  EXPECT_EQ(w.addresses(), "fd77::9 d/one c");
}

}  // namespace
}  // namespace kubus::cloud
