// Connections to the Pods of another machine, with real packets. Needs root.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>

#include "agents/proxy/conntrack/flows.h"
#include "agents/proxy/conntrack/resets.h"
#include "agents/proxy/firewall/pod_nat.h"
#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/nft/table.h"
#include "agents/proxy/testing/network.h"
#include "bus/kit/testing/cluster.h"
#include "services/common/host/interface/machine_watch.h"

namespace kubus::proxy {
namespace {

// This node has a Pod and an outside client. The other machine has the range 10.0.2.0/24.
class Resets : public ::testing::Test {
 protected:
  void SetUp() override {
    if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
    testing::run("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward");
    pod_.connect("pod", "10.0.1.1", "10.0.1.2");
    outside_.connect("uplink", "192.0.2.1", "192.0.2.2");
    machine_.connect("lan", "192.0.3.1", "192.0.3.2");
    testing::run(
        "ip route add 10.0.2.0/24 via 192.0.3.2 proto 107 && ip route add default via 192.0.2.2");
    std::string pods_table = pod_nat_commands("t-pods",
                                              {.pods = {*ip::parse_range("10.0.0.0/16")},
                                               .services = {*ip::parse_range("10.96.0.0/16")},
                                               .bridge = "pod"},
                                              {});
    machine_.in([&] {
      testing::run("echo 1 >/proc/sys/net/ipv4/ip_forward");
      server_.connect("pod", "10.0.2.1", "10.0.2.2");
      testing::run("echo 50 >/proc/sys/net/ipv4/neigh/pod/retrans_time_ms");
      EXPECT_TRUE(Nftables::run(pods_table));
    });
    Table table({.name = "t", .pod_cidr = "10.0.0.0/16", .service_cidr = "10.96.0.0/16"});
    Frontend inside{"10.96.0.9", "tcp", 80, {{"10.0.2.2", 80}}}, node_port = inside;
    node_port.address = "";
    node_port.hides_pods = true;
    table.set("d/db", {inside, node_port});
    ASSERT_TRUE(
        Nftables::run(table.whole() + pods_table + question_rules(ip::Family::kV4, "t-pods")));
    sockaddr_in any = at("0.0.0.0");
    server_.in([&] { listener_ = ::socket(AF_INET, SOCK_STREAM, 0); });
    ASSERT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&any), sizeof any), 0);
    ASSERT_EQ(::listen(listener_, 16), 0);
    pod_.in([&] { connect("10.96.0.9"); });
    pod_.in([&] { connect("10.0.2.2"); });
    outside_.in([&] { connect("192.0.2.1"); });
    connect("10.96.0.9");
  }
  void TearDown() override {
    for (int fd : clients_) ::close(fd);
    ::close(listener_);
  }

  static sockaddr_in at(const char* address) {
    return {.sin_family = AF_INET, .sin_port = htons(80), .sin_addr = {::inet_addr(address)}};
  }
  void connect(const char* address) {
    sockaddr_in to = at(address);
    clients_.push_back(::socket(AF_INET, SOCK_STREAM, 0));
    EXPECT_EQ(::connect(clients_.back(), reinterpret_cast<sockaddr*>(&to), sizeof to), 0)
        << address;
  }
  // Returns a letter for each client, which only waits: "r" if its connection was reset, else "-".
  std::string states(int wait_ms) {
    std::string out;
    for (int fd : clients_) {
      pollfd ready{fd, POLLIN, 0};
      char byte = 0;
      bool failed = ::poll(&ready, 1, wait_ms) == 1 && ::read(fd, &byte, 1) < 0;
      out += failed && errno == ECONNRESET ? 'r' : '-';
    }
    return out;
  }
  // Runs a whole check. The kernel's limit for prompts needs real time, which passes while the last
  // client waits for a reset.
  void check(const ip::Range& machine, int wait_ms = 300) {
    kit::testing::Cluster c;
    ConnectionCheck connections(c.host("proxy").ports());
    connections.begin({machine});
    for (int halves = 0; halves < 12; ++halves) {
      c.world.run_for(std::chrono::milliseconds(500));
      pollfd last{clients_.back(), POLLIN, 0};
      ::poll(&last, 1, wait_ms);
    }
  }
  void expect_working_connections() {
    ASSERT_EQ(states(50), "----");
    for (int fd : clients_) {
      int accepted = ::accept(listener_, nullptr, nullptr);
      char byte = 0;
      EXPECT_EQ(::write(accepted, "x", 1), 1);
      EXPECT_EQ(::read(fd, &byte, 1), 1);
      ::close(accepted);
    }
  }

  const ip::Range range_ = *ip::parse_range("10.0.2.0/24");
  testing::Namespace pod_, outside_, machine_, server_;
  int listener_ = -1;
  std::vector<int> clients_;
};

TEST_F(Resets, AllConnectionsToADeadMachineEnd) {
  machine_.in([] { testing::run("ip address flush dev eth0"); });
  check(*ip::parse_range("10.0.3.0/24"), 0);
  EXPECT_EQ(states(10), "----");
  check(range_);
  EXPECT_EQ(states(5000), "rrrr");
}

TEST_F(Resets, ConnectionsOutlastAnInterruption) {
  check(range_);
  expect_working_connections();
}

TEST_F(Resets, ConnectionsOutlastAFirewallThatDropsOnlyTheProbes) {
  machine_.in([] {
    EXPECT_TRUE(Nftables::run(
        "table ip wall {\n chain in { type filter hook input priority -500; policy drop; }\n"
        " chain through { type filter hook forward priority 0; ct state invalid drop; }\n}\n"));
  });
  ip::Address bridge = agents::bridge_address(range_);
  ASSERT_EQ(agents::probe({bridge}, std::chrono::milliseconds(50)).at(bridge),
            agents::ProbeAnswer::kNone);
  check(range_);
  expect_working_connections();
}

TEST_F(Resets, APodWithTheSameAddressEndsTheConnectionsOfItsFormerRun) {
  // The resets of closed sockets are lost, like everything in a power cut.
  server_.in([&] {
    EXPECT_TRUE(
        Nftables::run("table ip cut { chain c { type filter hook output priority 0; drop; }; }\n"));
    ::close(std::exchange(listener_, -1));
    EXPECT_TRUE(Nftables::run("delete table ip cut\n"));
  });
  EXPECT_EQ(states(10), "----");
  check(range_);
  EXPECT_EQ(states(5000), "rrrr");
}

TEST_F(Resets, ConnectionsToAPodThatHasNotReturnedWithItsMachineEnd) {
  server_.in([] { testing::run("ip address flush dev eth0"); });
  machine_.in([] { testing::run("ip neighbour flush dev pod"); });
  check(range_);
  EXPECT_EQ(states(5000), "rrrr");
}

TEST_F(Resets, AMachineAnswersProbesBehindAFirewall) {
  EXPECT_EQ(agents::routed_node_ranges(), std::set{range_});
  machine_.in([] {
    EXPECT_TRUE(Nftables::run(
        "table inet wall { chain c { type filter hook input priority 0; policy drop; }; }\n"));
  });
  ip::Address bridge = agents::bridge_address(range_);
  EXPECT_EQ(agents::probe({bridge}, std::chrono::seconds(5)).at(bridge),
            agents::ProbeAnswer::kPresent);
}

}  // namespace
}  // namespace kubus::proxy
