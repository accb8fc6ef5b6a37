// From policies and Pods to rules.
#include "agents/proxy/policy/ruleset.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

using Text = std::string;

struct RulesetTest : ::testing::Test {
  void add(const Text& name, const Text& spec) {
    const auto& kind = kit::testing::kind("networkpolicies", "networking.k8s.io");
    c.store.put(
        kind, "d",
        kit::testing::parse(R"({"metadata":{"name":")" + name + R"("},"spec":)" + spec + "}"));
    policies.insert_or_assign(name, *policy::read_policy(c.store.find({&kind, "d", name})));
  }
  Isolation isolation(const Text& labels = "{}") {
    c.put("pods", "d",
          R"({"metadata":{"name":"p","labels":)" + labels + R"(},"spec":{"containers":[{"name":"c",
          "ports":[{"name":"web","containerPort":8080},{"name":"dns","protocol":"UDP","containerPort":53}]}]}})");
    return isolation_of(c.store.find(kit::testing::key("pods", "d", "p")), policies);
  }
  // The rules of that Pod's incoming ("i") or outgoing ("e") connections; "open" if there are none.
  Text rules(const Text& labels = "{}", char direction = 'i') {
    PolicyRules all = build({{"10.0.0.1", isolation(labels)}});
    for (const auto& [name, rules] : all.chains) {
      if (name[0] != direction) continue;
      Text out;
      for (const Text& rule : rules) out += (out.empty() ? "" : "; ") + rule;
      return out;
    }
    return "open";
  }
  PolicyRules build(const std::vector<LocalPod>& pods) {
    return ruleset_of(ip::Family::kV4, pods, "10.0.0.0-10.0.0.255",
                      [&](const std::set<Text>& keys, ip::Family) {
                        return std::make_shared<const std::vector<Text>>(keys.begin(), keys.end());
                      });
  }
  // Replaces the names of sets by their content: "@{d/1234…}" by the PodSet's text.
  static Text set(const Text& text) { return "@s" + policy::name_of("d/" + policy::name_of(text)); }

  kit::testing::Cluster c;
  std::map<Text, policy::Policy> policies;
};

TEST_F(RulesetTest, PodsThatNoPolicySelectsAreOpen) {
  EXPECT_EQ(rules(), "open");
  add("p", R"({"podSelector":{"matchLabels":{"app":"db"}}})");
  EXPECT_EQ(rules(R"({"app":"web"})"), "open");
  EXPECT_EQ(rules(R"({"app":"db"})"), "drop");
  EXPECT_EQ(rules(R"({"app":"db"})", 'e'), "open");
}

TEST_F(RulesetTest, DefaultPolicies) {
  add("deny", R"({"podSelector":{},"policyTypes":["Ingress","Egress"]})");
  EXPECT_EQ(rules(), "drop");
  EXPECT_EQ(rules("{}", 'e'), "drop");
  add("allow",
      R"({"podSelector":{},"ingress":[{}],"egress":[{}],"policyTypes":["Ingress","Egress"]})");
  EXPECT_EQ(rules(), "return; drop") << "policies add up";
  EXPECT_EQ(rules("{}", 'e'), "return; drop");
}

TEST_F(RulesetTest, PeersAndPorts) {
  add("p", R"({"podSelector":{},"ingress":[{
      "from":[{"podSelector":{"matchLabels":{"app":"a"}}},
              {"ipBlock":{"cidr":"172.17.0.0/16","except":["172.17.0.0/24"]}}],
      "ports":[{"port":443},{"port":80},{"port":81,"endPort":90},{"protocol":"UDP"}]}]})");
  Text ports[] = {"tcp dport { 80-90, 443 } return", "meta l4proto udp return"};
  Text peers[] = {"ip saddr " + set("pods app=a") + " ", "ip saddr { 172.17.1.0-172.17.255.255 } "};
  EXPECT_EQ(rules(), peers[0] + ports[0] + "; " + peers[0] + ports[1] + "; " + peers[1] + ports[0] +
                         "; " + peers[1] + ports[1] + "; drop");
}

TEST_F(RulesetTest, NamedPorts) {
  add("in", R"({"podSelector":{},"ingress":[{"ports":[{"port":"web"},{"port":"none"},
      {"port":"dns"},{"port":"dns","protocol":"UDP"}]}]})");
  EXPECT_EQ(rules(), "tcp dport { 8080 } return; udp dport { 53 } return; drop");
  add("out", R"({"podSelector":{},"policyTypes":["Egress"],
      "egress":[{"ports":[{"port":"web"}],"to":[{"podSelector":{}}]}]})");
  EXPECT_EQ(rules("{}", 'e'),
            "ip daddr . meta l4proto . th dport " + set("port web/TCP of pods") + " return; drop");
}

TEST_F(RulesetTest, ManyPoliciesGiveOneRule) {
  for (int i = 0; i < 100; ++i) {
    Text n = std::to_string(i);
    add("p" + n, R"({"podSelector":{},"ingress":[{"ports":[{"port":80}],
        "from":[{"podSelector":{"matchLabels":{"app":")" +
                     n + R"("}}}]}]})");
  }
  PolicyRules all = build({{"10.0.0.1", isolation()}, {"10.0.0.2", isolation()}});
  ASSERT_EQ(all.chains.size(), 1u) << "equal Pods share a chain";
  EXPECT_EQ(all.chains.begin()->second.size(), 2u);
  EXPECT_EQ(all.sets.at("ingress").elements->size(), 2u);
}

TEST_F(RulesetTest, WhileASelectedPodStartsUnknownAddressesAreClosed) {
  add("p", R"({"podSelector":{"matchLabels":{"app":"db"}}})");
  LocalPod other{"10.0.0.1", isolation()}, db{"", isolation(R"({"app":"db"})")};
  EXPECT_TRUE(build({other}).sets.at("starting").elements->empty());
  EXPECT_TRUE(build({other, {"", isolation()}}).sets.at("starting").elements->empty());
  PolicyRules all = build({other, db});
  EXPECT_EQ(*all.sets.at("starting").elements, std::vector<Text>{"10.0.0.0-10.0.0.255"});
  EXPECT_EQ(*all.sets.at("known").elements, std::vector<Text>{"10.0.0.1"});
  db.address = "10.0.0.2";
  EXPECT_TRUE(build({other, db}).sets.at("starting").elements->empty());
}

TEST_F(RulesetTest, AChangeCreatesBeforeItDeletes) {
  PolicyRules before = build({{"10.0.0.1", isolation()}});
  add("p", R"({"podSelector":{}})");
  PolicyRules closed = build({{"10.0.0.1", isolation()}});
  Text chain = closed.chains.begin()->first;
  EXPECT_EQ(changes("t", before, closed), "add chain ip t " + chain + "\nadd rule ip t " + chain +
                                              " drop\nadd element ip t ingress { 10.0.0.1 : goto " +
                                              chain +
                                              " }\nadd element ip t own { 10.0.0.1 . 10.0.0.1 }\n");
  EXPECT_EQ(changes("t", closed, closed), "");
  add("p", R"({"podSelector":{},"ingress":[{}]})");
  PolicyRules open = build({{"10.0.0.1", isolation()}});
  Text next = open.chains.begin()->first;
  EXPECT_EQ(changes("t", closed, open),
            "add chain ip t " + next + "\nadd rule ip t " + next + " return\nadd rule ip t " +
                next + " drop\ndelete element ip t ingress { 10.0.0.1 }\n" +
                "add element ip t ingress { 10.0.0.1 : goto " + next + " }\nflush chain ip t " +
                chain + "\ndelete chain ip t " + chain + "\n");
}

TEST_F(RulesetTest, ABlockOfTheOtherFamilyAllowsNobody) {
  add("p", R"({"podSelector":{},"ingress":[{"from":[{"ipBlock":{"cidr":"::/0"}}]}]})");
  EXPECT_EQ(rules(), "drop");
}

}  // namespace
}  // namespace kubus::proxy
