// NetworkPolicies from the API to real packets: a complete store, the controller and the enforcer
// of a node, on the kernel's nftables. Each Pod is a network namespace. Needs root.
#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/policy/enforcer.h"
#include "agents/proxy/policy/policies.h"
#include "agents/proxy/testing/network.h"
#include "schemas/lib/base/replaced.h"
#include "services/common/host/node/kept_file.h"
#include "services/controllers/testing/process.h"
#include "services/store/testing/store_fixture.h"
#include "tests/components/policy/random_policy.h"

namespace kubus {
namespace {

using proxy::testing::wait_for_link;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kTimeoutMs = 150, kMaxConnections = 1000;
constexpr const char* kTable = "t-policy";
constexpr uint32_t kIngressUser = 4242;

bool shell(const std::string& commands) {
  return std::system(commands.c_str()) == 0;
}

// A network namespace. The node's is the process' own.
class Space {
 public:
  // A Pod with the address 10.0.NUMBER.2, behind the node's 10.0.NUMBER.1.
  explicit Space(int number) : number_(number) {
    int node = open_current();
    ::unshare(CLONE_NEWNET);
    file_ = open_current();
    std::string n = std::to_string(number), net = "10.0." + n;
    std::string path = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(node);
    ready_ =
        shell("ip link set lo up && ip link add eth0 type veth peer name pod" + n +
              " && ip link set pod" + n + " netns " + path + " && ip address add " + net +
              ".2/24 dev eth0 && ip link set eth0 up && ip route add default via " + net + ".1");
    ::setns(node, CLONE_NEWNET);
    ready_ = ready_ && shell("ip address add " + net + ".1/24 dev pod" + n + " && ip link set pod" +
                             n + " up && " + wait_for_link("pod" + n));
    ::setns(file_, CLONE_NEWNET);
    ready_ = ready_ && shell(wait_for_link("eth0"));
    ::setns(node, CLONE_NEWNET);
    ::close(node);
  }
  ~Space() { ::close(file_); }
  Space(const Space&) = delete;

  bool ready() const { return ready_; }
  std::string address() const { return "10.0." + std::to_string(number_) + ".2"; }

  // Creates a socket in the namespace.
  int socket(int type, int protocol = 0) const {
    int node = open_current();
    ::setns(file_, CLONE_NEWNET);
    int out = ::socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
    ::setns(node, CLONE_NEWNET);
    ::close(node);
    return out;
  }

 private:
  static int open_current() { return ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC); }

  int number_, file_ = -1;
  bool ready_ = false;
};

sockaddr_in to(const std::string& ip, int port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(static_cast<uint16_t>(port));
  ::inet_pton(AF_INET, ip.c_str(), &out.sin_addr);
  return out;
}

bool becomes(int file, short event) {
  pollfd p{file, event, 0};
  return ::poll(&p, 1, kTimeoutMs) == 1 && (p.revents & event) != 0 && (p.revents & POLLERR) == 0;
}

// Whether the socket can connect. It stays open.
bool connects(int file, const std::string& ip, int port) {
  sockaddr_in there = to(ip, port);
  ::connect(file, reinterpret_cast<sockaddr*>(&there), sizeof there);
  return becomes(file, POLLOUT);
}

// The first packet of a flow, with the ports where UDP and SCTP have them. SCTP's has an INIT
// chunk.
std::vector<uint8_t> first_packet(int protocol, uint16_t from, uint16_t to) {
  std::vector<uint8_t> out = {uint8_t(from >> 8), uint8_t(from), uint8_t(to >> 8), uint8_t(to)};
  constexpr uint8_t kUdpSize = 8, kInit = 1, kInitSize = 20;
  if (protocol == IPPROTO_UDP) {
    out.insert(out.end(), {0, kUdpSize, 0, 0});
  } else {
    out.insert(out.end(), {0, 0, 0, 0, 0, 0, 0, 0, kInit, 0, 0, kInitSize});
    out.insert(out.end(), {0, 0, 0, 1, 0, 0, 16, 0, 0, 1, 0, 1, 0, 0, 0, 1});
  }
  return out;
}

// The kernel's nftables. No valid policy is known that it refuses, so the rules for one port are
// spoiled on their way.
class SpoilingNftables : public proxy::Nftables {
 public:
  using Nftables::Nftables;
  void apply(std::string commands, std::function<void(Status)> done) override {
    Nftables::apply(spoiled(commands), [this, done = std::move(done)](const Status& status) {
      if (!status) complaints.push_back(status.error().message);
      done(status);
    });
  }
  void check(std::string commands, std::function<void(Status)> done) override {
    Nftables::check(spoiled(commands), std::move(done));
  }

  std::vector<std::string> complaints;

 private:
  static std::string spoiled(const std::string& commands) {
    return replaced(commands, "dport { 666,", "dport { 666666,");
  }
};

class PolicyPackets : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    separate_ = ::unshare(CLONE_NEWNET) == 0 &&
                shell("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward");
    for (int i = 0; separate_ && i < 4; ++i) {
      spaces_[i] = new Space(i);  // lives as long as the process
      separate_ = spaces_[i]->ready();
    }
  }
  void SetUp() override {
    if (!separate_) GTEST_SKIP() << "no network namespaces of its own";
    for (const char* ns : {"shop", "test"}) {
      ASSERT_TRUE(w.create("namespaces", "",
                           R"({"metadata":{"name":")" + std::string(ns) +
                               R"(","labels":{"name":")" + ns + R"("}}})"));
    }
    ASSERT_TRUE(
        w.create("nodes", "", R"({"metadata":{"name":"n1"},"spec":{"podCIDR":"10.0.0.0/16"}})"));
    pod("shop", "db", *spaces_[0], R"(,"ports":[{"name":"sql","containerPort":5432}])");
    pod("shop", "web", *spaces_[1]);
    pod("test", "web", *spaces_[2]);
    for (int port : {5432, 80}) listen(*spaces_[0], port);
    ASSERT_TRUE(nftables.watch(loop, kTable));
    controllers = std::make_unique<controllers::testing::Process>(
        w.host("controllers").ports(), w.client_options("controllers"),
        std::vector<std::string_view>{"networkpolicy"});
    start_enforcer("");
  }
  void start_enforcer(const std::string& ipv6_pods) {
    enforcer.reset();
    enforcer = std::make_unique<proxy::Enforcer>(
        ports, nftables,
        proxy::EnforcerOptions{
            .client = w.client_options("proxy:n1"),
            .node = "n1",
            .table = kTable,
            .bridge = "",
            .ipv6_pods = ipv6_pods,
            .services = "10.96.0.0/16",
            .ingress = proxy::IngressController{kIngressUser,
                                                {*ip::parse_range("10.9.0.0/16"),
                                                 *ip::parse_range("10.0.0.0/15")}},
            .internal = {{*ip::parse_range("10.0.0.0/23"), *ip::parse_range("10.0.2.0/24"),
                          *ip::parse_range("fd00::/56")},
                         {*ip::parse_range("10.96.0.0/16"), *ip::parse_range("fd96::/112")}},
            .keep = [this](std::string whole) { kept = std::move(whole); },
            .recorded = [this] { return recorded; }});
    settle();
  }
  void TearDown() override {
    for (int file : files_) ::close(file);
    if (!separate_) return;
    EXPECT_TRUE(proxy::Nftables::run(proxy::removal(kTable)));
  }

  // The Pod has the label app=NAME.
  void pod(const std::string& ns, const std::string& name, const Space& space,
           const std::string& more = "") {
    auto made = w.create(
        "pods", ns,
        R"({"metadata":{"name":")" + name + R"(","labels":{"app":")" + name +
            R"("}},"spec":{"nodeName":"n1","containers":[{"name":"c","image":"i")" + more + "}]}}");
    ASSERT_TRUE(made) << made.message();
    report(ns, name, space);
  }
  void report(const std::string& ns, const std::string& name, const Space& space) {
    auto told = w.patch("pods", ns, name,
                        R"({"status":{"phase":"Running","podIP":")" + space.address() +
                            R"(","podIPs":[{"ip":")" + space.address() + R"("}]}})",
                        "status");
    ASSERT_TRUE(told) << told.message();
  }
  // Records the address of a Pod of the namespace shop, as the kubelet does.
  void record(const std::string& name, const Space& space) {
    std::string uid = w.get("pods", "shop", name).text("metadata.uid");
    recorded[uid].addresses = {ip::parse_address(space.address()).value()};
  }
  void policy(const std::string& name, const std::string& spec) {
    w.remove("networkpolicies", "shop", name);
    auto made = w.create("networkpolicies", "shop",
                         R"({"metadata":{"name":")" + name + R"("},"spec":)" + spec + "}");
    ASSERT_TRUE(made) << made.message();
    settle();
  }
  void confine(const std::string& lifted = "") {
    ASSERT_TRUE(w.patch("namespaces", "", "test",
                        R"({"metadata":{"labels":{"kubus.io/confined":"true"},
                            "annotations":{"kubus.io/confined-except":")" +
                            lifted + R"("}}})"));
    settle();
  }
  void settle() {
    for (int i = 0; i < 2; ++i) {
      w.world.run_for(seconds(2));
      loop.restart();
      loop.poll();
    }
  }

  void listen(const Space& space, int port) {
    int file = files_.emplace_back(space.socket(SOCK_STREAM));
    sockaddr_in at = to("0.0.0.0", port);
    ASSERT_EQ(::bind(file, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    ASSERT_EQ(::listen(file, kMaxConnections), 0);
  }
  bool reaches(const Space& from, int port) { return reaches(from, spaces_[0]->address(), port); }
  bool reaches(const Space& from, const std::string& ip, int port) {
    return connects(files_.emplace_back(from.socket(SOCK_STREAM)), ip, port);
  }
  // Who reaches the database on its port: w(eb), t(est's web), o(utside), n(ode).
  std::string clients(int port = 5432) {
    std::string out;
    for (int i = 1; i < 4; ++i) {
      if (reaches(*spaces_[i], port)) out += " wto"[i];
    }
    int own = files_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
    if (connects(own, spaces_[0]->address(), port)) out += "n";
    return out;
  }

  // Whether the first packet of a flow from that Pod reaches the database. The kernel may have no
  // SCTP itself: raw sockets send and receive the packets.
  bool arrives(const Space& from, int protocol, int port) {
    static uint16_t own = 20'000;  // a flow of its own each time
    int receiver = files_.emplace_back(spaces_[0]->socket(SOCK_RAW, protocol));
    int sender = files_.emplace_back(from.socket(SOCK_RAW, protocol));
    auto sent = first_packet(protocol, ++own, static_cast<uint16_t>(port));
    sockaddr_in there = to(spaces_[0]->address(), 0);
    EXPECT_EQ(::sendto(sender, sent.data(), sent.size(), 0, reinterpret_cast<sockaddr*>(&there),
                       sizeof there),
              static_cast<ssize_t>(sent.size()));
    constexpr size_t kIpHeader = 20;
    std::array<uint8_t, 128> got{};
    while (becomes(receiver, POLLIN)) {
      ssize_t size = ::recv(receiver, got.data(), got.size(), 0);
      if (size >= static_cast<ssize_t>(kIpHeader + sent.size()) &&
          std::memcmp(got.data() + kIpHeader, sent.data(), sent.size()) == 0)
        return true;
    }
    return false;
  }
  // As clients(), without the node.
  std::string senders(int protocol, int port) {
    std::string out;
    for (int i = 1; i < 4; ++i) {
      if (arrives(*spaces_[i], protocol, port)) out += " wto"[i];
    }
    return out;
  }

  static bool separate_;
  static Space* spaces_[4];  // db, web, web of another namespace, a machine outside
  store::testing::StoreWorld w{1};
  bus::Ports ports = w.host("proxy").ports();
  boost::asio::io_context loop;
  SpoilingNftables nftables{ports.workers};
  std::unique_ptr<controllers::testing::Process> controllers;
  std::unique_ptr<proxy::Enforcer> enforcer;
  std::string kept;                     // the enforcer's copy of its table
  pod_network::AddressedPods recorded;  // the kubelet's
  std::vector<int> files_;
};
bool PolicyPackets::separate_ = false;
Space* PolicyPackets::spaces_[4];

TEST_F(PolicyPackets, SelectorsAndBlocks) {
  EXPECT_EQ(clients(), "wton");
  auto from = [&](const std::string& peers) {
    policy("p",
           R"({"podSelector":{"matchLabels":{"app":"db"}},"ingress":[{"from":[)" + peers + "]}]}");
    return clients();
  };
  policy("p", R"({"podSelector":{}})");
  EXPECT_EQ(clients(), "n") << "the node always reaches its Pods";
  EXPECT_EQ(from(R"({"podSelector":{"matchLabels":{"app":"web"}}})"), "wn");
  EXPECT_EQ(from(R"({"podSelector":{}})"), "wn");
  EXPECT_EQ(from(R"({"namespaceSelector":{"matchLabels":{"name":"test"}}})"), "tn");
  EXPECT_EQ(from(R"({"namespaceSelector":{}})"), "wtn");
  EXPECT_EQ(from(R"({"namespaceSelector":{"matchLabels":{"name":"test"}},
                     "podSelector":{"matchLabels":{"app":"db"}}})"),
            "n")
      << "both selectors of an entry must match";
  EXPECT_EQ(from(R"({"namespaceSelector":{"matchLabels":{"name":"test"}}},
                    {"podSelector":{"matchLabels":{"app":"web"}}})"),
            "wtn");
  EXPECT_EQ(from(R"({"ipBlock":{"cidr":"10.0.0.0/16","except":["10.0.1.0/24"]}})"), "ton");
  EXPECT_EQ(from(""), "wton");
}

TEST_F(PolicyPackets, Ports) {
  auto ports = [&](const std::string& list) {
    policy("p", R"({"podSelector":{},"ingress":[{"ports":[)" + list + "]}]}");
    return clients(80) + "/" + clients(5432);
  };
  EXPECT_EQ(ports(R"({"port":5432})"), "n/wton");
  EXPECT_EQ(ports(R"({"port":"sql"})"), "n/wton");
  EXPECT_EQ(ports(R"({"port":"sql","protocol":"UDP"})"), "n/n");
  EXPECT_EQ(ports(R"({"port":70,"endPort":90})"), "wton/n");
  EXPECT_EQ(ports(R"({"protocol":"TCP"})"), "wton/wton");
}

TEST_F(PolicyPackets, UdpAndSctp) {
  EXPECT_EQ(senders(IPPROTO_UDP, 53) + "/" + senders(IPPROTO_SCTP, 3868), "wto/wto");
  auto ports = [&](const std::string& list) {
    policy("p", R"({"podSelector":{},"ingress":[{"ports":[)" + list + "]}]}");
    return senders(IPPROTO_UDP, 53) + "/" + senders(IPPROTO_UDP, 3868) + "/" +
           senders(IPPROTO_SCTP, 53) + "/" + senders(IPPROTO_SCTP, 3868);
  };
  EXPECT_EQ(ports(R"({"protocol":"UDP","port":53})"), "wto///");
  EXPECT_EQ(ports(R"({"protocol":"SCTP","port":3000,"endPort":4000})"), "///wto");
  EXPECT_EQ(ports(R"({"protocol":"SCTP"},{"protocol":"UDP","port":3868})"), "/wto/wto/wto");
  EXPECT_EQ(ports(R"({"port":53})"), "///") << "TCP is the default";
  policy("p", R"({"podSelector":{"matchLabels":{"app":"web"}},"policyTypes":["Egress"],
      "egress":[{"ports":[{"protocol":"UDP","port":53}]}]})");
  EXPECT_EQ(senders(IPPROTO_UDP, 53) + "/" + senders(IPPROTO_SCTP, 53), "wto/to");
}

TEST_F(PolicyPackets, Egress) {
  policy("p", R"({"podSelector":{"matchLabels":{"app":"web"}},"policyTypes":["Egress"],
      "egress":[{"ports":[{"port":"sql"}],"to":[{"podSelector":{}}]}]})");
  EXPECT_EQ(clients(5432), "wton") << "replies pass";
  EXPECT_EQ(clients(80), "ton");
  policy("p", R"({"podSelector":{},"policyTypes":["Egress"]})");
  EXPECT_EQ(clients(), "ton");
}

TEST_F(PolicyPackets, EgressCoversTheNodeExceptForItsDns) {
  ASSERT_TRUE(shell("ip address replace 10.96.0.10/32 dev lo"));
  for (int port : {53, 6443}) {
    int file = files_.emplace_back(::socket(AF_INET, SOCK_STREAM, 0));
    sockaddr_in at = to("0.0.0.0", port);
    ASSERT_EQ(::bind(file, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    ASSERT_EQ(::listen(file, kMaxConnections), 0);
  }
  policy("p", R"({"podSelector":{},"policyTypes":["Ingress","Egress"]})");
  EXPECT_FALSE(reaches(*spaces_[1], "10.0.1.1", 6443));
  EXPECT_FALSE(reaches(*spaces_[1], "10.0.1.1", 53));
  EXPECT_TRUE(reaches(*spaces_[1], "10.96.0.10", 53));
  EXPECT_TRUE(reaches(*spaces_[2], "10.0.2.1", 6443)) << "no policy selects it";
  EXPECT_EQ(clients(), "n") << "probes get their answers";
  policy("p", R"({"podSelector":{},"egress":[{"to":[{"ipBlock":{"cidr":"10.0.1.1/32"}}]}]})");
  EXPECT_TRUE(reaches(*spaces_[1], "10.0.1.1", 6443));
  ASSERT_TRUE(shell("ip address delete 10.96.0.10/32 dev lo"));
}

TEST_F(PolicyPackets, TheIngressControllerNeedsARule) {
  auto admits = [&](const std::string& peer) {
    policy("p", R"({"podSelector":{},"ingress":[{"from":[)" + peer + "]}]}");
    EXPECT_EQ(::seteuid(kIngressUser), 0);
    int file = files_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
    EXPECT_EQ(::seteuid(0), 0);
    return connects(file, spaces_[0]->address(), 5432);
  };
  auto in = [](const std::string& ns, const std::string& pod) {
    return R"({"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":")" + ns +
           R"("}},"podSelector":{"matchLabels":{"app.kubernetes.io/name":")" + pod + "\"}}}";
  };
  EXPECT_FALSE(admits(R"({"podSelector":{}})"));
  EXPECT_FALSE(admits(in("kube-system", "other")));
  EXPECT_TRUE(admits(in("ingress-nginx", "ingress-nginx")));
  EXPECT_TRUE(admits(in("kube-system", "kubus-ingress")));
  EXPECT_EQ(clients(), "n");
}

TEST_F(PolicyPackets, ThroughAServiceThePodsAddressCounts) {
  ASSERT_TRUE(proxy::Nftables::run(
      "add table ip nat\nadd chain ip nat pre { type nat hook prerouting priority -100; }\n"
      "add rule ip nat pre ip daddr 10.96.0.9 dnat to 10.0.0.2\n"));
  policy("p", R"({"podSelector":{},"policyTypes":["Egress"],
      "egress":[{"to":[{"podSelector":{"matchLabels":{"app":"db"}}}]}]})");
  EXPECT_TRUE(reaches(*spaces_[1], "10.96.0.9", 5432));
  policy("p", R"({"podSelector":{},"policyTypes":["Egress"],
      "egress":[{"to":[{"ipBlock":{"cidr":"10.96.0.0/16"}}]}]})");
  EXPECT_FALSE(reaches(*spaces_[1], "10.96.0.9", 5432));
  EXPECT_TRUE(proxy::Nftables::run("delete table ip nat\n"));
}

TEST_F(PolicyPackets, FollowLabelsOfPodsAndNamespaces) {
  policy("p", R"({"podSelector":{"matchLabels":{"app":"db"}},"ingress":[{"from":[
      {"podSelector":{"matchLabels":{"may":"read"}}},
      {"namespaceSelector":{"matchLabels":{"may":"read"}}}]}]})");
  EXPECT_EQ(clients(), "n");
  ASSERT_TRUE(w.patch("pods", "shop", "web", R"({"metadata":{"labels":{"may":"read"}}})"));
  settle();
  EXPECT_EQ(clients(), "wn");
  ASSERT_TRUE(w.patch("namespaces", "", "test", R"({"metadata":{"labels":{"may":"read"}}})"));
  settle();
  EXPECT_EQ(clients(), "wtn");
  ASSERT_TRUE(w.patch("pods", "shop", "db", R"({"metadata":{"labels":{"app":"open"}}})"));
  settle();
  EXPECT_EQ(clients(), "wton");
  ASSERT_TRUE(w.remove("networkpolicies", "shop", "p"));
  settle();
  EXPECT_TRUE(w.list("addresssets", "shop").items.empty());
}

TEST_F(PolicyPackets, AConfinedPodReachesOnlyWhatItsOwnerOpens) {
  listen(*spaces_[2], 80);
  listen(*spaces_[3], 80);
  confine();
  EXPECT_EQ(clients(), "won");
  EXPECT_EQ(senders(IPPROTO_UDP, 53), "wo");
  EXPECT_TRUE(reaches(*spaces_[2], spaces_[3]->address(), 80)) << "the outside";
  EXPECT_TRUE(reaches(*spaces_[1], spaces_[2]->address(), 80)) << "others reach it";
  ASSERT_TRUE(w.create("networkpolicies", "test", R"({"metadata":{"name":"own"},"spec":{
      "podSelector":{},"policyTypes":["Ingress","Egress"],"ingress":[{}],"egress":[{}]}})"));
  settle();
  EXPECT_EQ(clients(), "won") << "its own policies don't lift the rule";
  auto opened_by = [&](const std::string& rule) {
    policy("p", R"({"podSelector":{"matchLabels":{"app":"db"}},"ingress":[)" + rule + "]}");
    return clients(80) + "/" + clients(5432);
  };
  const std::string test = R"({"namespaceSelector":{"matchLabels":{"name":"test"}})";
  EXPECT_EQ(opened_by(R"({"ports":[{"port":"sql"}],"from":[)" + test + "}]}"), "n/tn");
  EXPECT_EQ(opened_by(R"({"from":[)" + test + R"(,"podSelector":{"matchLabels":{"app":"x"}}}]})"),
            "n/n");
  EXPECT_EQ(opened_by(R"({"from":[{"ipBlock":{"cidr":"10.0.2.0/24"}}]})"), "tn/tn");
  EXPECT_EQ(opened_by(R"({"ports":[{"port":80}]})"), "wton/n");
  listen(*spaces_[1], 80);
  EXPECT_FALSE(reaches(*spaces_[2], spaces_[1]->address(), 80)) << "the policy doesn't select it";
  ASSERT_TRUE(w.patch("networkpolicies", "shop", "p",
                      R"({"metadata":{"labels":{"kubus.io/compose-project":"shop"}}})"));
  settle();
  EXPECT_EQ(clients(80), "won") << "a policy of Compose opens nothing";
  confine("network");
  EXPECT_EQ(clients(80), "wton");
  EXPECT_TRUE(w.list("addresssets", "test").items.empty());
  EXPECT_TRUE(w.list("addresssets", "kube-system").items.empty());
  EXPECT_EQ(nftables.complaints, std::vector<std::string>());
}

TEST_F(PolicyPackets, AConfinementChangesNothingForOtherNamespaces) {
  record("db", *spaces_[0]);
  const std::string confined = w.get("pods", "test", "web").text("metadata.uid");
  recorded[confined] = {{ip::parse_address(spaces_[2]->address()).value()}, false, true};
  confine();
  ASSERT_TRUE(w.create("pods", "test", R"({"metadata":{"name":"late"},
      "spec":{"nodeName":"n1","containers":[{"name":"c","image":"i"}]}})"));
  for (auto [ns, name] : {std::pair("shop", "db"), {"test", "web"}})
    ASSERT_TRUE(w.patch("pods", ns, name, R"({"status":{"phase":"Failed"}})", "status"));
  settle();
  EXPECT_EQ(clients(), "won") << "only the confined Pod is closed without its object";
  EXPECT_EQ(kept.find("snat"), std::string::npos) << "the Ingress controller keeps its address";
}

TEST_F(PolicyPackets, APodIsClosedBeforeItsAddressIsReported) {
  policy("p", R"({"podSelector":{"matchLabels":{"app":"late"}}})");
  listen(*spaces_[3], 80);
  std::string address = spaces_[3]->address();
  EXPECT_TRUE(reaches(*spaces_[1], address, 80));
  ASSERT_TRUE(w.create("pods", "shop", R"({"metadata":{"name":"late","labels":{"app":"late"}},
      "spec":{"nodeName":"n1","containers":[{"name":"c","image":"i"}]}})"));
  settle();
  EXPECT_FALSE(reaches(*spaces_[1], address, 80));
  EXPECT_EQ(clients(), "wtn") << "Pods with known addresses aren't affected";
  report("shop", "late", *spaces_[3]);
  settle();
  EXPECT_FALSE(reaches(*spaces_[1], address, 80));
  EXPECT_EQ(clients(), "wton");
}

TEST_F(PolicyPackets, ARestoreOfFormerAddressesOpensNoPod) {
  record("db", *spaces_[0]);
  record("web", *spaces_[1]);
  policy("p", R"({"podSelector":{"matchLabels":{"app":"db"}}})");
  report("shop", "db", *spaces_[3]);
  report("test", "web", *spaces_[0]);
  settle();
  EXPECT_EQ(clients(), "n");
}

TEST_F(PolicyPackets, APodThatRunsWithoutItsObjectIsClosedUntilItHasEnded) {
  record("db", *spaces_[0]);
  policy("p", R"({"podSelector":{"matchLabels":{"app":"db"}}})");
  ASSERT_TRUE(w.patch("pods", "shop", "db", R"({"status":{"phase":"Failed"}})", "status"));
  settle();
  EXPECT_EQ(clients(), "n");
  ASSERT_TRUE(w.remove("pods", "shop", "db"));
  ASSERT_FALSE(w.get("pods", "shop", "db"));
  settle();
  EXPECT_EQ(clients(), "n");
  recorded.clear();
  settle();
  EXPECT_EQ(clients(), "wton");
}

TEST_F(PolicyPackets, ARefusedPolicyIsolatesItsPodsAndHarmsNoOther) {
  auto allow = [](const std::string& ports) {
    return R"({"podSelector":{"matchLabels":{"app":"db"}},"ingress":[{"ports":[)" + ports + "]}]}";
  };
  auto reports = [&] { return w.list("events", "shop").items; };
  policy("bad", allow(R"({"port":666},{"port":5432})"));
  EXPECT_EQ(clients(), "n");
  ASSERT_EQ(reports().size(), 1u);
  EXPECT_EQ(reports()[0].at("involvedObject").at("name"), "bad");
  policy("good", R"({"podSelector":{},"ingress":[{"from":[{"podSelector":{}}]}]})");
  EXPECT_EQ(clients(), "wn");
  ASSERT_TRUE(proxy::Nftables::run(proxy::removal(kTable)));
  start_enforcer("");
  settle();
  EXPECT_EQ(clients(), "wn") << "after a restart";
  EXPECT_TRUE(proxy::Nftables::run(kept));
  policy("bad", allow(R"({"port":5432})"));
  EXPECT_EQ(clients(), "wton");
  EXPECT_TRUE(reports().empty());
}

TEST_F(PolicyPackets, RandomPoliciesOfANeighbourAreAcceptedAndChangeNothing) {
  constexpr int kPolicies = 60, kAtOnce = 3;
  // The neighbour's Pod has an address of each family.
  ASSERT_TRUE(w.create("pods", "test", R"({"metadata":{"name":"x","labels":{"app":"x"}},"spec":{
      "nodeName":"n1","containers":[{"name":"c","image":"i","ports":[{"name":"sql","containerPort":1}]}]}})"));
  ASSERT_TRUE(
      w.patch("pods", "test", "x",
              R"({"status":{"podIP":"10.0.9.2","podIPs":[{"ip":"10.0.9.2"},{"ip":"fd00::2"}]}})",
              "status"));
  start_enforcer("fd00::/56");
  policy("p", R"({"podSelector":{},"ingress":[{"from":[{"podSelector":{}}]}]})");
  RandomPolicies random(1);
  int accepted = 0;
  for (int i = 0; i < kPolicies; ++i) {
    std::string name = "r" + std::to_string(i % kAtOnce), spec = random.spec();
    w.remove("networkpolicies", "test", name);
    accepted += bool(w.create("networkpolicies", "test",
                              R"({"metadata":{"name":")" + name + R"("},"spec":)" + spec + "}"));
    settle();
    ASSERT_EQ(nftables.complaints, std::vector<std::string>()) << spec;
  }
  EXPECT_GT(accepted, kPolicies / 2);
  EXPECT_EQ(clients(), "wn");
}

TEST_F(PolicyPackets, AChangeBetweenEqualRulesRefusesAndAdmitsNobody) {
  // Each connection attempt falls between two transactions of the kernel.
  for (int i = 0; i < 10; ++i) {
    bool odd = i % 2 == 1;
    policy("p", R"({"podSelector":{},"ingress":[{"from":[{"podSelector":{)" +
                    std::string(odd ? R"("matchLabels":{"app":"web"})" : "") + "}}]}]}");
    ASSERT_EQ(clients(), "wn") << i;
  }
}

TEST_F(PolicyPackets, ThePortOfAResetConnectionOpensNoNewOne) {
  constexpr int kServerPort = 81, kClientPort = 2000;
  auto reaches_from_that_port = [&] {
    listen(*spaces_[0], kServerPort);
    int client = spaces_[1]->socket(SOCK_STREAM);
    sockaddr_in own = to("0.0.0.0", kClientPort);
    EXPECT_EQ(::bind(client, reinterpret_cast<sockaddr*>(&own), sizeof own), 0);
    bool connected = connects(client, spaces_[0]->address(), kServerPort);
    ::close(files_.back());  // a listener resets what it hasn't accepted
    files_.pop_back();
    pollfd reset{client, POLLIN, 0};
    EXPECT_EQ(::poll(&reset, 1, kTimeoutMs), connected ? 1 : 0);
    ::close(client);
    return connected;
  };
  policy("p", R"({"podSelector":{},"ingress":[{}]})");
  EXPECT_TRUE(reaches_from_that_port());
  EXPECT_TRUE(reaches_from_that_port());
  policy("p", R"({"podSelector":{}})");
  EXPECT_FALSE(reaches_from_that_port());
}

TEST_F(PolicyPackets, ARemovedTableIsWrittenAgain) {
  policy("p", R"({"podSelector":{}})");
  for (const char* command : {"delete table ip ", "flush chain ip "}) {
    bool chain = command[0] == 'f';
    ASSERT_TRUE(
        proxy::Nftables::run(command + std::string(kTable) + (chain ? " forward\n" : "\n")));
    ASSERT_EQ(clients(), "wton");
    settle();
    EXPECT_EQ(clients(), "n") << command;
  }
}

TEST_F(PolicyPackets, AStartWithoutTheBusRestoresTheRules) {
  policy("p", R"({"podSelector":{},"ingress":[{"from":[{"podSelector":{}}]}]})");
  w.world.run_for(seconds(20));
  enforcer.reset();
  ASSERT_TRUE(proxy::Nftables::run(proxy::removal(kTable)));
  ASSERT_EQ(clients(), "wton") << "as after a reboot";
  std::string pattern = testing::TempDir() + "policy-XXXXXX", state = ::mkdtemp(pattern.data());
  ASSERT_TRUE(agents::write_kept_file(state + "/policy.nft", kept));
  // In this network namespace nobody listens there.
  const bus::Credentials nowhere{.cluster = "c",
                                 .actor = "proxy:n1",
                                 .servers = {"nats://127.0.0.1:4222"},
                                 .user = "",
                                 .password = "",
                                 .ca_file = "",
                                 .cert_file = "",
                                 .key_file = ""};
  {
    bus::Host host({.component = "proxy", .credentials = nowhere, .log_level = bus::Level::kError});
    proxy::Policies policies(host, nowhere,
                             {.node = "n1", .services_table = "t", .bridge = "", .state = state});
    EXPECT_EQ(clients(), "wn");
    host.loop().run_for(milliseconds(300));
    EXPECT_EQ(clients(), "wn") << "the rules stay until the bus is back";
  }
  std::filesystem::remove_all(state);
}

}  // namespace
}  // namespace kubus
