// The kernel itself, in network namespaces. Needs root.
#include "agents/network/netlink/netlink.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>

#include "agents/network/testing/kernel.h"

namespace kubus::network {
namespace {

using testing::ip;
using testing::range;
using testing::text_of;

bool shell(const std::string& command) {
  return std::system((command + " >/dev/null 2>&1").c_str()) == 0;
}

const Cluster kCluster{"a", "vx-t", {range("10.244.0.0/16")}};

struct NetlinkTest : ::testing::Test {
  void SetUp() override {
    if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
    ASSERT_TRUE(
        shell("ip link set lo up && ip link add eth0 type veth peer name far &&"
              " ip link set eth0 up && ip link set far up &&"
              " ip address add 10.0.0.1/24 dev eth0 && ip route add default via 10.0.0.9"));
    // The kernel activates the link in the background, and reports that as a change.
    ASSERT_TRUE(shell("until ip link show eth0 | grep -q 'state UP'; do sleep 0.05; done"));
    auto opened = Netlink::open(kCluster);
    ASSERT_TRUE(opened) << opened.error().message;
    kernel = *std::move(opened);
  }
  State planned() {
    return plan(cluster, machines,
                [this](const ip::Address& address) { return kernel->path_to(address); });
  }
  void apply() {
    State wanted = planned();
    Status s = carry_out(wanted, *kernel);
    ASSERT_TRUE(s) << s.error().message;
    auto now = kernel->read();
    ASSERT_TRUE(now) << now.error().message;
    EXPECT_EQ(*now, wanted) << text_of(*now) << "\n-- wanted:" << text_of(wanted);
  }
  Cluster cluster = kCluster;
  Machines machines{{"a", {ip("10.0.0.1"), range("10.244.1.0/24")}},
                    {"b", {ip("10.0.0.2"), range("10.244.2.0/24")}},
                    {"c", {ip("10.9.0.3"), range("10.244.3.0/24")}}};
  boost::asio::io_context loop;
  std::unique_ptr<Netlink> kernel;
};

TEST_F(NetlinkTest, FindsHowAnotherMachineIsReached) {
  EXPECT_EQ(kernel->path_to(ip("10.0.0.1")).kind, Path::Kind::kHere);
  Path lan = kernel->path_to(ip("10.0.0.2"));
  EXPECT_EQ(lan.kind, Path::Kind::kSegment);
  EXPECT_EQ(lan.device, "eth0");
  EXPECT_EQ(lan.mtu, 1500u);
  EXPECT_EQ(kernel->path_to(ip("10.9.0.3")).kind, Path::Kind::kRouted);
  ASSERT_TRUE(shell("ip route add 10.9.0.0/24 via 10.0.0.9 mtu 1400"));
  EXPECT_EQ(kernel->path_to(ip("10.9.0.3")).mtu, 1400u);
  ASSERT_TRUE(shell("ip route delete default"));
  EXPECT_EQ(kernel->path_to(ip("192.0.2.1")).kind, Path::Kind::kUnknown);
}

TEST_F(NetlinkTest, HasWhatWasPlanned) {
  apply();
  EXPECT_TRUE(shell("ip route get 10.244.2.7 | grep 'via 10.0.0.2 dev eth0'"));
  EXPECT_TRUE(shell("ip route get 10.244.3.7 | grep 'via 10.244.3.0 dev vx-t src 10.244.1.0'"));
  EXPECT_TRUE(shell("ip -d link show vx-t | grep 'id 717824 .*dstport 8472 nolearning'"));
  apply();
  machines["b"].address = ip("10.9.0.2");
  machines["c"].address = ip("10.0.0.3");
  apply();
  machines.erase("b");
  apply();
  machines.clear();
  apply();
  EXPECT_FALSE(shell("ip link show vx-t"));
}

TEST_F(NetlinkTest, RepairsWhatOthersChange) {
  apply();
  for (const char* damage :
       {"ip route delete 10.244.2.0/24", "ip neighbour flush dev vx-t nud permanent",
        "ip link set vx-t down", "ip address flush dev vx-t", "ip link delete vx-t",
        "ip link set vx-t address 02:00:00:00:00:01",
        "ip link delete vx-t && ip link add vx-t type bridge",
        "bridge fdb replace 0a:6b:0a:f4:03:00 dev vx-t dst 10.9.0.4 self permanent"}) {
    ASSERT_TRUE(shell(damage)) << damage;
    EXPECT_NE(*kernel->read(), planned()) << damage;
    apply();
  }
}

TEST_F(NetlinkTest, LeavesForeignRoutesAlone) {
  ASSERT_TRUE(shell("ip route add 10.244.2.0/24 via 10.0.0.8"));
  ASSERT_TRUE(shell("ip route add 10.244.5.0/24 via 10.0.0.8 metric 107"));
  ASSERT_TRUE(shell("ip route add 10.128.5.0/24 via 10.0.0.8 proto 107")) << "another cluster's";
  apply();
  machines["d"] = {ip("10.0.0.4"), range("10.244.5.0/24")};
  Status s = carry_out(planned(), *kernel);
  ASSERT_FALSE(s);
  EXPECT_EQ(s.error().message, "another program has a route to 10.244.5.0/24 with the metric 107");
  machines.clear();
  apply();
  for (const char* route : {"10.244.2.0/24", "10.244.5.0/24", "10.128.5.0/24"})
    EXPECT_TRUE(shell("ip route show " + std::string(route) + " | grep 'via 10.0.0.8'")) << route;
}

TEST_F(NetlinkTest, ReportsChanges) {
  int seen = 0;
  kernel->on_change([&] { ++seen; });
  ASSERT_TRUE(kernel->watch(loop));
  apply();
  loop.poll();
  ASSERT_GT(std::exchange(seen, 0), 0);
  loop.poll();
  EXPECT_EQ(seen, 0);
  for (const char* change :
       {"ip route delete 10.244.2.0/24", "ip address add 10.0.7.1/24 dev eth0",
        "bridge fdb delete 0a:6b:0a:f4:03:00 dev vx-t", "ip link set eth0 down"}) {
    ASSERT_TRUE(shell(change)) << change;
    loop.poll();
    EXPECT_GT(std::exchange(seen, 0), 0) << change;
  }
}

TEST_F(NetlinkTest, OwnChangesAndTheInterfacesOfPodsAreNotReported) {
  cluster.pods.v6 = range("fd44::/56");
  kernel = *Netlink::open(cluster);
  apply();
  int seen = 0;
  kernel->on_change([&] { ++seen; });
  ASSERT_TRUE(kernel->watch(loop));
  machines["d"] = {ip("10.9.0.4"), range("10.244.4.0/24"), range("fd44:0:0:4::/64")};
  machines.erase("c");
  apply();
  ASSERT_TRUE(
      shell("ip link add pod type veth peer name inside && ip link set pod up &&"
            " ip link set inside up && ip link delete pod"));
  loop.poll();
  EXPECT_EQ(seen, 0);
}

TEST_F(NetlinkTest, RoutesIpv6DirectlyOrThroughTheTunnel) {
  ASSERT_TRUE(shell("ip address add fd00::1/64 dev eth0 nodad"));
  cluster.pods.v6 = range("fd44::/56");
  kernel = *Netlink::open(cluster);
  machines["a"].ipv6_pods = range("fd44::/64");
  machines["b"].ipv6_pods = range("fd44:0:0:2::/64");
  machines["b"].ipv6_address = ip("fd00::2");
  machines["c"].ipv6_pods = range("::/0");
  EXPECT_EQ(machines_from(to_text(machines)), machines);
  apply();
  EXPECT_TRUE(shell("ip route get fd44:0:0:2::7 | grep 'via fd00::2 dev eth0'"));
  EXPECT_FALSE(shell("ip route get fd99::1")) << "outside of the cluster's range";
  machines["b"].ipv6_address.reset();
  apply();
  EXPECT_TRUE(shell("ip route get fd44:0:0:2::7 | grep 'via fe80::af4:200 dev vx-t'"));
  for (const char* damage : {"ip route delete fd44:0:0:2::/64", "ip -6 address flush dev vx-t",
                             "ip -6 neighbour flush dev vx-t nud permanent"}) {
    ASSERT_TRUE(shell(damage)) << damage;
    EXPECT_NE(*kernel->read(), planned()) << damage;
    apply();
  }
  machines.erase("b");
  apply();
}

}  // namespace
}  // namespace kubus::network
