#include "services/common/kinds/policy/policy.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::policy {
namespace {

struct PolicyTest : ::testing::Test {
  Policy read(const std::string& spec) {
    const auto& kind = kit::testing::kind("networkpolicies", "networking.k8s.io");
    c.store.put(kind, "d", kit::testing::parse(R"({"metadata":{"name":"p"},"spec":)" + spec + "}"));
    auto out = read_policy(c.store.find({&kind, "d", "p"}));
    EXPECT_TRUE(out);
    return *std::move(out);
  }
  // The peers of the only rule: sets of Pods, then address ranges.
  std::string peers(const std::string& from) {
    Policy policy = read(R"({"podSelector":{},"ingress":[{"from":[)" + from + "]}]}");
    return peers(policy.ingress->at(0));
  }
  static std::string peers(const Rule& rule) {
    std::string out = rule.anyone ? "anyone" : "";
    for (const PodSet& set : rule.pods) out += (out.empty() ? "" : "; ") + set.text();
    for (const ip::Range& r : rule.blocks)
      out += (out.empty() ? "" : "; ") + ip::text_of(r.first) + "-" + ip::text_of(r.last);
    return out;
  }
  kit::testing::Cluster c;
};

// The table of https://kubernetes.io/docs/concepts/services-networking/network-policies/.
TEST_F(PolicyTest, Peers) {
  EXPECT_EQ(peers(R"({"podSelector":{"matchLabels":{"app":"web"}}})"), "pods app=web");
  EXPECT_EQ(peers(R"({"podSelector":{}})"), "pods") << "of the policy's namespace";
  EXPECT_EQ(peers(R"({"namespaceSelector":{"matchLabels":{"team":"a"}}})"),
            "pods in namespaces team=a");
  EXPECT_EQ(peers(R"({"namespaceSelector":{}})"), "pods in all namespaces");
  EXPECT_EQ(peers(R"({"namespaceSelector":{"matchLabels":{"team":"a"}},
                      "podSelector":{"matchLabels":{"app":"web"}}})"),
            "pods app=web in namespaces team=a")
      << "one entry: both must match";
  EXPECT_EQ(peers(R"({"namespaceSelector":{"matchLabels":{"team":"a"}}},
                     {"podSelector":{"matchLabels":{"app":"web"}}})"),
            "pods in namespaces team=a; pods app=web")
      << "two entries: one must match";
  EXPECT_EQ(peers(""), "anyone");
}

TEST_F(PolicyTest, BlocksWithoutTheirExceptions) {
  EXPECT_EQ(peers(R"({"ipBlock":{"cidr":"172.17.0.0/16","except":["172.17.1.0/24"]}})"),
            "172.17.0.0-172.17.0.255; 172.17.2.0-172.17.255.255");
  EXPECT_EQ(peers(R"({"ipBlock":{"cidr":"0.0.0.0/0","except":["0.0.0.0/1","255.0.0.0/8"]}})"),
            "128.0.0.0-254.255.255.255");
  EXPECT_EQ(peers(R"({"ipBlock":{"cidr":"10.0.0.9/32"}})"), "10.0.0.9-10.0.0.9");
  EXPECT_EQ(peers(R"({"ipBlock":{"cidr":"fd00::/112","except":["fd00::/120"]}})"),
            "fd00::100-fd00::ffff");
}

TEST_F(PolicyTest, Directions) {
  auto directions = [&](const std::string& spec) {
    Policy p = read(spec);
    return std::string(p.ingress ? "i" + std::to_string(p.ingress->size()) : "") +
           (p.egress ? "e" + std::to_string(p.egress->size()) : "");
  };
  EXPECT_EQ(directions(R"({"podSelector":{}})"), "i0");
  EXPECT_EQ(directions(R"({"podSelector":{},"egress":[{}]})"), "i0e1");
  EXPECT_EQ(directions(R"({"podSelector":{},"policyTypes":["Egress"]})"), "e0");
  EXPECT_EQ(directions(R"({"podSelector":{},"policyTypes":["Egress"],"ingress":[{}]})"), "e0");
  EXPECT_EQ(directions(R"({"podSelector":{},"policyTypes":["Ingress","Egress"]})"), "i0e0");
}

TEST_F(PolicyTest, Ports) {
  Policy p = read(R"({"podSelector":{},"ingress":[{"ports":[{"port":80},
      {"protocol":"UDP","port":1000,"endPort":2000},{"protocol":"SCTP"},{"port":"web"}]}]})");
  const std::vector<Port>& ports = p.ingress->at(0).ports;
  ASSERT_EQ(ports.size(), 4u);
  EXPECT_EQ(ports[0].protocol, "TCP");
  EXPECT_EQ(std::pair(ports[0].first, ports[0].last), std::pair(uint16_t{80}, uint16_t{80}));
  EXPECT_EQ(std::pair(ports[1].first, ports[1].last), std::pair(uint16_t{1000}, uint16_t{2000}));
  EXPECT_EQ(ports[2].protocol, "SCTP");
  EXPECT_EQ(ports[2].first, 0);
  EXPECT_EQ(ports[3].name, "web");
}

TEST_F(PolicyTest, NamedPortsOfEgressRulesBelongToThePeers) {
  Policy p = read(R"({"podSelector":{},"egress":[
      {"ports":[{"port":80},{"port":"web"}],"to":[{"podSelector":{}},{"ipBlock":{"cidr":"10.0.0.0/8"}}]},
      {"ports":[{"protocol":"UDP","port":"dns"}]}]})");
  ASSERT_EQ(p.egress->size(), 3u);
  EXPECT_EQ(peers(p.egress->at(0)), "pods; 10.0.0.0-10.255.255.255");
  EXPECT_EQ(p.egress->at(0).ports.size(), 1u);
  EXPECT_EQ(peers(p.egress->at(1)), "port web/TCP of pods");
  EXPECT_EQ(peers(p.egress->at(2)), "port dns/UDP of pods in all namespaces");
}

TEST_F(PolicyTest, NamesOfSetsAreStable) {
  // Nodes and controllers of different versions must agree.
  EXPECT_EQ(PodSet().name(), "049c287ed3e2d554fabb");
}

}  // namespace
}  // namespace kubus::policy
