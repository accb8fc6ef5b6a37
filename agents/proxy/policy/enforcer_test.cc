// What the enforcer follows, and when it writes rules. tests/components/policy has the whole way of
// a packet.
#include "agents/proxy/policy/enforcer.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"

namespace kubus::proxy {
namespace {

using kit::testing::Cluster;
using std::chrono::milliseconds;
using std::chrono::seconds;

class Recorder : public Dataplane {
 public:
  explicit Recorder(bus::Clock& clock) : clock_(clock) {}
  void apply(std::string commands, std::function<void(Status)> done) override {
    written.push_back(std::move(commands));
    Status result = refuse > 0 ? Status(Error(Code::kInvalid, "refused")) : Status();
    refuse -= refuse > 0;
    timer_ = clock_.after({}, [done = std::move(done), result] { done(result); });
  }
  void on_foreign_change(std::function<void()> handler) override { changed = std::move(handler); }

  std::vector<std::string> written;
  std::function<void()> changed;
  int refuse = 0;

 private:
  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> timer_;
};

struct EnforcerTest : ::testing::Test {
  void start(const std::string& ipv6_pods = "") {
    enforcer = std::make_unique<Enforcer>(
        ports, kernel,
        EnforcerOptions{
            .client = c.client_options("proxy:n1"),
            .node = "n1",
            .table = "t",
            .bridge = "",
            .ipv6_pods = ipv6_pods,
            .keep = [this](std::string whole) { kept = std::move(whole); },
            .recorded = [this] { return recorded; },
            .enforced = [this](const pod_network::AddressedPods& pods) { enforced = pods; }});
    c.world.settle();
  }
  void pod(const std::string& name, const std::string& status, const std::string& node = "n1") {
    c.put("pods", "d",
          R"({"metadata":{"name":")" + name + R"("},"spec":{"nodeName":")" + node +
              R"("},"status":{)" + status + "}}");
  }
  // Lets Pods with app=NAME reach all Pods.
  void policy(const std::string& name) {
    c.store.put(kit::testing::kind("networkpolicies", "networking.k8s.io"), "d",
                kit::testing::parse(R"({"metadata":{"name":")" + name +
                                    R"("},"spec":{"podSelector":{},"ingress":[{"from":[
                    {"podSelector":{"matchLabels":{"app":")" +
                                    name + R"("}}}]}]}})"));
  }
  void set(const std::string& app, const std::string& addresses, int part = 0,
           bool continued = false) {
    std::string name = policy::part_name(policy::name_of("pods app=" + app), part);
    c.store.put(kit::testing::kind("addresssets", "kubus.io"), "d",
                kit::testing::parse(R"({"metadata":{"name":")" + name +
                                    R"("},"spec":{"addresses":[)" + addresses +
                                    R"(],"continued":)" + (continued ? "true" : "false") + "}}"));
  }
  std::string uid_of(const std::string& name) {
    return std::string(c.store.find(kit::testing::key("pods", "d", name)).uid());
  }
  static pod_network::AddressedPod selected_at(const char* address) {
    return {{ip::parse_address(address).value()}, true};
  }
  bool last_has(const std::string& text) {
    return !kernel.written.empty() && kernel.written.back().find(text) != std::string::npos;
  }

  Cluster c{1};
  bus::Ports ports = c.host("proxy").ports();
  Recorder kernel{ports.clock};
  std::string kept;
  pod_network::AddressedPods recorded, enforced;
  std::unique_ptr<Enforcer> enforcer;
};

TEST_F(EnforcerTest, WithoutPoliciesThereIsNoTable) {
  pod("a", R"("podIP":"10.0.0.1")");
  start();
  EXPECT_EQ(kernel.written, std::vector<std::string>{removal("t")});
  pod("a", R"("podIP":"10.0.0.2")");
  c.world.settle();
  EXPECT_EQ(kernel.written.size(), 1u);
  set("web", "");
  policy("web");
  c.world.settle();
  EXPECT_TRUE(last_has("add element ip t ingress { 10.0.0.2 : goto i"));
  c.store.erase({&kit::testing::kind("networkpolicies", "networking.k8s.io"), "d", "web"});
  c.world.run_for(seconds(20));
  EXPECT_EQ(kernel.written.back(), removal("t"));
  EXPECT_EQ(kernel.written.size(), 3u);
  EXPECT_EQ(kept, "");
}

TEST_F(EnforcerTest, FollowsOnlySetsOfItsOwnPods) {
  pod("a", R"("podIP":"10.0.0.1")");
  pod("b", R"("podIP":"10.0.0.2")", "n2");
  set("web", R"("10.0.0.2")");
  set("other", R"("10.0.0.3")");
  policy("web");
  c.store.put(kit::testing::kind("networkpolicies", "networking.k8s.io"), "d",
              kit::testing::parse(R"({"metadata":{"name":"other"},"spec":{
                  "podSelector":{"matchLabels":{"app":"elsewhere"}},"ingress":[{"from":[
                  {"podSelector":{"matchLabels":{"app":"other"}}}]}]}})"));
  start();
  EXPECT_EQ(enforcer->address_sets(), 1u);
  EXPECT_TRUE(last_has(" { 10.0.0.2 }"));
  size_t before = kernel.written.size();
  set("other", R"("10.0.0.4")");
  c.world.settle();
  EXPECT_EQ(kernel.written.size(), before);
  set("web", R"("10.0.0.2","10.0.0.5")");
  c.world.settle();
  EXPECT_TRUE(last_has(" { 10.0.0.5 }")) << kernel.written.back();
  EXPECT_FALSE(last_has("10.0.0.2")) << "a change writes only what changed";
  c.world.run_for(seconds(20));
  EXPECT_NE(kept.find("{ 10.0.0.2, 10.0.0.5 }"), std::string::npos) << kept;
}

TEST_F(EnforcerTest, FollowsTheContinuationOfASet) {
  pod("a", R"("podIP":"10.0.0.1")");
  set("web", R"("10.0.1.1")", 0, true);
  set("web", R"("10.0.1.2")", 1);
  policy("web");
  start();
  EXPECT_TRUE(last_has("{ 10.0.1.1, 10.0.1.2 }")) << kernel.written.back();
  set("web", R"("10.0.1.3")", 2);
  set("web", R"("10.0.1.2")", 1, true);
  c.world.settle();
  EXPECT_TRUE(last_has("{ 10.0.1.3 }")) << kernel.written.back();
  set("web", R"("10.0.1.1")", 0, false);
  c.world.settle();
  EXPECT_TRUE(last_has("{ 10.0.1.2, 10.0.1.3 }")) << kernel.written.back();
}

TEST_F(EnforcerTest, NewRulesWaitForTheirAddresses) {
  pod("a", R"("podIP":"10.0.0.1")");
  set("one", "");
  policy("one");
  start();
  size_t before = kernel.written.size();
  policy("two");
  c.world.run_for(milliseconds(300));
  EXPECT_EQ(kernel.written.size(), before) << "the former rules stay";
  set("two", R"("10.0.0.9")");
  c.world.settle();
  EXPECT_EQ(kernel.written.size(), before + 1);
  EXPECT_TRUE(last_has("{ 10.0.0.9 }"));
  policy("three");
  c.world.run_for(seconds(1));
  EXPECT_EQ(kernel.written.size(), before + 2) << "but not forever: its controller may be away";
}

TEST_F(EnforcerTest, MalformedAddressesReachNoCommand) {
  pod("a", R"("podIP":"10.0.0.1")");
  set("web", R"("10.0.1.1","10.0.1.2 }\nflush ruleset","10.0.1.3:80/TCP }","::1","")");
  policy("web");
  start();
  EXPECT_TRUE(last_has(" { 10.0.1.1 }")) << kernel.written.back();
}

TEST_F(EnforcerTest, WritesTheWholeTableAgainIfItIsUnknown) {
  pod("a", R"("podIP":"10.0.0.1")");
  set("web", "");
  policy("web");
  start();
  std::string table = kernel.written.back();
  kernel.changed();
  c.world.settle();
  EXPECT_EQ(kernel.written.back(), table);
  kernel.refuse = 1;
  pod("b", R"("podIP":"10.0.0.2")");
  c.world.run_for(seconds(20));
  EXPECT_TRUE(kernel.written.back().starts_with(removal("t")));
  EXPECT_TRUE(last_has("10.0.0.2 : goto i"));
  EXPECT_TRUE(kept.starts_with(kernel.written.back()));
}

TEST_F(EnforcerTest, ReportsAndKeepsAPodOnceTheKernelHasItsRules) {
  set("web", "");
  policy("web");
  start();
  kernel.refuse = 1000;
  pod("a", R"("podIP":"10.0.0.2")");
  c.world.run_for(seconds(20));
  EXPECT_TRUE(enforced.empty());
  EXPECT_EQ(kept.find("10.0.0.2"), std::string::npos) << "a boot couldn't load such a copy";
  kernel.refuse = 0;
  ASSERT_TRUE(c.world.run_until([&] { return !enforced.empty(); }, seconds(60)));
  EXPECT_EQ(enforced, (pod_network::AddressedPods{{uid_of("a"), selected_at("10.0.0.2")}}));
  EXPECT_EQ(pods_in_copy(kept), enforced);
  EXPECT_TRUE(pods_in_copy(kernel.written.back()).empty()) << "as in a copy of 0.3.0";
}

TEST_F(EnforcerTest, ReportsANewPodAtAnAddressWithEqualRules) {
  pod("a", R"("podIP":"10.0.0.2")");
  set("web", "");
  policy("web");
  start();
  pod("b", R"("podIP":"10.0.0.2")");
  c.world.settle();
  recorded = {{uid_of("b"), selected_at("10.0.0.2")}};
  c.world.run_for(seconds(2));
  EXPECT_EQ(enforced, recorded);
}

TEST_F(EnforcerTest, RulesStayWithoutABus) {
  pod("a", R"("podIP":"10.0.0.1")");
  set("web", "");
  policy("web");
  c.store.away(true);
  start();
  c.world.run_for(seconds(30));
  EXPECT_TRUE(kernel.written.empty());
  c.store.away(false);
  c.world.run_for(seconds(60));
  EXPECT_TRUE(last_has("10.0.0.1 : goto i"));
}

TEST_F(EnforcerTest, BothFamiliesChangeInOneTransaction) {
  c.put("nodes", "",
        R"({"metadata":{"name":"n1"},"spec":{"podCIDRs":["10.0.0.0/24","fd00::/64"]}})");
  pod("a", "");
  set("web", R"("10.0.1.1","fd01::1")");
  policy("web");
  start("fd00::/56");
  EXPECT_TRUE(last_has("add element ip6 t starting { fd00::-fd00::ffff:ffff:ffff:ffff }"));
  pod("a", R"("podIP":"10.0.0.2","podIPs":[{"ip":"10.0.0.2"},{"ip":"fd00::2"}])");
  c.world.settle();
  EXPECT_TRUE(last_has("add element ip t ingress { 10.0.0.2 : goto"));
  EXPECT_TRUE(last_has("add element ip6 t ingress { fd00::2 : goto"));
  EXPECT_TRUE(last_has("{ 10.0.1.1 }") && last_has("{ fd01::1 }"));
  EXPECT_TRUE(last_has("delete element ip6 t starting"));
  set("web", "");
  c.world.settle();
  EXPECT_TRUE(last_has("delete element ip t s") && last_has("delete element ip6 t s"));
}

}  // namespace
}  // namespace kubus::proxy
