// Firewalls of each kind in the kernel, with real packets, in network namespaces. Needs root.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <sys/wait.h>
#include "agents/proxy/firewall/kernel.h"
#include "agents/proxy/firewall/placement.h"
#include "agents/proxy/firewall/pod_nat.h"
#include "agents/proxy/firewall/upkeep.h"
#include "agents/proxy/nft/localnet.h"
#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/testing/network.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

using testing::ask;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::run;

constexpr const char* kName = "kubus-test";

ClusterTraffic test_traffic() {
  return {.pods = *ip::parse_cluster_ranges("10.244.0.0/16,fd44::/56", "10.250.0.0/16,fd45::/56"),
          .services = *ip::parse_cluster_ranges("10.96.0.0/16,fd96::/112"),
          .bridge = "pods"};
}

std::string cached_result(const std::string& mapping, const std::string& sandbox = "") {
  return R"({"cniArgs":[["K8S_POD_NAME","web"],["K8S_POD_UID","u1"],["K8S_POD_NAMESPACE","d"],[1]],)"
         R"("capabilityArgs":{"portMappings":[)" +
         mapping + R"(]},"result":{"interfaces":[{},{"sandbox":")" + sandbox +
         R"("}],"ips":[{"address":"10.244.0.2/24"},{"address":"fd44::2/64"}]}})";
}

std::string all_rules() {
  return Nftables::list("list ruleset\n") + legacy_rules();
}

// A node with a Pod, and a neighbour that routes the Pod range to it.
class Node : public ::testing::Test {
 protected:
  void SetUp() override {
    if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
    run("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward");
    pod.emplace().connect("pods", "10.244.0.1", "10.244.0.2");
    far.emplace().connect("uplink", "192.0.2.1", "192.0.2.2");
    servers[0].emplace(&*pod, "pod");
    servers[1].emplace(&*far, "far");
    servers[2].emplace(nullptr, "node");
  }
  void TearDown() override {
    ::setns(before_, CLONE_NEWNET);
    ::close(before_);
  }

  int before_ = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  std::optional<testing::Namespace> pod, far;
  std::optional<testing::Server> servers[3];
  ClusterTraffic traffic = test_traffic();
};

struct Kind {
  const char* name;
  std::string setup;  // drops by default, and has a rule against 192.0.2.9
};

std::string with_iptables(const std::string& program, const std::string& rules) {
  return "printf '*filter\\n" + rules + "COMMIT\\n' | " + program + "-restore";
}

std::string with_nft(const std::string& table, const std::string& policy, const std::string& end) {
  return "nft 'table " + table + " { chain INPUT { type filter hook input priority 0; policy " +
         policy + "; ct state established accept; " + end +
         " }; chain FORWARD { type filter hook forward priority 0; policy " + policy +
         "; ip daddr 192.0.2.9 drop; " + end + " }; }'";
}

class Firewall : public Node, public ::testing::WithParamInterface<Kind> {};

TEST_P(Firewall, OpensForTheClusterOnly) {
  far->in([] { run("ip address add 192.0.2.9/24 dev eth0"); });
  run("nft 'table ip services { chain in { type nat hook prerouting priority -100;"
      " tcp dport 30080 dnat to 10.244.0.2:8080; ip daddr 10.96.0.1 tcp dport 443 dnat to "
      "192.0.2.1:8080; }; }'");
  run("ip address add 10.96.0.10/32 dev lo && " + GetParam().setup);
  std::string before = all_rules();
  EXPECT_THAT(*describe_firewalls(kName), HasSubstr(" forward closed "));

  Status opened = open_firewalls(kName, traffic);
  ASSERT_TRUE(opened) << opened.error().message;
  EXPECT_THAT(*describe_firewalls(kName), Not(HasSubstr("closed")));
  EXPECT_EQ(ask(&*pod, "192.0.2.2", 8080), "far 10.244.0.2");
  EXPECT_EQ(ask(&*pod, "10.96.0.1", 443), "node 10.244.0.2");
  EXPECT_EQ(testing::UdpClient(&*pod, "10.244.0.1", 8080).ask(400).find("node"), std::string::npos);
  EXPECT_THAT(ask(&*pod, "10.96.0.10", 8080), Not(HasSubstr("node"))) << "only the DNS is open";
  EXPECT_EQ(ask(&*far, "192.0.2.1", 30080), "pod 192.0.2.2");
  EXPECT_THAT(ask(&*pod, "192.0.2.9", 8080), Not(HasSubstr("far"))) << "the administrator's rule";
  EXPECT_THAT(ask(&*far, "10.244.0.2", 8080), Not(HasSubstr("pod"))) << "it isn't a node";

  traffic.peers = {*ip::parse_address("192.0.2.2")};
  traffic.ports = {8080};
  ASSERT_TRUE(open_firewalls(kName, traffic));
  EXPECT_EQ(ask(&*far, "10.244.0.2", 8080), "pod 192.0.2.2");
  EXPECT_EQ(ask(&*pod, "192.0.2.1", 8080), "node 10.244.0.2");

  uint32_t generation = nftables_generation();
  std::string open = all_rules();
  ASSERT_TRUE(open_firewalls(kName, traffic));
  EXPECT_EQ(nftables_generation(), generation);
  EXPECT_EQ(legacy_rules(), open.substr(open.size() - legacy_rules().size()));
  ASSERT_TRUE(close_firewalls(kName));
  EXPECT_THAT(all_rules(), Not(HasSubstr("KUBUS")));
  EXPECT_EQ(std::ranges::count(all_rules(), '\n'), std::ranges::count(before, '\n'));
}

constexpr const char* kByPolicy =
    ":INPUT DROP\\n:FORWARD DROP\\n-A FORWARD -d 192.0.2.9 -j DROP\\n";
constexpr const char* kByRule =
    ":end -\\n-A end -j REJECT\\n-A FORWARD -d 192.0.2.9 -j DROP\\n-A FORWARD -j end\\n"
    "-A INPUT -m comment --comment \"the rest\" -j REJECT\\n";

INSTANTIATE_TEST_SUITE_P(
    Kinds, Firewall,
    ::testing::Values(Kind{"iptables_nft", with_iptables("iptables-nft", kByPolicy)},
                      Kind{"iptables_legacy", with_iptables("iptables-legacy", kByRule)},
                      Kind{"nftables", with_nft("inet filter", "drop", "")},
                      Kind{"nftables_rejects", with_nft("ip filter", "accept", "counter reject;")}),
    [](const auto& kind) { return kind.param.name; });

TEST_F(Node, FindsOtherNodesInRoutesAndTunnel) {
  run("ip link add vx type vxlan id 1 dstport 8472 && ip link set vx up &&"
      " bridge fdb add 02:00:00:00:00:01 dev vx dst 198.51.100.7 &&"
      " ip route add 10.244.2.0/24 via 10.244.2.0 dev vx onlink proto 107 &&"
      " ip route add 10.244.1.0/24 via 192.0.2.2 proto 107 &&"
      " ip route add 10.128.1.0/24 via 192.0.2.3 proto 107 &&"
      " ip route add 10.244.3.0/24 via 192.0.2.4");
  EXPECT_EQ(peer_addresses(traffic.pods, "vx"),
            (std::set{*ip::parse_address("192.0.2.2"), *ip::parse_address("198.51.100.7")}));
}

TEST_F(Node, RulesReturnAfterAFlush) {
  std::string dir = ::testing::TempDir() + "cni-results-" + std::to_string(::getpid());
  std::filesystem::create_directories(dir);
  std::ofstream(dir + "/pods-1-eth0") << cached_result(
      R"({"HostPort":81,"ContainerPort":8080,"Protocol":"tcp"})", "/proc/self/ns/net");
  std::ofstream(dir + "/pods-2-eth0")
      << cached_result(R"({"HostPort":82,"ContainerPort":8080,"Protocol":"tcp"})", dir);
  kit::testing::Cluster c;
  int losses = 0;
  Upkeep upkeep(
      c.host("proxy").ports(),
      {.name = kName, .traffic = traffic, .cni_results = dir, .tables_lost = [&] { ++losses; }});
  c.world.run_for(std::chrono::seconds(3));
  losses = 0;
  run("nft flush ruleset && " + with_nft("inet filter", "drop", ""));
  c.world.run_for(std::chrono::seconds(3));
  EXPECT_EQ(losses, 1);
  EXPECT_TRUE(is_localnet_guarded(kName));
  EXPECT_EQ(ask(&*pod, "192.0.2.2", 8080), "far 192.0.2.1");
  EXPECT_EQ(ask(&*far, "192.0.2.1", 81), "pod 192.0.2.2");
  EXPECT_EQ(ask(&*far, "192.0.2.1", 82), "timeout") << "its sandbox is gone";
  uint32_t generation = nftables_generation();
  c.world.run_for(std::chrono::seconds(10));
  EXPECT_EQ(nftables_generation(), generation);

  std::filesystem::remove_all(dir);
  c.world.run_for(std::chrono::seconds(3));
  EXPECT_THAT(all_rules(), Not(HasSubstr("dport 81")));
  ASSERT_TRUE(remove_upkept_rules(kName));
  ASSERT_TRUE(close_localnet(kName));
  EXPECT_EQ(Nftables::list("list tables\n"), "table inet filter\n");
}

TEST(Placement, FollowsTheRulesOfUfwAndPrecedesItsLog) {
  std::string chains =
      ":FORWARD DROP [0:0]\n:ufw-before-forward - [0:0]\n:ufw-after-forward - [0:0]\n"
      ":ufw-not-local - [0:0]\n-A ufw-before-forward -j ufw-not-local\n"
      "-A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN\n-A ufw-not-local -j DROP\n";
  std::string ufw = "-A FORWARD -j ufw-before-forward\n-A FORWARD -j ufw-after-forward\n";
  auto commands = [](const std::string& saved) {
    return opening_commands(parse_iptables_filter("iptables-nft", saved), kName, test_traffic());
  };
  std::string first = commands(chains + ufw);
  ASSERT_THAT(first, HasSubstr("-I FORWARD 2 -j KUBUS-FWD-"));
  std::string own = first.substr(first.find("KUBUS-FWD-"), 17);
  EXPECT_THAT(commands(chains + ":" + own + " -\n-A FORWARD -j " + own + "\n" + ufw),
              HasSubstr("-D FORWARD -j " + own + "\n-I FORWARD 2 -j " + own));
  EXPECT_EQ(commands(":FORWARD ACCEPT [0:0]\n-A FORWARD -s 192.0.2.9/32 -j DROP\n"), "");
}

TEST(HostPorts, OnlyAddressesNumbersAndProtocolsAreTaken) {
  auto ports = [](const std::string& fields) {
    return parse_host_ports(cached_result(R"({"ContainerPort":80,)" + fields + "}"));
  };
  EXPECT_EQ(ports(R"("HostPort":1,"Protocol":"UDP")").size(), 2U);
  auto any = ports(R"("HostPort":1,"Protocol":"tcp","HostIP":"0.0.0.0")");
  ASSERT_EQ(any.size(), 1U);
  EXPECT_FALSE(any[0].address);
  EXPECT_EQ(any[0].owner, (RefusedObject{kit::testing::key("pods", "d", "web"), "u1"}));
  EXPECT_TRUE(ports(R"("HostPort":65536,"Protocol":"tcp")").empty());
  EXPECT_TRUE(ports(R"("HostPort":1,"Protocol":"tcp; flush ruleset")").empty());
  EXPECT_TRUE(ports(R"("HostPort":1,"Protocol":"tcp","HostIP":"x")").empty());
  EXPECT_TRUE(parse_host_ports("{").empty());
}

TEST_F(Node, RefusedHostPortsLeaveThoseOfOtherPods) {
  ip::Address good = traffic.pods.v4.first + 2, bad = good + 1;
  std::vector<HostPort> ports{{"tcp", {}, 81, good, 80}, {"unknown", {}, 82, bad, 80}};
  RefusedObject bad_pod{kit::testing::key("pods", "d", "bad"), "u2"};
  ports.front().owner = {kit::testing::key("pods", "d", "good"), "u1"};
  ports.back().owner = bad_pod;
  Complaints refused = drop_refused(
      [&](const auto& some) { return Nftables::dry_run(pod_nat_commands("t", traffic, some)); },
      &ports);
  EXPECT_TRUE(refused.contains(bad_pod));
  ASSERT_EQ(ports.size(), 1U);
  EXPECT_EQ(ports.front().pod, good);
}

TEST_F(Node, TwoClustersCanStopAtTheSameTime) {
  for (int round = 0; round < 10; ++round) {
    ASSERT_TRUE(open_localnet("kubus-a") && open_localnet("kubus-b"));
    pid_t child = ::fork();
    if (child == 0) ::_exit(close_localnet("kubus-a") ? 0 : 1);
    EXPECT_TRUE(close_localnet("kubus-b"));
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    EXPECT_THAT(Nftables::list("list tables\n"), Not(HasSubstr("localnet")));
  }
}

TEST_F(Node, SeveralThreadsCanUseNftables) {
  ASSERT_TRUE(open_localnet(kName));
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([] {
      for (int i = 0; i < 300; ++i)
        ASSERT_THAT(Nftables::list("list ruleset\n"), HasSubstr("iif != \"lo\""));
    });
  }
}

}  // namespace
}  // namespace kubus::proxy
