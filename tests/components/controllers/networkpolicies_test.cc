// Tests the AddressSets of NetworkPolicies with a complete store.
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

using std::chrono::seconds;

struct PolicyWorld : World {
  explicit PolicyWorld(uint64_t seed = 1) : World(seed, {"networkpolicy", "fencedpods"}) {}

  // Lets Pods with app=APP reach all Pods of the namespace.
  void policy(const std::string& name, const std::string& app) {
    auto made = api.create("networkpolicies", "default",
                           R"({"metadata":{"name":")" + name +
                               R"("},"spec":{"podSelector":{},"ingress":[{"from":[
                               {"podSelector":{"matchLabels":{"app":")" +
                               app + R"("}}}]}]}})");
    ASSERT_TRUE(made) << made.message();
  }
  void pod(int i, const std::string& app) {
    std::string name = "p" + std::to_string(i), ip = "10.0.0." + std::to_string(i);
    ASSERT_TRUE(api.create("pods", "default",
                           R"({"metadata":{"name":")" + name + R"(","labels":{"app":")" + app +
                               R"("}},"spec":{"containers":[{"name":"c","image":"i"}]}})"));
    ASSERT_TRUE(api.patch("pods", "default", name,
                          R"({"status":{"podIP":")" + ip + R"(","podIPs":[{"ip":")" + ip + "\"}]}}",
                          "status"));
  }
  // "pods app=a: 10.0.0.1 10.0.0.2; …"
  std::string sets() {
    std::set<std::string> out;
    for (const auto& set : api.list("addresssets", "default").items) {
      const auto& spec = set.at("spec").as_object();
      Names addresses;
      if (const auto* list = spec.if_contains("addresses")) {
        for (const auto& a : list->as_array()) addresses.emplace(a.as_string());
      }
      std::string text = std::string(spec.at("of").as_string()) + ":";
      for (const std::string& a : addresses) text += " " + a;
      out.insert(text);
    }
    std::string all;
    for (const std::string& text : out) all += (all.empty() ? "" : "; ") + text;
    return all;
  }
};

TEST(NetworkPolicies, EqualPeersShareASet) {
  PolicyWorld w;
  w.pod(1, "a");
  w.pod(2, "b");
  w.policy("one", "a");
  w.policy("two", "a");
  w.policy("three", "c");
  w.run();
  EXPECT_EQ(w.sets(), "pods app=a: 10.0.0.1; pods app=c:");
  ASSERT_TRUE(w.api.remove("networkpolicies", "default", "one"));
  ASSERT_TRUE(w.api.remove("networkpolicies", "default", "three"));
  w.run();
  EXPECT_EQ(w.sets(), "pods app=a: 10.0.0.1");
}

TEST(NetworkPolicies, RevertForeignChanges) {
  PolicyWorld w;
  w.pod(1, "a");
  w.policy("one", "a");
  w.run();
  std::string name(
      w.api.list("addresssets", "default").items.at(0).at("metadata").at("name").as_string());
  ASSERT_TRUE(
      w.api.patch("addresssets", "default", name, R"({"spec":{"addresses":["10.9.9.9"]}})"));
  ASSERT_TRUE(w.api.create("addresssets", "default", R"({"metadata":{"name":"mine"}})"));
  w.run();
  EXPECT_EQ(w.sets(), "pods app=a: 10.0.0.1");
}

TEST(FencedPods, EndWithAnotherPodAtTheAddressOrWithTheNode) {
  PolicyWorld w;
  ASSERT_TRUE(w.api.create("nodes", "", R"({"metadata":{"name":"a"}})"));
  w.pod(1, "old");
  w.run();
  auto fence = [&](const std::string& uid, const std::string& address) {
    return w.api.create("addresssets", "kube-public",
                        R"({"metadata":{"name":"fenced-)" + uid +
                            R"(","annotations":{"kubus.io/fenced-node":"a"}},)"
                            R"("spec":{"addresses":["no address",")" +
                            address + "\"]}}");
  };
  auto count = [&] {
    w.run();
    return w.api.list("addresssets", "kube-public").items.size();
  };
  // A cache may still have the fenced Pod itself.
  ASSERT_TRUE(fence(w.api.get("pods", "default", "p1").text("metadata.uid"), "10.0.0.1"));
  ASSERT_TRUE(fence("gone", "10.0.0.2"));
  EXPECT_EQ(count(), 2u);
  w.pod(2, "new");
  EXPECT_EQ(count(), 1u);
  ASSERT_TRUE(w.api.remove("nodes", "", "a"));
  EXPECT_EQ(count(), 0u);
}

TEST(NetworkPolicies, SurviveCrashesAndLostMessages) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    PolicyWorld w(seed);
    w.run();
    w.policy("one", "a");
    for (int i = 1; i < 8; ++i) {
      w.pod(i, i % 2 ? "a" : "b");
      i == 4 ? (w.crash(), w.start()) : w.lose();
    }
    ASSERT_TRUE(w.api.remove("pods", "default", "p3"));
    w.lose(seconds(20));
    w.run(seconds(90));
    EXPECT_EQ(w.sets(), "pods app=a: 10.0.0.1 10.0.0.5 10.0.0.7");
  }
}

}  // namespace
}  // namespace kubus::controllers::testing
