#include "agents/network/routes/plan.h"

#include <gtest/gtest.h>

#include "agents/network/testing/kernel.h"

namespace kubus::network {
namespace {

using testing::FakeKernel;
using testing::ip;
using testing::range;

const Cluster kCluster{"a", "vx", {range("10.244.0.0/16")}};
const Path kLan{Path::Kind::kSegment, "eth0", 1500}, kFar{Path::Kind::kRouted, "eth0", 1400},
    kOwn{Path::Kind::kHere, "", 0};

struct PlanTest : ::testing::Test {
  PlanTest() {
    kernel.paths = {{ip("10.0.0.1"), kOwn}, {ip("10.0.0.2"), kLan}, {ip("10.9.0.3"), kFar}};
  }
  State planned() {
    return plan(kCluster, machines,
                [this](const ip::Address& address) { return kernel.path_to(address); });
  }
  void apply() {
    State wanted = planned();
    Status s = carry_out(wanted, kernel);
    ASSERT_TRUE(s) << s.error().message;
    EXPECT_EQ(kernel.state, wanted);
  }
  Machines machines{{"a", {ip("10.0.0.1"), range("10.244.1.0/24")}},
                    {"b", {ip("10.0.0.2"), range("10.244.2.0/24")}},
                    {"c", {ip("10.9.0.3"), range("10.244.3.0/24")}}};
  FakeKernel kernel;
};

TEST_F(PlanTest, MachinesOnTheSegmentHaveADirectRouteOthersTheTunnel) {
  State state = planned();
  EXPECT_EQ(state.tunnel, (Tunnel{"vx", 0x0af400, ip("10.244.1.0")}));
  EXPECT_EQ(state.machines,
            (std::map<ip::Address, ip::Address>{{ip("10.244.3.0"), ip("10.9.0.3")}}));
  EXPECT_EQ(state.routes,
            (std::map<ip::Range, Route>{{range("10.244.2.0/24"), {"eth0", ip("10.0.0.2"), 0}},
                                        {range("10.244.3.0/24"), {"vx", ip("10.244.3.0"), 1350}}}));
}

TEST_F(PlanTest, TheTunnelCanBeUsedForAll) {
  Cluster cluster = kCluster;
  cluster.vxlan_only = true;
  State state = plan(cluster, machines, [](const ip::Address&) { return kLan; });
  EXPECT_EQ(state.machines.size(), 2u);
  EXPECT_EQ(state.routes[range("10.244.2.0/24")], (Route{"vx", ip("10.244.2.0"), 1450}));
}

TEST_F(PlanTest, AGuestHasADirectRouteOrNone) {
  machines["b"].is_guest = machines["c"].is_guest = true;
  Cluster cluster = kCluster;
  cluster.vxlan_only = true;
  State state = plan(cluster, machines, [this](const auto& to) { return kernel.path_to(to); });
  EXPECT_EQ(state.routes.size(), 1u);
  EXPECT_EQ(state.routes[range("10.244.2.0/24")], (Route{"eth0", ip("10.0.0.2"), 0, true}));
  EXPECT_EQ(machines_from(to_text(machines)), machines);
}

TEST_F(PlanTest, AMachineAloneNeedsNothing) {
  machines.erase("b");
  machines.erase("c");
  machines["hollow-0"] = {ip("10.0.0.1"), range("10.244.9.0/24")};  // simulated here
  EXPECT_EQ(planned(), State());
}

TEST_F(PlanTest, OnlyTheClustersPodRangeIsRouted) {
  machines["b"].pods = range("0.0.0.0/0");
  machines["c"].pods = range("192.0.2.0/24");
  EXPECT_EQ(planned(), State());
}

TEST_F(PlanTest, WithoutAnOwnRangeOnlyDirectRoutesWork) {
  machines.erase("a");
  State state = planned();
  EXPECT_FALSE(state.tunnel);
  EXPECT_EQ(state.routes.size(), 1u);
}

TEST_F(PlanTest, TheKernelFollowsEachChangeAndNothingElseIsWritten) {
  apply();
  int changes = kernel.changes;
  apply();
  EXPECT_EQ(kernel.changes, changes);
  kernel.paths[ip("10.0.0.2")] = kFar;  // b moved behind a router
  apply();
  kernel.paths[ip("10.9.0.3")] = kLan;  // c moved here
  apply();
  EXPECT_EQ(kernel.state.machines.count(ip("10.244.3.0")), 0u);
  machines["b"].address = ip("10.9.0.3");
  apply();
  machines.erase("b");
  machines.erase("c");
  apply();
  EXPECT_EQ(kernel.state, State());
}

TEST_F(PlanTest, WhatOthersChangeIsRepaired) {
  apply();
  kernel.state.machines[ip("10.244.3.0")] = {};
  kernel.state.routes.erase(range("10.244.2.0/24"));
  kernel.state.routes[range("10.244.7.0/24")] = {"eth0", ip("10.0.0.9"), 0};
  apply();
  (void)kernel.remove_tunnel();
  apply();
  kernel.state.tunnel->address = {};  // not as it should be
  apply();
}

TEST_F(PlanTest, AFailureLeavesTheOtherRoutesInPlace) {
  kernel.tunnels_work = false;
  Status s = carry_out(planned(), kernel);
  ASSERT_FALSE(s);
  EXPECT_EQ(s.error().message, "no VXLAN");
  EXPECT_EQ(kernel.state.routes.count(range("10.244.2.0/24")), 1u);
  kernel.tunnels_work = true;
  kernel.foreign.insert(range("10.244.2.0/24"));
  kernel.state = {};
  EXPECT_FALSE(carry_out(planned(), kernel));
  EXPECT_EQ(kernel.state.routes.count(range("10.244.3.0/24")), 1u);
}

TEST_F(PlanTest, MachinesAreReadAsTheyWereWritten) {
  EXPECT_EQ(machines_from(to_text(machines)), machines);
  EXPECT_EQ(machines_from("x 10.0.0.1\n\nb 10.0.0.2 10.244.2.0 10.244.2.255\ny a b c\n").size(),
            1u);
}

TEST(Mac, IsLocalAndDiffers) {
  Mac a = mac_of(ip("10.244.1.0"));
  EXPECT_EQ(a[0] & 3, 2) << "locally administered, no group";
  EXPECT_NE(a, mac_of(ip("10.244.2.0")));
}

}  // namespace
}  // namespace kubus::network
