// What every dataplane must do, with real packets between network namespaces. Needs root.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>

#include <boost/asio/io_context.hpp>
#include <set>

#include "agents/proxy/conntrack/flows.h"
#include "agents/proxy/host.h"
#include "agents/proxy/mode.h"
#include "agents/proxy/nft/localnet.h"
#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/proxy.h"
#include "agents/proxy/testing/network.h"
#include "agents/proxy/testing/random_frontend.h"
#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

using kit::testing::Cluster;
using testing::ask;
using testing::Namespace;
using testing::Server;
using testing::UdpClient;

// A node with two Pods, and a client outside the cluster.
struct Network {
  Network() {
    a.connect("pod-a", "10.0.1.1", "10.0.1.2");
    b.connect("pod-b", "10.0.2.1", "10.0.2.2");
    client.connect("uplink", "192.0.2.1", "192.0.2.2");
    // The kernel would send some of the answers that the tests expect a second later.
    testing::run("echo 0 > /proc/sys/net/ipv4/icmp_ratelimit");
    // Packets that no rule takes leave here, and nobody answers.
    testing::run("ip route add default via 192.0.2.2");
    neighbour.connect("neighbour", "192.0.3.1", "192.0.3.2");
    neighbour.in([] {
      testing::run(
          "ip address delete 127.0.0.1/8 dev lo && ip route add 127.0.0.1 via 192.0.3.1 &&"
          " echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet");
    });
  }
  Namespace a, b, client;
  Namespace neighbour;  // sends packets for 127.0.0.1 to the node
  Server server_a{&a, "a"}, server_b{&b, "b"};
};

class Conformance : public ::testing::TestWithParam<Mode> {
 protected:
  static void SetUpTestSuite() {
    if (::unshare(CLONE_NEWNET) != 0) return;
    testing::run("ip link set lo up");
    (void)prepare_host(false);
    network_ = std::make_unique<Network>();
  }
  static void TearDownTestSuite() { network_.reset(); }

  void SetUp() override {
    if (!network_) GTEST_SKIP() << "no network namespace of its own";
    adapter_ = make_adapter(GetParam(), ports_, loop_,
                            {.name = "kubus-t",
                             .pod_cidr = "10.200.0.0/16",
                             .service_cidr = "10.96.0.0/16",
                             .added_pod_cidrs = {"10.0.0.0/16"}});
    proxy_ = std::make_unique<Proxy>(
        ports_, *adapter_.rules, *adapter_.dataplane,
        ProxyOptions{.client = c_.client_options("proxy:n1"),
                     .node = "n1",
                     .written = [] { EXPECT_TRUE(open_localnet("kubus-t")); },
                     .end_flows =
                         [](std::vector<Frontend> changed) {
                           auto ended = end_stale_flows(changed);
                           EXPECT_TRUE(ended) << ended.error().message;
                         }});
    settle();
  }
  void TearDown() override {
    if (!network_) return;
    EXPECT_TRUE(close_localnet("kubus-t"));
    EXPECT_TRUE(remove_rules(GetParam(), "kubus-t"));
    EXPECT_FALSE(has_rules(GetParam(), "kubus-t"));
  }

  void service(const std::string& spec) {
    c_.put("services", "d",
           R"({"metadata":{"name":"web"},"spec":{"clusterIP":"10.96.0.9",)" + spec + "}}");
  }
  // Endpoints that are ready: "a" and "b" on this node, "B" is "b" on another one.
  void endpoints(const std::string& names, const std::string& protocol = "TCP") {
    std::string list;
    for (char name : names) {
      list += (list.empty() ? "" : ",") + std::string(R"({"addresses":[")") +
              (name == 'a' ? "10.0.1.2" : "10.0.2.2") + R"("],"nodeName":")" +
              (name == 'B' ? "n2" : "n1") + R"("})";
    }
    c_.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "d",
                 kit::testing::parse(R"({"metadata":{"name":"web-1",
        "labels":{"kubernetes.io/service-name":"web"}},"addressType":"IPv4","endpoints":[)" +
                                     list + R"(],"ports":[{"port":8080,"protocol":")" + protocol +
                                     R"("}]})"));
    settle();
  }
  void settle() { c_.world.run_for(std::chrono::seconds(1)); }

  // Everything that answers a client in some tries.
  static std::set<std::string> answers(const Namespace* from, const std::string& ip, int port) {
    std::set<std::string> out;
    for (int i = 0; i < 40; ++i) out.insert(ask(from, ip, port));
    return out;
  }
  static const Namespace* a() { return &network_->a; }
  static const Namespace* b() { return &network_->b; }
  static const Namespace* client() { return &network_->client; }

  static std::unique_ptr<Network> network_;
  Cluster c_{1};
  bus::Ports ports_ = c_.host("proxy").ports();
  boost::asio::io_context loop_;
  Adapter adapter_;
  std::unique_ptr<Proxy> proxy_;
};
std::unique_ptr<Network> Conformance::network_;
INSTANTIATE_TEST_SUITE_P(Modes, Conformance, ::testing::Values(Mode::kNftables, Mode::kIptables),
                         [](const auto& info) { return std::string(name_of(info.param)); });

using Answers = std::set<std::string>;
constexpr const char* kPort = R"("ports":[{"port":80}])";
constexpr const char* kNodePort = R"("type":"NodePort","ports":[{"port":80,"nodePort":30080}])";
constexpr const char* kUdp = R"("ports":[{"port":80,"protocol":"UDP"}])";
constexpr const char* kLocal = R"("externalTrafficPolicy":"Local",)";

TEST_P(Conformance, AnAddressCanLeadToAllPorts) {
  c_.put("services", "d", R"({"metadata":{"name":"web","annotations":{"kubus.io/all-ports":"true"}},
      "spec":{"clusterIP":"10.96.0.9","ports":[{"port":9}]}})");
  endpoints("ab");
  EXPECT_EQ(answers(a(), "10.96.0.9", 8080), (Answers{"a 10.0.1.1", "b 10.0.1.2"}));
  endpoints("a");
  UdpClient flow(a(), "10.96.0.9", 8080);
  EXPECT_EQ(flow.ask(), "a 10.0.1.1");
  endpoints("b");
  EXPECT_EQ(flow.ask(), "b 10.0.1.2");
  endpoints("");
  EXPECT_EQ(ask(a(), "10.96.0.9", 8080), "refused");
}

TEST_P(Conformance, ConnectionsAreSpreadOverTheEndpoints) {
  service(kPort);
  endpoints("ab");
  EXPECT_EQ(answers(nullptr, "10.96.0.9", 80), (Answers{"a 10.0.1.1", "b 10.0.2.1"}));
}

TEST_P(Conformance, APodKeepsItsAddressExceptTowardsItself) {
  service(kPort);
  endpoints("ab");
  EXPECT_EQ(answers(b(), "10.96.0.9", 80), (Answers{"a 10.0.2.2", "b 10.0.2.1"}));
}

TEST_P(Conformance, APodKeepsItsAddressTowardsPodsOfOtherNodes) {
  // As the network plugin does it for each Pod.
  const std::string rule = " POSTROUTING -s 10.0.1.2 ! -d 10.0.1.0/24 -j MASQUERADE";
  testing::run("iptables -t nat -A" + rule);
  EXPECT_EQ(ask(a(), "10.0.2.2", 8080), "b 10.0.1.2");
  Server outside(client(), "outside");
  EXPECT_EQ(ask(a(), "192.0.2.2", 8080), "outside 192.0.2.1");
  service(kPort);
  endpoints("aB");
  EXPECT_EQ(answers(a(), "10.96.0.9", 80), (Answers{"a 10.0.1.1", "b 10.0.1.2"}));
  testing::run("iptables -t nat -D" + rule);
}

TEST_P(Conformance, ChangedEndpointsApplyToNewConnections) {
  service(kPort);
  endpoints("a");
  EXPECT_EQ(answers(b(), "10.96.0.9", 80), Answers{"a 10.0.2.2"});
  endpoints("b");
  EXPECT_EQ(answers(a(), "10.96.0.9", 80), Answers{"b 10.0.1.2"});
  c_.erase("services", "d", "web");
  settle();
  EXPECT_EQ(ask(a(), "10.96.0.9", 80), "refused");
}

TEST_P(Conformance, ConnectionsThatNothingServesAreRefused) {
  service(kNodePort);
  endpoints("");
  for (const Namespace* from : {static_cast<const Namespace*>(nullptr), a()}) {
    EXPECT_EQ(ask(from, "10.96.0.9", 80), "refused");
    EXPECT_EQ(ask(from, "10.96.0.9", 81), "refused") << "a port that the Service lacks";
    EXPECT_EQ(ask(from, "10.96.7.7", 80), "refused") << "an address without a Service";
  }
  EXPECT_EQ(ask(client(), "192.0.2.1", 30080), "refused");
  EXPECT_EQ(ask(nullptr, "198.51.100.1", 80), "timeout") << "others are left alone";
}

TEST_P(Conformance, ANodePortHidesTheClient) {
  service(kNodePort);
  endpoints("aB");
  EXPECT_EQ(answers(client(), "192.0.2.1", 30080), (Answers{"a 10.0.1.1", "b 10.0.2.1"}));
  EXPECT_EQ(answers(b(), "192.0.2.1", 30080), (Answers{"a 10.0.1.1", "b 10.0.2.1"}));
}

TEST_P(Conformance, WithPolicyLocalAClientKeepsItsAddressAndItsNode) {
  service(kLocal + std::string(kNodePort));
  endpoints("aB");
  EXPECT_EQ(answers(client(), "192.0.2.1", 30080), Answers{"a 192.0.2.2"});
  EXPECT_EQ(answers(a(), "192.0.2.1", 30080).size(), 2u) << "Pods reach all endpoints";
  endpoints("B");
  EXPECT_EQ(ask(client(), "192.0.2.1", 30080), "timeout");
  EXPECT_EQ(ask(nullptr, "192.0.2.1", 30080), "b 10.0.2.1");
}

TEST_P(Conformance, WithInternalPolicyLocalOtherNodesAreNotUsed) {
  service(R"("internalTrafficPolicy":"Local",)" + std::string(kPort));
  endpoints("aB");
  EXPECT_EQ(answers(b(), "10.96.0.9", 80), Answers{"a 10.0.2.2"});
  endpoints("B");
  EXPECT_EQ(ask(a(), "10.96.0.9", 80), "timeout");
}

TEST_P(Conformance, WithSessionAffinityAClientStays) {
  service(R"("sessionAffinity":"ClientIP",)" + std::string(kPort));
  endpoints("ab");
  EXPECT_EQ(answers(client(), "10.96.0.9", 80).size(), 1u);
  EXPECT_EQ(answers(a(), "10.96.0.9", 80).size(), 1u);
}

TEST_P(Conformance, AClientMovesWhenItsEndpointIsRemovedAndNotWhenOneIsAdded) {
  service(R"("sessionAffinity":"ClientIP",)" + std::string(kPort));
  for (auto [only, answer] : {std::pair("a", "a 10.0.1.1"), {"b", "b 10.0.2.1"}}) {
    for (const char* names : {only, "ab"}) {
      endpoints(names);
      EXPECT_EQ(answers(client(), "10.96.0.9", 80), Answers{answer}) << names;
    }
  }
}

TEST_P(Conformance, SessionAffinityHasTheTimeoutOfItsService) {
  service(
      R"("sessionAffinity":"ClientIP","sessionAffinityConfig":{"clientIP":{"timeoutSeconds":1}},)" +
      std::string(kPort));
  endpoints("ab");
  EXPECT_TRUE(has_rules(GetParam(), "kubus-t"));
  const char* timeout = GetParam() == Mode::kNftables ? " timeout 1s " : " --seconds 1 ";
  EXPECT_NE(adapter_.rules->text().find(timeout), std::string::npos);
}

TEST_P(Conformance, AUdpFlowLeavesARemovedEndpoint) {
  service(kUdp);
  endpoints("a", "UDP");
  UdpClient flow(client(), "10.96.0.9", 80);
  EXPECT_EQ(flow.ask(), "a 10.0.1.1");
  endpoints("b", "UDP");
  EXPECT_EQ(flow.ask(), "b 10.0.2.1");
  endpoints("", "UDP");
  EXPECT_EQ(flow.ask(), "refused");
}

TEST_P(Conformance, AnUnansweredConnectionLeavesARemovedEndpoint) {
  service(kPort);
  endpoints("a");
  network_->a.in([] {
    testing::run(
        "nft 'table ip mute { chain in { type filter hook input priority 0; policy drop; }; }'");
  });
  pollfd attempt{-1, POLLOUT, 0};
  network_->client.in([&] { attempt.fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0); });
  sockaddr_in to{AF_INET, htons(80), {::inet_addr("10.96.0.9")}, {}};
  EXPECT_EQ(::connect(attempt.fd, reinterpret_cast<sockaddr*>(&to), sizeof to), -1);
  endpoints("b");
  settle();
  EXPECT_EQ(::poll(&attempt, 1, 10'000), 1) << "TCP repeats the attempt after a second";
  EXPECT_EQ(attempt.revents, POLLOUT);
  ::close(attempt.fd);
  network_->a.in([] { testing::run("nft delete table ip mute"); });
}

TEST_P(Conformance, AUdpFlowThatWasThereBeforeTheServiceReachesIt) {
  UdpClient flow(client(), "192.0.2.1", 30053);
  EXPECT_EQ(flow.ask(), "refused");
  service(R"("type":"NodePort","ports":[{"port":53,"nodePort":30053,"protocol":"UDP"}])");
  endpoints("a", "UDP");
  EXPECT_EQ(flow.ask(), "a 10.0.1.1");
}

TEST_P(Conformance, NodePortsAnswerOn127001AndNothingElseThereDoes) {
  service(kNodePort);
  endpoints("b");
  EXPECT_EQ(ask(nullptr, "127.0.0.1", 30080), "b 10.0.2.1");
  Server local(nullptr, "local");
  EXPECT_EQ(ask(nullptr, "127.0.0.1", 8080), "local 127.0.0.1");
  const Namespace* neighbour = &network_->neighbour;
  EXPECT_EQ(ask(neighbour, "127.0.0.1", 8080), "timeout");
  EXPECT_EQ(ask(neighbour, "127.0.0.1", 30080), "timeout");
  ASSERT_TRUE(Nftables::run("delete table ip kubus_localnet\n"));
  EXPECT_EQ(ask(neighbour, "127.0.0.1", 8080), "local 192.0.3.2") << "only the table prevents that";
}

TEST_P(Conformance, OnlyTheSourceRangesReachALoadBalancer) {
  auto balanced = [&](const std::string& ranges) {
    c_.put("services", "d",
           R"({"metadata":{"name":"web"},"spec":{"clusterIP":"10.96.0.9",
        "type":"LoadBalancer","ports":[{"port":80,"nodePort":30080}],"loadBalancerSourceRanges":[)" +
               ranges + R"(]},"status":{"loadBalancer":{"ingress":[{"ip":"203.0.113.7"}]}}})");
    settle();
  };
  balanced(R"("192.0.2.0/24","192.0.2.2/32")");
  endpoints("a");
  EXPECT_EQ(ask(client(), "203.0.113.7", 80), "a 10.0.1.1");
  EXPECT_EQ(ask(b(), "203.0.113.7", 80), "timeout");
  balanced(R"("192.0.0.0/23","10.0.0.0/8")");
  EXPECT_EQ(ask(client(), "203.0.113.7", 80), "timeout");
  EXPECT_EQ(ask(b(), "203.0.113.7", 80), "a 10.0.1.1");
  EXPECT_EQ(ask(client(), "192.0.2.1", 30080), "a 10.0.1.1") << "a NodePort is open to all";
}

TEST_P(Conformance, ManyRandomChangesAreAccepted) {
  for (int step = 0; step < 60; ++step) {
    for (uint64_t k = ports_.random.below(3) + 1; k > 0; --k) {
      std::vector<Frontend> frontends;
      for (uint64_t i = ports_.random.below(3); i > 0; --i)
        frontends.push_back(testing::random_frontend(ports_.random));
      adapter_.rules->set("service" + std::to_string(ports_.random.below(3)), frontends);
    }
    std::string commands = adapter_.rules->changes();
    if (commands.empty()) continue;
    Status s = write_rules(GetParam(), "kubus-t", commands);
    ASSERT_TRUE(s) << s.error().message << commands;
  }
}

}  // namespace
}  // namespace kubus::proxy
