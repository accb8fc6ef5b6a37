// Confined namespaces in the Engine, on one node with 100 CPUs. The names of these begin with "c".
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "services/scheduler/engine.h"
#include "services/scheduler/testing/build.h"

namespace kubus::scheduler {
namespace {

// Plays the store, the kubelet and the ReplicaSets.
struct SharedNode {
  explicit SharedNode(const char* max_pods = "110") {
    engine.on_node({}, testing::node({.cpu = "100", .memory = "100", .pods = max_pods}), {}, at);
    for (const char* ns : {"cblog", "cshop", "cwiki"}) confine(ns);
  }
  void confine(const std::string& ns, const std::string& except = "") {
    engine.on_namespace(
        {},
        testing::make(
            "namespaces",
            R"({"metadata":{"name":")" + ns +
                R"(","labels":{"kubus.io/confined":"true"},"annotations":{"kubus.io/confined-except":")" +
                except + "\"}}}"),
        at);
  }
  void put(const testing::PodText& pod) {
    const std::string key = pod.ns + "/" + pod.name;
    const Object before = pods.contains(key) ? testing::pod(pods[key]) : Object();
    pods[key] = pod;
    engine.on_pod(before, testing::pod(pod), {}, at);
  }
  void add(testing::PodText pod) {
    pod.name = "p" + std::to_string(1000 + ++created);
    pod.node = pod.nominated = "";
    pod.terminating = false;
    put(pod);
  }
  void deploy(const std::string& ns, int replicas, int cpu, int priority = 0, int memory = 0) {
    const std::string controller = "ReplicaSet/" + std::to_string(created);
    const std::string requests =
        R"("cpu":")" + std::to_string(cpu) + R"(","memory":")" + std::to_string(memory) + "\"";
    for (int i = 0; i < replicas; ++i)
      add({.requests = requests, .ns = ns, .priority = priority, .controller = controller});
    run();
  }
  void remove(const std::string& key) {
    engine.on_pod(testing::pod(pods.extract(key).mapped()), {}, {}, at);
  }
  // A victim is replaced at once, and ends a second later.
  void run(int seconds = 60) {
    for (; seconds > 0; --seconds) {
      for (const std::string& key : std::exchange(ending, {})) remove(key);
      for (const Decision& d : engine.decide(1000, at)) apply(d);
      at = at + std::chrono::seconds(1);
    }
  }
  void apply(const Decision& d) {
    testing::PodText pod = pods.at(d.key);
    pod.node = d.node;
    pod.nominated = d.nominated;
    put(pod);
    for (const Victim& victim : d.victims) {
      pod = pods.at(victim.key);
      pod.terminating = true;
      put(pod);
      add(pod);
      ending.push_back(victim.key);
      ++victims;
    }
  }
  int running(const std::string& ns) const {
    return static_cast<int>(std::ranges::count_if(
        pods, [&](const auto& one) { return one.second.ns == ns && !one.second.node.empty(); }));
  }

  bus::sim::SeededRandom random{1};
  Engine engine{random};
  bus::Instant at;
  std::map<std::string, testing::PodText> pods;
  std::vector<std::string> ending;
  int created = 0, victims = 0;
};

TEST(FairShares, SmallNamespacesLeaveTheirRestToTheOthers) {
  EXPECT_EQ(fair_share({30, 70}, 100), INT64_MAX);
  EXPECT_EQ(fair_share({90, 30}, 100), 70);
  EXPECT_EQ(fair_share({90, 1, 1, 60}, 100), 49);
  EXPECT_EQ(fair_share({1}, 0), 0);
}

TEST(FairShares, SurplusReplicasYieldWhateverTheirPriorityAndBudget) {
  for (const char* shop : {"shop", "cshop"}) {
    SharedNode node;
    node.engine.on_object(
        {},
        testing::make("poddisruptionbudgets",
                      R"({"metadata":{"namespace":"cblog","name":"all"},"spec":{"selector":{}}})",
                      "policy"),
        {}, node.at);
    node.deploy("cblog", 10, 30, 1000);
    EXPECT_EQ(node.running("cblog"), 3) << "the only application gets the entire node";
    node.deploy(shop, 1, 30);
    node.run(900);
    EXPECT_EQ(node.running(shop), 1);
    EXPECT_EQ(node.running("cblog"), 2);
    EXPECT_EQ(node.victims, 1);
  }
}

TEST(FairShares, TheNumberOfPodsIsShared) {
  SharedNode node("10");
  node.deploy("cblog", 20, 0);
  node.deploy("cshop", 20, 0);
  EXPECT_EQ(node.running("cblog"), 5);
  EXPECT_EQ(node.running("cshop"), 5);
}

TEST(FairShares, OthersKeepTheirRoom) {
  for (const char* first : {"blog", "cblog"}) {
    SharedNode node;
    node.confine("cblog", "resources");
    node.deploy(first, 10, 30);
    node.deploy("shop", 1, 30);
    node.deploy("cshop", 1, 30, 1000);
    EXPECT_EQ(node.victims, 0);
    node.deploy("shop", 1, 30, 1000);
    EXPECT_EQ(node.victims, 1) << "its priority still counts";
  }
}

TEST(FairShares, APriorityCountsWithinTheNamespace) {
  SharedNode node;
  node.deploy("shop", 1, 50, -5);
  node.deploy("cblog", 1, 50);
  node.deploy("cblog", 1, 50, 1000);
  EXPECT_EQ(node.running("shop"), 1);
  EXPECT_EQ(node.victims, 1);
}

TEST(FairShares, ConfiningANamespaceHelpsThePodsThatWait) {
  SharedNode node;
  node.deploy("blog", 10, 30);
  node.deploy("shop", 1, 30);
  node.confine("blog");
  node.run();
  EXPECT_EQ(node.running("shop"), 1);
}

TEST(FairShares, ALargeSiteKeepsItsOnlyPodAlsoThroughARestart) {
  SharedNode node;
  node.deploy("cshop", 1, 80);
  node.deploy("cblog", 10, 10, 1000);
  EXPECT_EQ(node.victims, 0);
  const testing::PodText site = node.pods.at("cshop/p1001");
  node.remove("cshop/p1001");
  node.run(5);
  node.add(site);
  node.run();
  EXPECT_EQ(node.running("cshop"), 1);
  EXPECT_EQ(node.victims, 0);
  node.remove("cshop/p1012");
  node.run();
  EXPECT_EQ(node.running("cblog"), 10) << "the room isn't kept for long";
}

TEST(FairShares, RandomWorkloadsComeToRest) {
  const std::vector<std::string> namespaces{"cblog", "cshop", "cwiki", "plain"};
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random(seed);
    auto below = [&](unsigned limit) { return static_cast<int>(random() % limit); };
    SharedNode node("12");
    for (int i = 0; i < 6; ++i) {
      const std::string& ns = namespaces[below(4)];
      const int replicas = 1 + below(6);
      const int cpu = below(40);
      const int priority = below(3);
      node.deploy(ns, replicas, cpu, priority, below(40));
    }
    node.run(1500);
    const int victims = node.victims;
    node.run(1500);
    EXPECT_EQ(node.victims, victims) << "seed " << seed;
  }
}

}  // namespace
}  // namespace kubus::scheduler
