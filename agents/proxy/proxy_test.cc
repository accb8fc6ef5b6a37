// From objects to the kernel's table: transcripts, and that changes lead where a whole write does.
#include "agents/proxy/proxy.h"

#include <gtest/gtest.h>

#include <boost/json/object.hpp>
#include <sstream>

#include "agents/proxy/nft/table.h"
#include "agents/proxy/ranges.h"
#include "agents/proxy/testing/random_frontend.h"
#include "bus/kit/reports.h"
#include "bus/kit/testing/cluster.h"
#include "bus/list_failure.h"
#include "bus/metrics/metrics.h"
#include "schemas/core/v1/event_generated.h"

namespace kubus::proxy {
namespace {

using kit::testing::Cluster;
using std::chrono::seconds;

// Understands the element commands that a Table writes, as the kernel would: a transaction that
// adds what is there, or deletes what is not, is refused as a whole.
class FakeKernel : public Dataplane {
 public:
  explicit FakeKernel(bus::Clock& clock) : clock_(clock) {}

  void apply(std::string commands, std::function<void(Status)> done) override {
    Status result = refuse_ > 0 ? Status(Error(Code::kInvalid, "refused")) : judge(commands);
    if (result) result = run(commands);
    if (refuse_ > 0) --refuse_;
    ++transactions;
    last = std::move(commands);
    timer_ = clock_.after({}, [done = std::move(done), result] { done(result); });
  }
  void check(std::string commands, std::function<void(Status)> done) override {
    check_timer_ =
        clock_.after({}, [done = std::move(done), result = judge(commands)] { done(result); });
  }
  void on_foreign_change(std::function<void()> handler) override { changed = std::move(handler); }
  void refuse(int times) { refuse_ = times; }

  std::function<void()> changed;

  Elements elements;
  int transactions = 0;
  std::string last;
  std::string poison;  // commands with this text are refused

 private:
  Status judge(const std::string& commands) const {
    if (poison.empty() || commands.find(poison) == std::string::npos) return {};
    return Error(Code::kInvalid, "no such thing\n" + commands);
  }

  Status run(const std::string& commands) {
    Elements next = elements;
    std::istringstream lines(commands);
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with("flush map ip t ") || line.starts_with("flush set ip t ")) {
        std::string map = line.substr(15);
        std::erase_if(next, [&](const auto& e) { return e.first.map == map; });
      }
      for (const char* verb : {"add element ip t ", "delete element ip t "}) {
        if (!line.starts_with(verb)) continue;
        if (!change(&next, verb[0] == 'a', line.substr(std::string(verb).size()))) {
          return Error(Code::kInvalid, line);
        }
      }
    }
    elements = std::move(next);
    return {};
  }

  static bool change(Elements* all, bool add, const std::string& what) {
    size_t open = what.find(" { "), close = what.rfind(" }");
    std::string map = what.substr(0, open), list = what.substr(open + 3, close - open - 3);
    for (size_t at = 0; at <= list.size();) {
      size_t end = std::min(list.find(", ", at), list.size());
      std::string element = list.substr(at, end - at);
      at = end + 2;
      size_t colon = element.find(" : ");
      ElementKey key{map, element.substr(0, colon)};
      std::string value = colon == std::string::npos ? "" : element.substr(colon + 3);
      bool there = all->count(key) > 0;
      if (add == there) return false;
      add ? void(all->emplace(key, value)) : void(all->erase(key));
    }
    return true;
  }

  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> timer_, check_timer_;
  int refuse_ = 0;
};

struct ProxyTest : ::testing::Test {
  void start() {
    proxy.reset();
    table = std::make_unique<Table>(RuleOptions{.name = "t"});
    proxy = std::make_unique<Proxy>(
        ports, *table, kernel,
        ProxyOptions{.client = c.client_options("proxy:n1"),
                     .node = "n1",
                     .keep = [this](std::string rules) { kept_rules = std::move(rules); },
                     .health = [this](const std::string& service,
                                      const HealthCheck& check) { health[service] = check; },
                     .machine = machine,
                     .internal = {*ip::parse_range("10.96.0.0/16")},
                     .keep_frontends = [this](FrontendsByService all) { kept = std::move(all); },
                     .kept = kept});
    c.world.settle();
  }
  void service(const std::string& name, const std::string& spec) {
    c.put("services", "d", R"({"metadata":{"name":")" + name + R"("},"spec":)" + spec + "}");
  }
  // `endpoints`: "10.0.0.1", "!10.0.0.2" (not ready), "~10.0.0.3" (ending, serves), "@n2" behind
  // it.
  void slice(const std::string& service, const std::vector<std::string>& endpoints) {
    std::string list;
    for (std::string e : endpoints) {
      std::string node = "n1";
      if (size_t at = e.find('@'); at != std::string::npos) {
        node = e.substr(at + 1);
        e.resize(at);
      }
      bool ending = e[0] == '~', ready = e[0] != '!' && !ending;
      if (!ready) e.erase(0, 1);
      list += (list.empty() ? "" : ",") + std::string(R"({"addresses":[")") + e +
              R"("],"nodeName":")" + node + R"(","conditions":{"ready":)" +
              (ready ? "true" : "false") + R"(,"serving":)" + (ready || ending ? "true" : "false") +
              R"(,"terminating":)" + (ending ? "true" : "false") + "}}";
    }
    std::string text = R"({"metadata":{"name":")" + service +
                       R"(-1","labels":{"kubernetes.io/service-name":")" + service +
                       R"("}},"addressType":"IPv4","endpoints":[)" + list +
                       R"(],"ports":[{"name":"http","port":8080,"protocol":"TCP"}]})";
    c.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "d",
                kit::testing::parse(text));
    c.world.settle();
  }
  std::string has(const std::string& map, const std::string& key) {
    auto at = kernel.elements.find({map, key});
    return at == kernel.elements.end() ? "none" : at->second;
  }
  size_t count(const std::string& map) {
    size_t n = 0;
    for (const auto& e : kernel.elements) n += e.first.map == map;
    return n;
  }

  Cluster c{1};
  bus::Ports ports = c.host("proxy").ports();
  FakeKernel kernel{ports.clock};
  std::unique_ptr<Table> table;
  std::map<std::string, HealthCheck> health;
  MachinePorts machine;
  std::string kept_rules;
  FrontendsByService kept;
  std::unique_ptr<Proxy> proxy;
};

constexpr const char* kPlain =
    R"({"clusterIP":"10.96.0.9","type":"ClusterIP","ports":[{"name":"http","port":80,"protocol":"TCP"}]})";

TEST_F(ProxyTest, EndpointsAreNumberedAndThePortSelectsTheChain) {
  service("web", kPlain);
  slice("web", {"10.0.0.1", "!10.0.0.2", "10.0.0.3"});
  start();
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c2");
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.0.1 . 8080");
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 1"), "10.0.0.3 . 8080");
  EXPECT_EQ(has("hairpin", "10.0.0.3 . 10.0.0.3"), "");
}

TEST_F(ProxyTest, AChangeWritesOnlyWhatChanged) {
  for (int i = 0; i < 50; ++i) {
    service("s" + std::to_string(i), R"({"clusterIP":"10.96.1.)" + std::to_string(i) +
                                         R"(","ports":[{"name":"http","port":80}]})");
  }
  service("web", kPlain);
  slice("web", {"10.0.0.1", "10.0.0.2", "10.0.0.3"});
  start();
  slice("web", {"10.0.0.2", "10.0.0.3"});
  // The last one took the first one's number.
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.0.3 . 8080");
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 1"), "10.0.0.2 . 8080");
  EXPECT_EQ(kernel.last.find("10.96.1."), std::string::npos) << kernel.last;
  EXPECT_EQ(kernel.last.find("flush map"), std::string::npos) << kernel.last;
}

TEST_F(ProxyTest, APortWithoutEndpointsIsRejected) {
  service("web", kPlain);
  slice("web", {"!10.0.0.1"});
  start();
  EXPECT_EQ(has("cluster_empty", "10.96.0.9 . tcp . 80"), "");
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "none");
  slice("web", {"10.0.0.1"});
  EXPECT_EQ(has("cluster_empty", "10.96.0.9 . tcp . 80"), "none");
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c1");
}

TEST_F(ProxyTest, TerminatingEndpointsServeOnlyWithoutReadyOnes) {
  service("web", kPlain);
  slice("web", {"~10.0.0.1", "10.0.0.2"});
  start();
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.0.2 . 8080");
  slice("web", {"~10.0.0.1", "!10.0.0.2"});
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.0.1 . 8080");
}

TEST_F(ProxyTest, NodePortsAndLocalPolicy) {
  service("web",
          R"({"clusterIP":"10.96.0.9","type":"NodePort","externalTrafficPolicy":"Local",
              "ports":[{"name":"http","port":80,"nodePort":30080}]})");
  slice("web", {"10.0.0.1@n2"});
  start();
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c1");
  EXPECT_EQ(has("node_local_ports", "tcp . 30080"), "drop");
  EXPECT_EQ(has("node_ports", "tcp . 30080"), "goto k1") << "for Pods and the node itself";
  slice("web", {"10.0.0.1@n2", "10.0.0.2@n1"});
  EXPECT_EQ(has("node_local_ports", "tcp . 30080"), "goto m1");
  EXPECT_EQ(has("node_local_endpoints", "tcp . 30080 . 0"), "10.0.0.2 . 8080");
  EXPECT_EQ(has("node_ports", "tcp . 30080"), "goto k2");
  slice("web", {});
  EXPECT_EQ(has("node_local_ports", "tcp . 30080"), "none");
  EXPECT_EQ(has("node_empty", "tcp . 30080"), "");
}

// Endpoints "10.0.0.N" with the given hints, such as R"("forZones":[{"name":"z1"}])".
std::string hinted(const std::vector<std::string>& hints) {
  std::string list;
  for (size_t i = 0; i < hints.size(); ++i)
    list += (i ? "," : "") + std::string(R"({"addresses":["10.0.0.)") + std::to_string(i + 1) +
            R"("],"hints":{)" + hints[i] + "}}";
  return R"({"metadata":{"name":"web-1","labels":{"kubernetes.io/service-name":"web"}},
      "addressType":"IPv4","ports":[{"name":"http","port":8080,"protocol":"TCP"}],"endpoints":[)" +
         list + "]}";
}

TEST_F(ProxyTest, HintsPreferTheNodeThenTheZoneIfAllEndpointsHaveThem) {
  const std::string zone1 = R"("forZones":[{"name":"z1"}])",
                    zone2 = R"("forZones":[{"name":"z2"}])";
  const std::string here = R"(,"forNodes":[{"name":"n1"}])",
                    there = R"(,"forNodes":[{"name":"n2"}])";
  service("web", kPlain);
  c.put("nodes", "", R"({"metadata":{"name":"n1","labels":{"topology.kubernetes.io/zone":"z1"}}})");
  start();
  auto endpoints = [&](const std::vector<std::string>& hints) {
    c.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "d",
                kit::testing::parse(hinted(hints)));
    c.world.settle();
    return has("cluster_ports", "10.96.0.9 . tcp . 80");
  };
  EXPECT_EQ(endpoints({zone1, zone1, zone2}), "goto c2");
  EXPECT_EQ(endpoints({zone1 + here, zone1 + there, zone2 + there}), "goto c1");
  EXPECT_EQ(endpoints({zone1 + there, zone1 + there, zone2 + there}), "goto c2");
  EXPECT_EQ(endpoints({zone2, zone2, zone2}), "goto c3") << "none is meant for this zone";
  EXPECT_EQ(endpoints({zone1, zone2, ""}), "goto c3") << "one has no hint";
  EXPECT_EQ(endpoints({zone1, zone2}), "goto c1");
  c.store.refer("n1", kit::testing::key("configmaps", "d", "of-a-pod"));
  c.put("configmaps", "d", R"({"metadata":{"name":"of-a-pod"}})");
  EXPECT_EQ(endpoints({zone1, zone2}), "goto c1") << "a notice says nothing about the zone";
  c.put("nodes", "", R"({"metadata":{"name":"n1","labels":{"topology.kubernetes.io/zone":"z3"}}})");
  c.world.settle();
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c2") << "the node moved";
}

TEST_F(ProxyTest, LoadBalancersLearnTheNumberOfLocalEndpoints) {
  service("web", R"({"clusterIP":"10.96.0.9","type":"LoadBalancer","externalTrafficPolicy":"Local",
                     "healthCheckNodePort":30999,"ports":[{"name":"http","port":80}]})");
  slice("web", {"10.0.0.1", "10.0.0.2@n2", "~10.0.0.3"});
  start();
  EXPECT_EQ(health["d/web"], (HealthCheck{30999, 1}));
  slice("web", {"10.0.0.2@n2", "~10.0.0.3"});
  EXPECT_EQ(health["d/web"], (HealthCheck{30999, 0})) << "terminating endpoints don't count";
  c.erase("services", "d", "web");
  c.world.settle();
  EXPECT_EQ(health["d/web"], HealthCheck());
}

TEST_F(ProxyTest, WhatAnotherProgramChangedIsRestored) {
  service("web", kPlain);
  slice("web", {"10.0.0.1"});
  start();
  Elements before = kernel.elements;
  kernel.elements.clear();
  kernel.changed();
  c.world.settle();
  EXPECT_EQ(kernel.elements, before);
  int transactions = kernel.transactions;
  for (int i = 0; i < 100; ++i) {
    kernel.changed();
    c.world.run_for(std::chrono::milliseconds(50));
  }
  EXPECT_LE(kernel.transactions - transactions, 7) << "it must not be kept busy";
}

TEST_F(ProxyTest, TheKeptRulesReturnIfTheServicesAreUnknown) {
  int restores = 0;
  RuleWriter writer(ports, kernel,
                    {.what = "rules",
                     .commands = [](bool) { return std::string(); },
                     .written = {},
                     .keep = {},
                     .restore = [&] { ++restores; }});
  writer.arm();
  c.world.settle();
  EXPECT_EQ(restores, 0);
  kernel.changed();
  c.world.settle();
  EXPECT_EQ(restores, 1);
}

TEST_F(ProxyTest, TheCopyForABootFollowsAtOnceUnlessChangesKeepComing) {
  auto is_kept_within = [&](int host, std::chrono::milliseconds time) {
    const std::string address = "10.0.0." + std::to_string(host);
    slice("web", {address});
    c.world.run_for(time);
    return kept_rules.contains(address + " ");
  };
  service("web", kPlain);
  start();
  c.world.run_for(seconds(5));
  for (int host = 1; host <= 3; ++host)
    EXPECT_TRUE(is_kept_within(host, std::chrono::milliseconds(300))) << host;
  int copies = 0;
  for (int host = 4; host < 64; ++host) copies += is_kept_within(host, seconds(1));
  EXPECT_LE(copies, 10);
  EXPECT_TRUE(is_kept_within(64, seconds(10)));
  c.world.run_for(seconds(12));
  for (int host = 65; host <= 66; ++host)
    EXPECT_TRUE(is_kept_within(host, std::chrono::milliseconds(300))) << host;
}

TEST_F(ProxyTest, TheCopyKeepsThePodsThatAShutdownTakesOutOfServices) {
  auto set_step = [&](const std::string& reason) {
    c.put("nodes", "",
          R"({"metadata":{"name":"n1"},"status":{"conditions":[)"
          R"({"type":"Ready","status":"True","reason":")" +
              reason +
              R"("},)"
              R"({"type":"MachineShuttingDown","status":"True","reason":")" +
              reason + R"("}]}})");
    c.world.run_for(seconds(1));
  };
  service("web", kPlain);
  slice("web", {"10.0.0.1", "10.0.1.2@n2"});
  start();
  set_step("StoppingPods");
  slice("web", {"!10.0.0.1", "10.0.1.2@n2"});
  c.world.run_for(seconds(20));
  EXPECT_NE(kept_rules.find("10.0.0.1 "), std::string::npos);
  set_step("NoShutdown");
  EXPECT_EQ(kept_rules.find("10.0.0.1 "), std::string::npos);
}

TEST_F(ProxyTest, AClientMovesOnlyWhenItsEndpointIsRemoved) {
  service(
      "web",
      R"({"clusterIP":"10.96.0.9","sessionAffinity":"ClientIP","ports":[{"name":"http","port":80}]})");
  slice("web", {"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"});
  start();
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto ca4t10800");
  Elements before = kernel.elements;
  slice("web", {"10.0.0.1", "10.0.0.2", "10.0.0.4", "10.0.0.5", "10.0.0.6"});
  for (const auto& [key, value] : before) {
    if (key.map != "cluster_slots" || value.starts_with("10.0.0.3 ")) continue;
    EXPECT_EQ(kernel.elements.at(key), value) << key.key;
  }
  EXPECT_EQ(count("cluster_slots"), 5u);
}

TEST_F(ProxyTest, LabelsExcludeServicesAndSlices) {
  auto labelled = [&](const std::string& of_service, const std::string& of_slice) {
    c.put("services", "d", R"({"metadata":{"name":"web","labels":{")" + of_service + R"(":""}},
        "spec":{"clusterIP":"10.96.0.9","ports":[{"port":80}]}})");
    c.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "d",
                kit::testing::parse(R"({"metadata":{"name":"web-1","labels":{")" + of_slice +
                                    R"(":"","kubernetes.io/service-name":"web"}},
        "addressType":"IPv4","endpoints":[{"addresses":["10.0.0.1"]}],"ports":[{"port":80}]})"));
    c.world.settle();
    return std::pair(count("cluster_endpoints"), count("cluster_empty"));
  };
  using Counts = std::pair<size_t, size_t>;
  start();
  EXPECT_EQ(labelled("a", "b"), Counts(1, 0));
  EXPECT_EQ(labelled("service.kubernetes.io/service-proxy-name", "b"), Counts(0, 0));
  EXPECT_EQ(labelled("a", "service.kubernetes.io/headless"), Counts(0, 1));
}

TEST_F(ProxyTest, AnAddressPassesToTheNextServiceThatClaimsIt) {
  for (const char* name : {"first", "next"}) {
    service(name, R"({"clusterIP":"10.96.0.)" + std::to_string(name[0]) +
                      R"(","externalIPs":["192.0.2.7"],"ports":[{"name":"http","port":80}]})");
  }
  slice("first", {"10.0.0.1"});
  slice("next", {"10.0.0.2"});
  start();
  EXPECT_EQ(has("cluster_endpoints", "192.0.2.7 . tcp . 80 . 0"), "10.0.0.1 . 8080");
  c.erase("services", "d", "first");
  c.world.settle();
  EXPECT_EQ(has("cluster_endpoints", "192.0.2.7 . tcp . 80 . 0"), "10.0.0.2 . 8080");
}

TEST_F(ProxyTest, ExternalNamesAndHeadlessServicesHaveNoRules) {
  service("out", R"({"type":"ExternalName","externalName":"x.example"})");
  service("head", R"({"clusterIP":"None","ports":[{"name":"http","port":80}]})");
  slice("head", {"10.0.0.1"});
  start();
  EXPECT_EQ(kernel.elements.size(), 0u);
}

TEST_F(ProxyTest, HostileAddressesNeverReachACommand) {
  service("web", R"({"clusterIP":"10.96.0.9","ports":[{"name":"http","port":80}],
                     "externalIPs":["1.2.3.4 . tcp . 1 : drop }","10.1.1.1"]})");
  slice("web", {"10.0.0.1 } ; flush ruleset", "999.0.0.1", "10.0.0.5"});
  start();
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c1");
  EXPECT_EQ(has("cluster_ports", "10.1.1.1 . tcp . 80"), "goto e1");
  EXPECT_EQ(kernel.last.find("flush ruleset"), std::string::npos);
}

TEST_F(ProxyTest, AFailedTransactionIsFollowedByAWholeWrite) {
  service("web", kPlain);
  slice("web", {"10.0.0.1"});
  start();
  kernel.elements.clear();  // somebody removed everything: the next deletion fails
  slice("web", {"10.0.0.2"});
  c.world.run_for(seconds(2));
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.0.2 . 8080");
  EXPECT_EQ(proxy->stats().failures, 1u);
}

TEST_F(ProxyTest, FailedTransactionsAreRepeatedWithABackoff) {
  kernel.refuse(3);
  service("web", kPlain);
  slice("web", {"10.0.0.1"});
  start();
  c.world.run_for(seconds(5));
  EXPECT_EQ(has("cluster_ports", "10.96.0.9 . tcp . 80"), "goto c1");
}

TEST_F(ProxyTest, ARestartUpdatesTheTableWithoutEmptyingIt) {
  service("web", kPlain);
  service("old", R"({"clusterIP":"10.96.0.8","ports":[{"name":"http","port":80}]})");
  slice("web", {"10.0.0.1"});
  start();
  proxy.reset();
  c.erase("services", "d", "old");
  int before = kernel.transactions;
  start();
  EXPECT_EQ(kernel.transactions, before + 1);  // one transaction: never seen empty
  EXPECT_EQ(count("cluster_ports"), 1u);
  EXPECT_EQ(count("cluster_empty"), 0u);
}

TEST_F(ProxyTest, TheTableStaysWhileTheStoreIsUnavailable) {
  service("web", kPlain);
  slice("web", {"10.0.0.1"});
  start();
  Elements before = kernel.elements;
  c.store.away(true);
  proxy.reset();
  start();
  c.world.run_for(seconds(60));
  EXPECT_EQ(kernel.elements, before);
}

TEST(Table, ChangesEqualAWholeWrite) {
  bus::sim::World world(7);
  bus::Ports ports = world.add_host("h").ports();
  FakeKernel kernel(ports.clock), whole(ports.clock);
  Table table({.name = "t"});
  auto run = [&](FakeKernel& on, const std::string& commands) {
    Status result;
    on.apply(commands, [&](Status s) { result = std::move(s); });
    world.settle();
    ASSERT_TRUE(result) << result.error().message;
  };
  run(kernel, table.whole());
  for (int step = 0; step < 300; ++step) {
    for (uint64_t k = ports.random.below(4) + 1; k > 0; --k) {
      std::vector<Frontend> frontends;
      for (uint64_t i = ports.random.below(3); i > 0; --i)
        frontends.push_back(testing::random_frontend(ports.random));
      table.set("service" + std::to_string(ports.random.below(3)), frontends);
    }
    if (std::string commands = table.changes(); !commands.empty()) run(kernel, commands);
    EXPECT_EQ(kernel.elements, table.elements());
  }
  run(whole, table.text());
  EXPECT_EQ(whole.elements, kernel.elements);
}

TEST(Ranges, AreDisjointAndValid) {
  using Ranges = std::vector<std::string>;
  EXPECT_EQ(disjoint_ranges({"10.1.0.0/16", " 10.0.0.1/8 ", "192.0.2.1/32"}, ip::Family::kV4),
            (Ranges{"10.0.0.0/8", "192.0.2.1/32"}));
  EXPECT_EQ(disjoint_ranges({"10.0.0.0/8", "0.0.0.0/0"}, ip::Family::kV4), Ranges());
  EXPECT_EQ(disjoint_ranges({"2001:db8::/32"}, ip::Family::kV4), Ranges{"0.0.0.0/32"}) << "nobody";
  EXPECT_EQ(disjoint_ranges({"10.0.0.0/33", "10.0.0.0/8x", "10.0.0.0", "/8"}, ip::Family::kV4),
            Ranges{"0.0.0.0/32"});
  EXPECT_EQ(disjoint_ranges({"0.0.0.0/0"}, ip::Family::kV6), Ranges{"::/128"});
}

TEST(Table, ItsNameHoldsNothingThatNftablesCouldMisread) {
  EXPECT_EQ(table_name("default", ""), "kubus-default");
  EXPECT_EQ(table_name("default", "kb01"), "kubus-default-kb01");
  EXPECT_EQ(table_name("a.b; drop", "id"), "kubus-a_2eb_3b_20drop-id");
}

TEST(Table, CommandsCanBeRenamed) {
  EXPECT_EQ(renamed("add table ip kubus-a\nadd map ip kubus-a m\nadd table ip kubus-ab\n",
                    "kubus-a", "kubus-a-1"),
            "add table ip kubus-a-1\nadd map ip kubus-a-1 m\nadd table ip kubus-ab\n");
}

TEST_F(ProxyTest, AFrontendHasAddressesOfOneFamily) {
  service("web", R"({"clusterIP":"10.96.0.9","clusterIPs":["10.96.0.9","FD96::9"],
      "externalIPs":["fd77::1"],"ports":[{"name":"http","port":80,"nodePort":30080}]})");
  slice("web", {"10.0.0.1", "fd44:0::1"});
  Object web = c.store.find(kit::testing::key("services", "d", "web"));
  std::vector<Object> slices{
      c.store.find({&kit::testing::kind("endpointslices", "discovery.k8s.io"), "d", "web-1"})};
  auto frontends = [&](bool dual_stack) {
    std::string out;
    for (const Frontend& f : rules_of(web, slices, {"n1", "", dual_stack}).frontends) {
      for (const Endpoint& e : f.endpoints) out += f.address + ">" + e.address + " ";
    }
    return out;
  };
  EXPECT_EQ(frontends(false), "10.96.0.9>10.0.0.1 >10.0.0.1 ");
  EXPECT_EQ(frontends(true), frontends(false) + "fd77::1>fd44::1 fd96::9>fd44::1 >fd44::1 ");
}

TEST(StaleFlows, OfAnEarlierProxyAreSoughtOnce) {
  std::vector<Frontend> unserved{{.address = "10.96.0.10", .protocol = "udp", .port = 53}};
  EXPECT_EQ(with_stale_flows({}, unserved).size(), 1U);
  EXPECT_TRUE(with_stale_flows(unserved, unserved).empty());
}

TEST(StaleFlows, OfANodePortAreThoseOfItsFamily) {
  auto at = [](const char* address) { return SocketAddress{*ip::parse_address(address), 53}; };
  StaleFlows stale(
      {{.protocol = "udp", .port = 53, .endpoints = {{"fd44::1", 53}}, .family = ip::Family::kV6}},
      {at("fd77::1").address, at("10.0.0.1").address});
  EXPECT_TRUE(stale.contains({at("fd77::1"), at("fd44::2")}));
  EXPECT_FALSE(stale.contains({at("fd77::1"), at("fd44::1")}));
  EXPECT_FALSE(stale.contains({at("10.0.0.1"), at("10.244.0.2")}));
}

TEST_F(ProxyTest, LastingFailuresAreReportedUntilATransactionSucceeds) {
  auto& failing = metrics::gauge(bus::kFailingRulesMetric, bus::kFailingRulesHelp,
                                 {{"what", "the rules of Services"}});
  kernel.refuse(9);
  start();
  c.world.run_for(seconds(5));
  EXPECT_EQ(failing.Value(), 1);
  c.world.run_for(seconds(60));
  EXPECT_EQ(failing.Value(), 0);
}

struct RefusalTest : ProxyTest {
  RefusalTest() {
    service("web", kPlain);
    slice("web", {"10.0.0.1"});
    service("bad", R"({"clusterIP":"10.96.0.66","ports":[{"name":"http","port":80}]})");
    slice("bad", {"10.0.0.66"});
  }
  // Returns the subjects and messages of all Events.
  std::string reports() {
    c.world.run_for(seconds(3));
    std::string out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->kind != "Event") continue;
      out += object.field("involvedObject.name").value_or("") + ": " +
             object.as<core::v1::Event>()->message()->str();
    }
    return out;
  }
  std::string web() { return has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"); }
  std::string bad() { return has("cluster_endpoints", "10.96.0.66 . tcp . 80 . 0"); }
};

TEST_F(RefusalTest, ARefusedServiceIsLeftOutUntilItIsRepaired) {
  kernel.poison = "10.0.0.66";
  for (const char* address : {"10.0.0.2", "10.0.0.3"}) {
    start();
    EXPECT_EQ(reports(), "bad: node n1 refuses its rules: no such thing");
    slice("web", {address});
    c.world.run_for(seconds(11));
    EXPECT_EQ(web(), address + std::string(" . 8080"));
    EXPECT_EQ(bad(), "none");
    EXPECT_EQ(kept_rules.find("10.96.0.66"), std::string::npos);
    EXPECT_EQ(kept.size(), 1U);
  }
  uint64_t failures = proxy->stats().failures;
  slice("bad", {"10.0.0.66", "10.0.0.67"});
  EXPECT_NE(reports(), "");
  EXPECT_EQ(proxy->stats().failures, failures) << "only dry runs try it again";
  slice("bad", {"10.0.0.67"});
  EXPECT_EQ(reports(), "");
  EXPECT_EQ(bad(), "10.0.0.67 . 8080");
}

TEST_F(RefusalTest, ARefusedServiceReturnsWhenTheKernelAcceptsIt) {
  kernel.poison = "10.0.0.66";
  start();
  ASSERT_NE(reports(), "");
  kernel.poison.clear();
  c.world.run_for(seconds(60));
  EXPECT_EQ(reports(), "");
  EXPECT_EQ(bad(), "10.0.0.66 . 8080");
}

TEST_F(RefusalTest, AFailureOfTheMachineBlamesNoService) {
  kernel.poison = "add table";
  start();
  c.world.run_for(seconds(60));
  EXPECT_EQ(reports(), "");
  EXPECT_EQ(kept_rules, "");
}

TEST_F(RefusalTest, AnExternalAddressCantTakeAClusterIp) {
  service("bad", R"({"clusterIP":"10.96.0.66","externalIPs":["10.96.0.9"],
      "ports":[{"name":"http","port":80}]})");
  start();
  EXPECT_EQ(web(), "10.0.0.1 . 8080");
}

TEST_F(ProxyTest, DeadMachinesAreAvoidedAlsoAfterABootWithoutTheStore) {
  ip::Range second = *ip::parse_range("10.0.2.0/24"), third = *ip::parse_range("10.0.3.0/24");
  auto endpoints_if = [&](const agents::Silence& silence) {
    proxy->on_silence(silence);
    c.world.run_for(seconds(11));
    return count("cluster_endpoints");
  };
  service("web", kPlain);
  slice("web", {"10.0.2.5@n2", "10.0.3.5@n3"});
  start();
  EXPECT_EQ(endpoints_if({{second}, {}}), 2U) << "it has never answered";
  EXPECT_EQ(endpoints_if({{second, third}, {second, third}}), 2U) << "the last ones stay";
  EXPECT_EQ(endpoints_if({{second}, {second}}), 1U);
  EXPECT_NE(kept_rules.find("10.0.2.5"), std::string::npos);

  kernel.elements.clear();
  c.store.away(true);
  start();
  EXPECT_EQ(endpoints_if({{*ip::parse_range("10.0.4.0/24")}, {}}), 0U) << "nothing to change";
  EXPECT_EQ(endpoints_if({{third}, {}}), 1U);
  EXPECT_EQ(has("cluster_endpoints", "10.96.0.9 . tcp . 80 . 0"), "10.0.2.5 . 8080");
  EXPECT_EQ(endpoints_if({}), 2U);
  c.erase("services", "d", "web");
  c.store.away(false);
  c.world.run_for(seconds(60));
  EXPECT_EQ(count("cluster_endpoints"), 0U);
}

struct NodeAddressTest : ProxyTest {
  NodeAddressTest() {
    machine.listeners = [this] { return listeners; };
    c.put(
        "nodes", "",
        R"({"metadata":{"name":"n1"},"status":{"addresses":[{"type":"InternalIP","address":"10.77.0.1"}]}})");
    slice("web", {"10.0.0.1"});
    balancer();
  }
  // The status grants port 80 on this node and another one.
  void balancer(const std::string& members = "", bool marked = true) {
    std::string entry = R"(","ipMode":"Proxy","ports":[{"port":80,"protocol":"TCP"}]})";
    service("web",
            R"({"clusterIP":"10.96.0.9","type":"LoadBalancer",)" + members +
                R"("ports":[{"name":"http","port":80},{"name":"new","port":81}]},"status":{)" +
                (marked ? R"("conditions":[{"type":"kubus.io/NodeAddresses"}],)" : "") +
                R"("loadBalancer":{"ingress":[{"ip":"10.77.0.1)" + entry + R"(,{"ip":"10.77.0.2)" +
                entry + "]}}");
  }
  void listen(const char* address, const char* protocol = "TCP") {
    listeners.push_back({ip::parse_address(address).value_or(ip::Address()), 80, protocol});
  }
  bool served_after(int wait) {
    c.world.run_for(seconds(wait));
    return has("cluster_ports", "10.77.0.1 . tcp . 80") != "none";
  }

  std::vector<sockets::Listener> listeners;
  std::string reported = "nothing";
  std::unique_ptr<bus::Subscription> reports = c.host("cloud").ports().bus.subscribe(
      bus::Subjects(c.client_options("").cluster).heartbeats("balancer"),
      [this](const bus::Message& m) {
        auto report = kit::decode_report(kit::Report::kBalancerHeartbeat, m.payload.view());
        reported = report.value().at("obstacles").as_object().begin()->value().as_string();
      });
};

TEST_F(NodeAddressTest, ServesOnlyGrantedPortsOnItsOwnAddress) {
  start();
  EXPECT_TRUE(served_after(1));
  EXPECT_EQ(kernel.transactions, 1);      // a restart leaves no gap
  EXPECT_EQ(count("cluster_ports"), 2U);  // with the ClusterIP
  EXPECT_EQ(has("cluster_empty", "10.77.0.1 . tcp . 81"), "none");
  EXPECT_EQ(reported, "");
  balancer("", false);  // as from a provider
  EXPECT_FALSE(served_after(1));
}

TEST_F(NodeAddressTest, GivesWayToAProgramAndWaitsForItsRestart) {
  listen("127.0.0.1");
  listen("0.0.0.0", "UDP");
  start();
  ASSERT_TRUE(served_after(2));
  listen("10.77.0.1");
  EXPECT_FALSE(served_after(2));
  EXPECT_EQ(reported, "a program of the machine has port 80/TCP");
  listeners.clear();
  EXPECT_FALSE(served_after(25));
  EXPECT_TRUE(served_after(10));
}

TEST_F(NodeAddressTest, GivesWayToAHostPort) {
  start();
  ASSERT_TRUE(served_after(1));
  c.put(
      "pods", "d",
      R"({"metadata":{"name":"p"},"spec":{"nodeName":"n1","containers":[{"name":"c","ports":[{"containerPort":1,"hostPort":80}]}]}})");
  EXPECT_FALSE(served_after(1));
  EXPECT_EQ(reported, "a Pod has the hostPort 80/TCP");
  c.erase("pods", "d", "p");
  EXPECT_TRUE(served_after(1));
}

TEST_F(NodeAddressTest, LeavesThePortsOfKubusWhileNothingListens) {
  for (std::set<int>* reserved : {&machine.of_ingress, &machine.of_kubus}) {
    *reserved = {80};
    start();
    EXPECT_FALSE(served_after(1));
    reserved->clear();
  }
  EXPECT_EQ(reported, "Kubus has port 80/TCP");
}

TEST_F(NodeAddressTest, RestrictsClientsOrDoesNotServe) {
  balancer(R"("loadBalancerSourceRanges":["192.0.2.0/24"],)");
  start();
  EXPECT_TRUE(served_after(1));
  EXPECT_EQ(has("guarded", "10.77.0.1 . tcp . 80"), "");
  machine.restricts_clients = false;
  start();
  EXPECT_FALSE(served_after(1));
  EXPECT_EQ(reported, "the proxy mode doesn't support loadBalancerSourceRanges");
}

TEST(Listeners, AreTheSocketsThatWaitForClients) {
  auto read = [](const std::string& protocol, const std::string& lines) {
    std::istringstream table("  sl  local_address rem_address   st\n" + lines);
    std::string out;
    for (const sockets::Listener& l : sockets::parse_listeners(table, protocol))
      out += ip::text_of(l.address) + " " + std::to_string(l.port) + "/" + l.protocol + ";";
    return out;
  };
  EXPECT_EQ(read("TCP",
                 "0: 0100007F:0016 00000000:0000 0A\n"
                 "1: 0000000000000000FFFF000001004D0A:0050 0:0000 0A\n"
                 "2: 000077FD000000000000000001000000:0051 0:0000 0A\n"
                 "3: 0100007F:9000 0100007F:0016 01\n"),
            "127.0.0.1 22/TCP;10.77.0.1 80/TCP;fd77::1 81/TCP;");
  EXPECT_EQ(read("UDP",
                 "0: 0100007F:9000 0100007F:0035 01\n1: 7F:0036 0:0 07\n"
                 "2: 00000000:0035 00000000:0000 07\n"),
            "0.0.0.0 53/UDP;");
}

}  // namespace
}  // namespace kubus::proxy
