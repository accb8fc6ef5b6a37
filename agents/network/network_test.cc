// From the cluster's Nodes to the kernel's routes.
#include "agents/network/network.h"

#include <gtest/gtest.h>

#include "agents/network/testing/kernel.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::network {
namespace {

using std::chrono::seconds;
using testing::ip;
using testing::range;

struct NetworkTest : ::testing::Test {
  NetworkTest() {
    kernel.paths = {{ip("10.0.0.1"), {Path::Kind::kHere, "", 0}},
                    {ip("10.0.0.2"), {Path::Kind::kSegment, "eth0", 1500}},
                    {ip("10.9.0.3"), {Path::Kind::kRouted, "eth0", 1500}}};
    node("a", "10.0.0.1", "10.244.1.0/24");
    node("b", "10.0.0.2", "10.244.2.0/24");
  }
  void start() {
    network.reset();
    network =
        std::make_unique<Network>(ports, kernel,
                                  NetworkOptions{.client = c.client_options("network:a"),
                                                 .cluster = {"a", "vx", {range("10.244.0.0/16")}},
                                                 .kept = kept,
                                                 .keep = [this](const Machines& now) {
                                                   kept = now;
                                                   ++writes;
                                                 }});
    c.world.run_for(seconds(1));
  }
  void node(const std::string& name, const std::string& address, const std::string& pods,
            const std::string& more = "") {
    c.put("nodes", "",
          R"({"metadata":{"name":")" + name + R"("},"spec":{"podCIDR":")" + pods +
              R"("},"status":{"addresses":[{"type":"Hostname","address":"x"},
              {"type":"InternalIP","address":")" +
              address + "\"}]" + more + "}}");
    c.world.run_for(seconds(1));
  }
  bool reaches(const char* pods) { return kernel.state.routes.count(range(pods)) != 0; }

  kit::testing::Cluster c{1};
  bus::Ports ports = c.host("network").ports();
  testing::FakeKernel kernel;
  Machines kept;
  int writes = 0;
  std::unique_ptr<Network> network;
};

TEST_F(NetworkTest, RoutesFollowTheNodes) {
  start();
  EXPECT_EQ(kernel.state.routes.size(), 1u);
  node("c", "10.9.0.3", "10.244.3.0/24");
  EXPECT_EQ(kernel.state.routes[range("10.244.3.0/24")].device, "vx");
  node("b", "10.9.0.3", "10.244.2.0/24");  // a new address
  EXPECT_EQ(kernel.state.routes[range("10.244.2.0/24")].device, "vx");
  c.erase("nodes", "", "b");
  c.world.run_for(seconds(1));
  EXPECT_FALSE(reaches("10.244.2.0/24"));
  EXPECT_TRUE(reaches("10.244.3.0/24"));
}

TEST_F(NetworkTest, HeartbeatsOfNodesCostNothing) {
  start();
  int before = writes, changes = kernel.changes;
  node("b", "10.0.0.2", "10.244.2.0/24", R"(,"phase":"Running")");
  EXPECT_EQ(writes, before);
  EXPECT_EQ(kernel.changes, changes);
}

TEST_F(NetworkTest, TheWorkForOneNodeDoesntGrowWithTheCluster) {
  for (int i = 10; i < 60; ++i)
    node("n" + std::to_string(i), "10.9.0.3", "10.244." + std::to_string(i) + ".0/24");
  start();
  int reads = kernel.reads;
  node("c", "10.9.0.3", "10.244.3.0/24");
  node("c", "10.0.0.2", "10.244.3.0/24");
  c.erase("nodes", "", "n10");
  node("heir", "10.0.0.2", "10.244.10.0/24");
  EXPECT_LE(kernel.reads - reads, 5);
  State reached = kernel.state;
  kernel.changed();
  c.world.run_for(seconds(1));
  EXPECT_EQ(kernel.state, reached);
  EXPECT_EQ(reached.routes.size(), 52u);
  EXPECT_EQ(kept.size(), 53u);
}

TEST_F(NetworkTest, TheTunnelComesWithTheFirstMachineAndGoesWithTheLast) {
  c.erase("nodes", "", "b");
  start();
  node("c", "10.9.0.3", "10.244.3.0/24");
  EXPECT_TRUE(reaches("10.244.3.0/24"));
  c.erase("nodes", "", "c");
  c.world.run_for(seconds(1));
  EXPECT_EQ(kernel.state, State());
}

TEST_F(NetworkTest, WithoutABusTheLastKnownNodesCount) {
  start();
  kernel.state = {};  // the machine started again
  c.restart_store(seconds(60));
  start();
  EXPECT_TRUE(reaches("10.244.2.0/24"));
  c.world.run_for(seconds(90));
  c.erase("nodes", "", "b");
  c.world.run_for(seconds(1));
  EXPECT_FALSE(reaches("10.244.2.0/24"));
}

TEST_F(NetworkTest, WhatWasDeletedWhileTheAgentWasAwayIsRemoved) {
  start();
  network.reset();
  c.erase("nodes", "", "b");
  c.world.run_for(seconds(1));
  start();
  EXPECT_FALSE(reaches("10.244.2.0/24"));
  EXPECT_EQ(kept.count("b"), 0u);
}

TEST_F(NetworkTest, PodsKeepTheirNetworkWhileTheirOwnNodeRegistersAgain) {
  node("c", "10.9.0.3", "10.244.3.0/24");
  start();
  c.erase("nodes", "", "a");
  c.world.run_for(seconds(1));
  EXPECT_TRUE(kernel.state.tunnel);
  EXPECT_TRUE(reaches("10.244.3.0/24"));
}

TEST_F(NetworkTest, ChangesOfOthersAreRepairedAndFailuresRetried) {
  start();
  kernel.state.routes.clear();
  kernel.changed();
  c.world.run_for(seconds(1));
  EXPECT_TRUE(reaches("10.244.2.0/24"));
  kernel.broken = "no privileges";
  kernel.state.routes.clear();
  kernel.changed();
  c.world.run_for(seconds(1));
  kernel.broken.clear();
  c.world.run_for(seconds(11));
  EXPECT_TRUE(reaches("10.244.2.0/24"));
}

}  // namespace
}  // namespace kubus::network
