// The proxy on the kernel's own nftables, in a network namespace of this process. Needs root.
#include "agents/proxy/nft/nftables.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "agents/proxy/kept.h"
#include "agents/proxy/nft/table.h"
#include "agents/proxy/proxy.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

using kit::testing::Cluster;

sockaddr_in address(const char* ip, int port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(static_cast<uint16_t>(port));
  ::inet_pton(AF_INET, ip, &out.sin_addr);
  return out;
}

// The error of a connection that is tried for a second; 0: it was accepted.
int connect_to(const char* ip, int port) {
  sockaddr_in to = address(ip, port);
  int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), error = 0;
  if (::connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) != 0) error = errno;
  if (error == EINPROGRESS) {
    pollfd p{fd, POLLOUT, 0};
    socklen_t size = sizeof error;
    error = ETIMEDOUT;
    if (::poll(&p, 1, 1000) == 1) ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  }
  ::close(fd);
  return error;
}

class KernelTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    // Packets for other networks leave by `uplink`, and nobody answers there.
    separate_ = ::unshare(CLONE_NEWNET) == 0 &&
                std::system(
                    "ip link set lo up && ip address add 10.0.9.9/32 dev lo &&"
                    " ip link add uplink type veth peer name far &&"
                    " ip address add 192.0.2.1/24 dev uplink &&"
                    " ip link set uplink up && ip link set far up &&"
                    " ip neighbour add 192.0.2.254 lladdr 02:00:00:00:00:01 dev uplink &&"
                    " ip route add default via 192.0.2.254") == 0;
  }
  void SetUp() override {
    if (!separate_) GTEST_SKIP() << "no network namespace of its own";
    c.put("services", "d", R"({"metadata":{"name":"web"},"spec":{"clusterIP":"10.96.0.9",
        "type":"NodePort","externalTrafficPolicy":"Local",
        "ports":[{"name":"http","port":80,"nodePort":30080}]}})");
    c.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "d",
                kit::testing::parse(R"({"metadata":{"name":"web-1",
        "labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4",
        "endpoints":[{"addresses":["10.0.9.9"],"nodeName":"n2"}],
        "ports":[{"name":"http","port":8080,"protocol":"TCP"}]})"));
    c.world.settle();
    sockaddr_in at = address("10.0.9.9", 8080);
    server_ = ::socket(AF_INET, SOCK_STREAM, 0);
    int on = 1;
    ::setsockopt(server_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    ASSERT_EQ(::bind(server_, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    ASSERT_EQ(::listen(server_, 16), 0);
    ASSERT_TRUE(nftables.watch(loop, "t"));
    proxy = std::make_unique<Proxy>(
        ports, table, nftables, ProxyOptions{.client = c.client_options("proxy:n1"), .node = "n1"});
    settle();
  }
  void TearDown() override {
    if (server_ >= 0) ::close(server_);
  }
  // Lets the proxy see what the kernel reports, and act on it.
  void settle() {
    for (int i = 0; i < 3; ++i) {
      c.world.run_for(std::chrono::seconds(2));
      loop.restart();
      loop.poll();
    }
  }

  static bool separate_;
  Cluster c{1};
  bus::Ports ports = c.host("proxy").ports();
  boost::asio::io_context loop;
  Nftables nftables{ports.workers};
  Table table{{.name = "t", .pod_cidr = "10.0.0.0/16", .service_cidr = "10.96.0.0/16"}};
  std::unique_ptr<Proxy> proxy;
  int server_ = -1;
};
bool KernelTest::separate_ = false;

TEST_F(KernelTest, ATableThatAnotherProgramChangesIsRestored) {
  ASSERT_EQ(connect_to("10.96.0.9", 80), 0);
  EXPECT_EQ(proxy->stats().transactions, 1u) << "its own changes are no foreign ones";
  for (const char* command : {"delete table ip t\n", "flush ruleset\n",
                              "flush chain ip t services\n", "flush map ip t cluster_ports\n"}) {
    ASSERT_TRUE(Nftables::run(command)) << command;
    ASSERT_NE(connect_to("10.96.0.9", 80), 0) << command;
    settle();
    EXPECT_EQ(connect_to("10.96.0.9", 80), 0) << command;
  }
  EXPECT_EQ(proxy->stats().foreign_changes, 4u);
  ASSERT_TRUE(Nftables::run("add table ip other\n"));
  settle();
  EXPECT_EQ(proxy->stats().foreign_changes, 4u) << "other tables are none of its business";
}

TEST_F(KernelTest, APortThatNoServiceHasIsRefusedOnTheNode) {
  EXPECT_EQ(connect_to("10.96.0.9", 81), ECONNREFUSED);
  EXPECT_EQ(connect_to("10.96.7.7", 80), ECONNREFUSED);
  EXPECT_EQ(connect_to("198.51.100.1", 80), ETIMEDOUT) << "others are left alone";
}

TEST_F(KernelTest, AServiceWithoutEndpointsIsAnsweredByTheNodeIfItHasTheAddress) {
  c.put("services", "d", R"({"metadata":{"name":"dns"},"spec":{"clusterIP":"10.96.0.10",
        "ports":[{"port":8080}]}})");
  settle();
  EXPECT_EQ(connect_to("10.96.0.10", 8080), ECONNREFUSED);
  ASSERT_EQ(std::system("ip address add 10.96.0.10/32 dev lo"), 0);
  int dns = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in at = address("10.96.0.10", 8080);
  ASSERT_EQ(::bind(dns, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  ASSERT_EQ(::listen(dns, 16), 0);
  EXPECT_EQ(connect_to("10.96.0.10", 8080), 0);
  ::close(dns);
  ASSERT_EQ(std::system("ip address delete 10.96.0.10/32 dev lo"), 0);
}

TEST_F(KernelTest, WithPolicyLocalTheNodeItselfGetsAnyEndpoint) {
  EXPECT_EQ(connect_to("192.0.2.1", 30080), 0);
}

TEST_F(KernelTest, AStartRemovesTheTableOfAnEarlierVersion) {
  const std::string former = "add table ip kubus-c\nadd chain ip kubus-c services\n";
  std::string pattern = ::testing::TempDir() + "kept-XXXXXX", state = ::mkdtemp(pattern.data());
  ASSERT_TRUE(Nftables::run(former));
  ASSERT_TRUE(restore(state, Mode::kNftables, "kubus-c-1", "kubus-c")) << "without a copy";
  EXPECT_FALSE(Nftables::present("kubus-c"));
  EXPECT_FALSE(Nftables::present("kubus-c-1"));
  ASSERT_TRUE(keep(state, Mode::kNftables, former));
  for (const char* when : {"the copy gets the new name", "the kernel has both"}) {
    ASSERT_TRUE(Nftables::run(former)) << when;
    ASSERT_TRUE(restore(state, Mode::kNftables, "kubus-c-1", "kubus-c")) << when;
    EXPECT_FALSE(Nftables::present("kubus-c")) << when;
    EXPECT_TRUE(Nftables::present("kubus-c-1")) << when;
  }
  ASSERT_TRUE(remove_rules(Mode::kNftables, "kubus-c-1"));
  EXPECT_FALSE(Nftables::present("kubus-c-1"));
  std::filesystem::remove_all(state);
}

TEST_F(KernelTest, AQuickReturnToAModeDoesNotRestoreItsOutdatedCopy) {
  std::string pattern = ::testing::TempDir() + "kept-XXXXXX", state = ::mkdtemp(pattern.data());
  ASSERT_TRUE(keep(state, Mode::kNftables, "add table ip k\nadd chain ip k services\n"));
  for (Mode mode : {Mode::kIptables, Mode::kNftables}) ASSERT_TRUE(restore(state, mode, "k", "k"));
  EXPECT_FALSE(Nftables::present("k"));
  std::filesystem::remove_all(state);
}

}  // namespace
}  // namespace kubus::proxy
