// Default spreading, priorities, preemption and nominations in the Engine.
#include <gtest/gtest.h>

#include <map>

#include "services/scheduler/engine.h"
#include "services/scheduler/testing/build.h"

namespace kubus::scheduler {
namespace {

using std::chrono::seconds;
using testing::NodeText;
using testing::PodText;

struct World {
  explicit World(uint64_t seed = 1) : random(seed), engine(random) {}

  void node(const NodeText& n) {
    Object now = testing::node(n);
    engine.on_node(std::exchange(nodes[n.name], now), now, {}, at);
  }
  void drop_node(const std::string& name) {
    engine.on_node(std::exchange(nodes[name], {}), {}, {}, at);
  }
  void pod(const PodText& p) {
    Object now = testing::pod(p);
    engine.on_pod(std::exchange(pods[p.name], now), now, {}, at);
  }
  void drop_pod(const std::string& name) {
    engine.on_pod(std::exchange(pods[name], {}), {}, {}, at);
  }
  void budget(const std::string& name, const std::string& app, int allowed,
              const std::string& disrupted = "") {
    Object now =
        testing::make("poddisruptionbudgets",
                      R"({"metadata":{"namespace":"d","name":")" + name +
                          R"("},"spec":{"selector":{"matchLabels":{"app":")" + app +
                          R"("}}},"status":{"disruptionsAllowed":)" + std::to_string(allowed) +
                          R"(,"disruptedPods":{)" + disrupted + "}}}",
                      "policy");
    engine.on_object(std::exchange(budgets[name], now), now, {}, at);
  }
  // Returns the decisions as "p->n q:x,y>n": p has a node; q is nominated, with x and y as victims.
  std::string decide() {
    std::string out;
    last.clear();
    for (const Decision& d : engine.decide(1000, at)) {
      out += (out.empty() ? "" : " ") + std::string(d.pod.name());
      if (!d.node.empty()) out += "->" + d.node;
      if (d.node.empty()) why[std::string(d.pod.name())] = d.message;
      if (d.node.empty() && !d.preempts) out += d.nominated.empty() ? "!" : "~" + d.nominated;
      if (!d.preempts) continue;
      out += ":";
      for (const Victim& v : d.victims) out += v.key.substr(2) + ",";
      out += ">" + d.nominated;
      last.push_back(d);
    }
    return out;
  }

  bus::sim::SeededRandom random;
  Engine engine;
  bus::Instant at;
  std::map<std::string, Object> nodes, pods, budgets;
  std::map<std::string, std::string> why;
  std::vector<Decision> last;  // those that preempt
};

PodText on(const std::string& node, const std::string& name, int priority, const char* cpu = "1") {
  return {.name = name,
          .requests = R"("cpu":")" + std::string(cpu) + "\"",
          .node = node,
          .priority = priority};
}
PodText wants(const std::string& name, int priority, const char* cpu = "1") {
  return on("", name, priority, cpu);
}

std::string zone_label(int zone) {
  return R"("topology.kubernetes.io/zone":"z)" + std::to_string(zone) + "\"";
}

// Adds Pods like this one. Returns the number that each node gets.
std::map<std::string, int> place_replicas(World& w, PodText p, int count) {
  for (int i = 0; i < count; ++i) {
    p.name = "replica" + std::to_string(w.pods.size());
    w.pod(p);
  }
  std::map<std::string, int> out;
  for (const Decision& d : w.engine.decide(1000, w.at)) ++out[d.node];
  return out;
}

TEST(DefaultSpreading, OutweighsAnEmptierNode) {
  auto nodes_used = [](const PodText& p) {
    World w;
    for (const char* n : {"a", "b", "c"}) w.node({.name = n});
    w.pod(on("b", "b1", 0)), w.pod(on("c", "c1", 0));
    return place_replicas(w, p, 3).size();
  };
  EXPECT_EQ(nodes_used({.controller = "ReplicaSet/1"}), 3u);
  EXPECT_EQ(nodes_used({.controller = "StatefulSet/1"}), 3u);
  EXPECT_EQ(nodes_used({.controller = "Job/1"}), 1u);
  EXPECT_EQ(nodes_used({}), 1u);
  EXPECT_EQ(nodes_used({.spec = R"("topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"rack",)"
                                R"("whenUnsatisfiable":"ScheduleAnyway"}])",
                        .controller = "ReplicaSet/1"}),
            1u)
      << "its own constraints replace the default";
}

TEST(DefaultSpreading, UsesAllZonesOfSmallAndLargeClusters) {
  for (int nodes : {10, 500}) {
    World w;
    // The first two zones have a tenth of the nodes each.
    auto zone_of = [&](int node) { return std::min(node * 10 / nodes, 2); };
    for (int i = 0; i < nodes; ++i)
      w.node({.name = std::to_string(i), .labels = zone_label(zone_of(i))});
    std::map<int, int> by_zone;
    for (const auto& [node, pods] : place_replicas(w, {.controller = "ReplicaSet/1"}, 3))
      by_zone[zone_of(std::stoi(node))] += pods;
    EXPECT_EQ(by_zone.size(), 3u) << nodes;
  }
}

TEST(DefaultSpreading, FindsThePreferredNodeOfALargeCluster) {
  World w;
  for (int i = 0; i < 1000; ++i) w.node({.name = std::to_string(i)});
  w.node({.name = "fast", .labels = R"("disk":"ssd")"});
  PodText p{.spec = R"("affinity":{"nodeAffinity":{)"
                    R"("preferredDuringSchedulingIgnoredDuringExecution":[{"weight":1,)"
                    R"("preference":{"matchExpressions":[{"key":"disk","operator":"Exists"}]}}]}})",
            .controller = "ReplicaSet/1"};
  EXPECT_EQ(place_replicas(w, p, 4)["fast"], 4);
}

TEST(DefaultSpreading, CountsFollowPodsAndNodes) {
  World w;
  PodText p{.node = "a", .controller = "ReplicaSet/1"};
  SiblingsId id = siblings_id_of(testing::pod(p));
  auto zones = [&] {
    std::string out;
    if (const Siblings* siblings = w.engine.snapshot().siblings(id)) {
      for (const auto& [zone, pods] : siblings->by_zone) out += zone + ":" + std::to_string(pods);
    }
    return out;
  };
  w.pod({.node = "a"});
  w.pod({.name = "other", .node = "a", .ns = "f", .controller = p.controller});
  EXPECT_EQ(zones(), "");
  w.pod(p);
  EXPECT_EQ(zones(), ":1") << "adopted, before its Node is known";
  w.node({.name = "a", .labels = zone_label(1)});
  EXPECT_EQ(zones(), "z1:1");
  w.node({.name = "a", .labels = zone_label(2)});
  EXPECT_EQ(zones(), "z2:1");
  w.drop_node("a");
  EXPECT_EQ(zones(), ":1");
  p.terminating = true;
  w.pod(p);
  EXPECT_EQ(w.engine.snapshot().siblings(id), nullptr);
}

TEST(Preemption, EvictsTheFewestAndLeastImportant) {
  World w;
  w.node({.name = "n", .cpu = "4"});
  for (auto [name, priority] : {std::pair("a", 5), {"b", 1}, {"c", 3}, {"e", 3}})
    w.pod(on("n", name, priority));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:b,e,>n") << "a stays, and of those alike the first";
  EXPECT_EQ(w.engine.nominated("d/vip"), "n");
}

TEST(Preemption, SparesThePodOfADaemonSetAmongEqualVictims) {
  auto decision = [](const char* daemon_node, int daemon_priority, uint64_t seed) {
    World w(seed);
    bool together = daemon_node == std::string_view("a");
    w.node({.name = "a", .cpu = together ? "2" : "1"});
    if (!together) w.node({.name = daemon_node, .cpu = "1"});
    w.pod(on("a", "movable", 2));
    PodText daemon = on(daemon_node, "pinned", daemon_priority);
    daemon.controller = "DaemonSet/1";
    w.pod(daemon);
    w.pod(wants("vip", 9));
    return w.decide();
  };
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    EXPECT_EQ(decision("a", 2, seed), "vip:movable,>a");
    EXPECT_EQ(decision("b", 2, seed), "vip:movable,>a");
    EXPECT_EQ(decision("a", 1, seed), "vip:pinned,>a") << "priorities come first";
  }
}

TEST(Preemption, ChoosesTheCheapestNode) {
  World w;
  for (const char* n : {"a", "b", "c"}) w.node({.name = n, .cpu = "2"});
  w.pod(on("a", "a1", 5, "2"));
  w.pod(on("b", "b1", 3)), w.pod(on("b", "b2", 3));
  w.pod(on("c", "c1", 3, "2"));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:c1,>c");
}

TEST(Preemption, EvictsOnlyLowerPriorities) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  w.pod(on("n", "a", 5, "2"));
  w.pod(wants("same", 5));
  EXPECT_EQ(w.decide(), "same!");
  w.pod(on("n", "a", 4, "2"));
  w.pod({.name = "meek",
         .spec = R"("preemptionPolicy":"Never")",
         .requests = R"("cpu":"1")",
         .priority = 9});
  EXPECT_EQ(w.decide(), "meek!");
  EXPECT_EQ(w.why["meek"], "0/1 nodes are available: 1 Insufficient cpu.");
}

TEST(Preemption, SkipsNodesWhereEvictionDoesNotHelp) {
  World w;
  w.node({.name = "n", .labels = R"("zone":"1")", .cpu = "2"});
  w.node({.name = "small", .cpu = "1"});
  w.pod(on("n", "a", 1, "2"));
  w.pod(on("small", "b", 1));
  PodText p = wants("p", 9, "2");
  p.spec = R"("nodeSelector":{"zone":"2"})";
  w.pod(p);
  EXPECT_EQ(w.decide(), "p!");
  EXPECT_EQ(w.why["p"],
            "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector. "
            "preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.");
  w.pod(wants("q", 9, "3"));
  EXPECT_EQ(w.decide(), "q!");
}

TEST(Preemption, ReservesTheNodeUntilTheVictimsAreGone) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  w.pod(on("n", "a", 1)), w.pod(on("n", "b", 1));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:a,b,>n");
  PodText vip = wants("vip", 9, "2");
  vip.nominated = "n";
  w.pod(vip);
  PodText a = on("n", "a", 1), b = on("n", "b", 1);
  a.terminating = b.terminating = true;
  w.pod(a), w.pod(b);
  w.at = w.at + seconds(301);
  EXPECT_EQ(w.decide(), "vip~n") << "no more victims meanwhile";
  w.drop_pod("a");
  w.pod(wants("small", 0));
  EXPECT_EQ(w.decide(), "small!") << "the resources of a are reserved";
  w.pod(wants("king", 99));
  EXPECT_EQ(w.decide(), "king->n") << "except for a higher priority";
  w.drop_pod("king");
  w.drop_pod("b");
  EXPECT_EQ(w.decide(), "vip->n");
  EXPECT_EQ(w.engine.nominated("d/vip"), "");
}

TEST(Preemption, TwoPodsGetTwoNodes) {
  World w;
  for (const char* n : {"m", "n"}) {
    w.node({.name = n, .cpu = "2"});
    w.pod(on(n, std::string("on-") + n, 1, "2"));
  }
  w.pod(wants("p", 9, "2")), w.pod(wants("q", 9, "2")), w.pod(wants("r", 9, "2"));
  w.decide();
  ASSERT_EQ(w.last.size(), 2u);
  EXPECT_NE(w.last[0].nominated, w.last[1].nominated);
  EXPECT_EQ(w.engine.nominated("d/r"), "");
}

TEST(Preemption, ANominationIsReadFromTheStatus) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  PodText a = on("n", "a", 1, "2");
  a.terminating = true;
  w.pod(a);
  PodText vip = wants("vip", 9, "2");
  vip.nominated = "n";
  w.pod(vip);
  w.pod(wants("other", 9));
  EXPECT_EQ(w.engine.nominated("d/vip"), "n");
  EXPECT_EQ(w.decide(), "vip~n other!");
  w.drop_pod("a");
  EXPECT_EQ(w.decide(), "vip->n");
}

TEST(Preemption, DropsAnOutdatedNomination) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  w.node({.name = "m", .cpu = "1"});
  w.pod(on("n", "a", 20, "2"));
  PodText vip = wants("vip", 9, "2");
  vip.nominated = "n";
  w.pod(vip);
  EXPECT_EQ(w.decide(), "vip!") << "the Pod there has a higher priority";
  EXPECT_EQ(w.engine.nominated("d/vip"), "");
  vip.nominated = "gone";
  w.pod(vip);
  w.pod(wants("small", 1));
  EXPECT_EQ(w.decide(), "small->m");
  w.node({.name = "k", .cpu = "2"});
  w.at = w.at + seconds(2);
  EXPECT_EQ(w.decide(), "vip->k");
}

TEST(Preemption, TheNominatedNodeIsDeleted) {
  World w;
  for (const char* n : {"m", "n"}) w.node({.name = n, .cpu = "2"});
  w.pod(on("m", "a", 8, "2"));
  w.pod(on("n", "b", 1, "2"));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:b,>n");
  w.drop_node("n");
  EXPECT_EQ(w.decide(), "vip:a,>m");
}

TEST(Preemption, AHigherPriorityTakesAReservedNode) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  w.pod(on("n", "a", 1, "2"));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:a,>n");
  w.pod(wants("king", 99, "2"));
  EXPECT_EQ(w.decide(), "king:>n vip!") << "a terminates already";
  EXPECT_EQ(w.engine.nominated("d/vip"), "");
}

TEST(Preemption, APodThatLostItsNominationTriesOtherNodes) {
  World w;
  for (const char* n : {"m", "n"}) w.node({.name = n, .cpu = "2"});
  w.pod(on("m", "b", 8, "2"));
  w.pod(on("n", "a1", 1)), w.pod(on("n", "a2", 1));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:a1,a2,>n");
  w.drop_pod("a1");
  w.pod(wants("king", 99));
  EXPECT_EQ(w.decide(), "king->n");
  w.drop_pod("a2");
  EXPECT_EQ(w.decide(), "vip:b,>m");
}

TEST(Preemption, RetriesARejectedPreemption) {
  World w;
  w.node({.name = "n", .cpu = "2"});
  w.pod(on("n", "a", 1, "2"));
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:a,>n");
  w.engine.preemption_failed(w.last[0], w.at);
  EXPECT_EQ(w.engine.nominated("d/vip"), "");
  EXPECT_EQ(w.decide(), "");
  w.at = w.at + seconds(1);
  EXPECT_EQ(w.decide(), "vip:a,>n");
}

TEST(Preemption, EvictsPodsWhoseAntiAffinityExcludesIt) {
  World w;
  w.node({.name = "n", .labels = R"("zone":"1")"});
  PodText a = on("n", "a", 1), b = on("n", "b", 1);
  a.labels = R"("app":"x")";
  w.pod(a), w.pod(b);
  PodText vip = wants("vip", 9);
  vip.spec = R"("affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[)"
             R"({"labelSelector":{"matchLabels":{"app":"x"}},"topologyKey":"zone"}]}})";
  w.pod(vip);
  EXPECT_EQ(w.decide(), "vip:a,>n");
}

// ---- budgets ----

PodText of_app(const std::string& app, PodText pod) {
  pod.labels = R"("app":")" + app + "\"";
  return pod;
}

TEST(Budgets, ANodeWithoutViolationsIsPreferredToLowerPriorities) {
  World w;
  for (const char* n : {"a", "b"}) w.node({.name = n, .cpu = "1"});
  w.pod(of_app("db", on("a", "db", 1))), w.pod(on("b", "web", 5));
  w.budget("db", "db", 0);
  w.pod(wants("vip", 9));
  EXPECT_EQ(w.decide(), "vip:web,>b");
}

TEST(Budgets, ViolatingVictimsAreReprievedFirst) {
  World w;
  w.node({.name = "n", .cpu = "3"});
  w.pod(of_app("db", on("n", "db-0", 1))), w.pod(of_app("db", on("n", "db-1", 1)));
  w.pod(on("n", "web", 5));
  w.budget("db", "db", 1);
  w.pod(wants("vip", 9, "2"));
  EXPECT_EQ(w.decide(), "vip:db-0,web,>n") << "one of the two may be evicted";
}

TEST(Budgets, TheyAreNoGuarantee) {
  World w;
  w.node({.name = "n", .cpu = "1"});
  w.pod(of_app("db", on("n", "db", 1)));
  w.budget("db", "db", 0);
  w.pod(wants("vip", 9));
  EXPECT_EQ(w.decide(), "vip:db,>n");
}

TEST(Budgets, VictimsCountBeforeTheStatusShowsThem) {
  World w;
  for (const char* n : {"a", "b", "c"}) w.node({.name = n, .cpu = "1"});
  w.pod(of_app("db", on("a", "db-0", 1))), w.pod(of_app("db", on("b", "db-1", 1)));
  w.pod(on("c", "web", 5));
  w.budget("db", "db", 1);
  w.pod(wants("p", 9)), w.pod(wants("q", 9));
  w.decide();
  ASSERT_EQ(w.last.size(), 2u);
  EXPECT_EQ(w.last[1].nominated, "c");
  // The status counts the first one now, and another Pod became ready.
  std::string evicted = w.last[0].victims[0].key.substr(2);
  PodText victim = of_app("db", on(w.last[0].nominated, evicted, 1));
  victim.terminating = true;
  w.pod(victim);
  w.budget("db", "db", 1);
  w.pod(wants("r", 9));
  w.decide();
  ASSERT_EQ(w.last.size(), 1u);
  EXPECT_EQ(w.last[0].victims[0].key, evicted == "db-0" ? "d/db-1" : "d/db-0");
}

TEST(Budgets, AnEvictionThatTheStatusCountsCostsNothing) {
  World w;
  for (const char* n : {"a", "b"}) w.node({.name = n, .cpu = "1"});
  w.pod(of_app("db", on("a", "db", 1))), w.pod(on("b", "web", 5));
  w.budget("db", "db", 0, R"("db":"2026-11-23T06:00:00Z")");
  w.pod(wants("vip", 9));
  EXPECT_EQ(w.decide(), "vip:db,>a");
}

TEST(Budgets, ADeletedBudgetProtectsNothing) {
  World w;
  for (const char* n : {"a", "b"}) w.node({.name = n, .cpu = "1"});
  w.pod(of_app("db", on("a", "db", 1))), w.pod(on("b", "web", 5));
  w.budget("db", "db", 0);
  w.engine.on_object(w.budgets["db"], {}, {}, w.at);
  w.pod(wants("vip", 9));
  EXPECT_EQ(w.decide(), "vip:db,>a");
}

// ---- waking ----

TEST(Wake, PodsWithAffinity) {
  World w;
  w.node({.name = "n", .labels = R"("zone":"1")"});
  PodText p = wants("p", 0);
  p.spec = R"("affinity":{"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[)"
           R"({"labelSelector":{"matchLabels":{"app":"x"}},"topologyKey":"zone"}]}})";
  w.pod(p);
  EXPECT_EQ(w.decide(), "p!");
  w.at = w.at + seconds(20);
  w.pod(wants("other", 0));
  EXPECT_EQ(w.decide(), "other->n") << "which helps no Pod";
  PodText x = wants("x", 0);
  x.labels = R"("app":"x")";
  w.pod(x);
  EXPECT_EQ(w.decide(), "x->n p->n");
}

TEST(Wake, PodsWithAntiAffinityInADomain) {
  World w;
  w.node({.name = "m", .labels = R"("zone":"1")"});
  w.node({.name = "n", .labels = R"("zone":"1")", .unschedulable = true});
  PodText x = on("n", "x", 0);
  x.labels = R"("app":"x")";
  w.pod(x);
  PodText p = wants("p", 0);
  p.spec = R"("affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[)"
           R"({"labelSelector":{"matchLabels":{"app":"x"}},"topologyKey":"zone"}]}})";
  w.pod(p);
  EXPECT_EQ(w.decide(), "p!");
  w.at = w.at + seconds(20);
  w.drop_pod("x");
  EXPECT_EQ(w.decide(), "p->m");
}

TEST(Wake, PodsThatSelectNamespacesByLabel) {
  World w;
  w.node({.name = "n", .labels = R"("zone":"1")"});
  PodText x = on("n", "x", 0);
  x.labels = R"("app":"x")";
  x.ns = "f";
  w.pod(x);
  PodText p = wants("p", 0);
  p.spec = R"("affinity":{"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[)"
           R"({"labelSelector":{"matchLabels":{"app":"x"}},"topologyKey":"zone",)"
           R"("namespaceSelector":{"matchLabels":{"team":"red"}}}]}})";
  w.pod(p);
  EXPECT_EQ(w.decide(), "p!");
  w.at = w.at + seconds(20);
  w.engine.on_namespace(
      {}, testing::make("namespaces", R"({"metadata":{"name":"f","labels":{"team":"red"}}})"),
      w.at);
  EXPECT_EQ(w.decide(), "p->n");
}

// Others arrive, with anti-affinity to Pods that are queued already.
TEST(Wake, TermsOfOthersThatArriveWhileAPodIsQueued) {
  World w;
  w.node({.name = "n", .labels = R"("zone":"1")"});
  PodText p = wants("p", 0);
  p.labels = R"("app":"x")";
  w.pod(p);
  PodText keeper = on("n", "keeper", 0);
  keeper.spec =
      R"("affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[)"
      R"({"labelSelector":{"matchLabels":{"app":"x"}},"topologyKey":"zone"}]}})";
  w.pod(keeper);
  EXPECT_EQ(w.decide(), "p!");
  w.at = w.at + seconds(20);
  w.drop_pod("keeper");
  EXPECT_EQ(w.decide(), "p->n");
}

}  // namespace
}  // namespace kubus::scheduler
