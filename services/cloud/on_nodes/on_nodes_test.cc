// Load balancers on the nodes' addresses, with the whole controller on a simulated bus.
#include "services/cloud/on_nodes/on_nodes.h"

#include <gtest/gtest.h>

#include "bus/kit/reports.h"
#include "schemas/lib/base/json_fields.h"
#include "services/cloud/testing/world.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;
using std::chrono::seconds;

struct OnNodesTest : ::testing::Test {
  OnNodesTest() {
    w.node("a", "10.77.0.1");
    w.node("b", "10.77.0.2");
  }
  // Keeps the status, as the store does.
  void service(const std::string& name, const std::string& members = "") {
    json::value now = w.get(name);
    if (now.is_null()) return w.service(name, members);
    json::value given = kit::testing::parse(R"({"type":"LoadBalancer")" + members + "}");
    for (const auto& [key, value] : given.as_object()) now.at("spec").as_object()[key] = value;
    w.put("services", "", "d", json::serialize(now));
  }
  void report(const std::string& node, const std::string& obstacle = "") {
    json::object all;
    for (const auto& [key, object] : w.c.store.state().objects()) {
      if (key.kind->resource == "services")
        make_object(all, "obstacles")[balancing::request_of(object)] = obstacle;
    }
    w.c.host("proxy-" + node)
        .ports()
        .bus.publish(bus::Subjects(w.c.client_options("").cluster).heartbeat("balancer", node),
                     kit::encode_report(kit::Report::kBalancerHeartbeat, all));
    w.run();
  }
  void settle() {
    w.run();
    for (const char* node : {"a", "b"}) report(node);
  }
  json::value status(const std::string& name, const std::string& path) {
    return testing::World::at(w.get(name), ("/status/" + path).c_str());
  }
  std::string message(const std::string& name) {
    return string_in(status(name, "conditions/0"), "message");
  }
  void restart(const std::string& ranges, bool on_nodes) {
    w.crash();
    w.options().ranges = ip::parse_range_list(ranges).value_or(std::vector<ip::Range>());
    w.options().on_nodes = on_nodes;
    w.start();
    w.run(seconds(30));
  }

  testing::World w{{.on_nodes = true}};
};

constexpr const char* kBoth = "10.77.0.1 10.77.0.2";

TEST_F(OnNodesTest, ListsOnlyNodesThatReportFreePorts) {
  service("web");
  w.run();
  EXPECT_EQ(w.ingress("web"), "");
  EXPECT_TRUE(message("web").starts_with("no node has reported"));
  EXPECT_TRUE(w.events().empty());
  report("b");
  // Proxies of earlier releases write rules for each address with another ipMode.
  EXPECT_EQ(status("web", "loadBalancer/ingress"),
            kit::testing::parse(
                R"([{"ip":"10.77.0.2","ipMode":"Proxy","ports":[{"port":80,"protocol":"TCP"}]}])"));
  report("a");
  EXPECT_EQ(w.ingress("web"), kBoth);
  report("b", "a program has it");
  EXPECT_EQ(w.ingress("web"), "10.77.0.1");
  EXPECT_EQ(message("web"), "on node b, a program has it");
  EXPECT_EQ(w.events(), std::set<std::string>{"NodeAddressUnavailable"});
}

TEST_F(OnNodesTest, FollowsNodesThatFailLeaveAndJoin) {
  service("web");
  settle();
  w.node("a", "10.77.0.1", false);
  w.run();
  EXPECT_EQ(w.ingress("web"), "10.77.0.2");
  w.c.erase("nodes", "", "b");
  w.run();
  EXPECT_EQ(w.ingress("web"), "");
  EXPECT_EQ(message("web"), "no ready node has an address for it");
  w.node("b", "10.77.0.9");
  w.run();
  EXPECT_EQ(w.ingress("web"), "");  // the report was of another machine
  report("b");
  EXPECT_EQ(w.ingress("web"), "10.77.0.9");
}

TEST_F(OnNodesTest, APortStaysWithItsServiceAndThenGoesToTheNext) {
  service("early", R"(,"ports":[{"port":80,"protocol":"UDP"}])");
  service("web");
  settle();
  EXPECT_EQ(w.ingress("early"), kBoth);
  service("early", R"(,"ports":[{"port":80}])");
  settle();
  EXPECT_EQ(w.ingress("web"), kBoth);
  EXPECT_EQ(w.ingress("early"), "");
  EXPECT_EQ(message("early"), "port 80/TCP belongs to Service d/web");
  service("web", R"(,"type":"ClusterIP")");
  w.run();
  EXPECT_EQ(w.ingress("early"), kBoth);
  EXPECT_EQ(w.ingress("web"), "");
  EXPECT_TRUE(status("web", "conditions").is_null());
}

TEST_F(OnNodesTest, APortStaysWithAServiceThatHasNoAddressForAWhile) {
  service("early", R"(,"ports":[{"port":81}])");
  service("web", R"(,"externalTrafficPolicy":"Local")");
  w.endpoint("web", "a");
  settle();
  service("early", R"(,"ports":[{"port":80}])");
  settle();
  auto expect_waiting = [&](const char* when) {
    SCOPED_TRACE(when);
    settle();
    EXPECT_EQ(w.ingress("web") + w.ingress("early"), "");
    EXPECT_EQ(message("early"), "port 80/TCP belongs to Service d/web");
    json::array before{w.get("web"), w.get("early")};
    restart("", true);
    settle();
    EXPECT_EQ((json::array{w.get("web"), w.get("early")}), before);
  };
  w.node("a", "10.77.0.1", false);
  expect_waiting("no ready node has an endpoint");
  w.node("b", "10.77.0.2", false);
  expect_waiting("no node is ready");
  for (const char* node : {"a", "b"}) w.c.erase("nodes", "", node);
  w.run();
  w.node("a", "10.77.0.1");
  settle();
  EXPECT_EQ(w.ingress("web"), "10.77.0.1");

  // A port that has left the spec is given up, also without an address.
  w.node("a", "10.77.0.1", false);
  service("web", R"(,"ports":[{"port":8080}])");
  w.run();
  service("web", R"(,"ports":[{"port":80}])");
  w.run();
  EXPECT_EQ(message("web"), "port 80/TCP belongs to Service d/early");
}

TEST_F(OnNodesTest, TheOlderOfTwoWaitingServicesGetsThePort) {
  service("old");
  w.run();
  service("new");
  settle();
  EXPECT_EQ(w.ingress("old"), kBoth);
  EXPECT_EQ(w.ingress("new"), "");
}

TEST_F(OnNodesTest, LeavesANodePortOfAWideRangeToItsService) {
  service("game", R"(,"ports":[{"port":25565,"nodePort":25565}])");
  service("web", R"(,"ports":[{"port":8080}])");
  settle();
  w.put("services", "", "d", R"({"metadata":{"name":"other"},
        "spec":{"type":"NodePort","ports":[{"port":1,"nodePort":8080}]}})");
  w.run();
  EXPECT_EQ(w.ingress("game"), kBoth);
  EXPECT_EQ(message("web"), "port 8080/TCP is a node port of Service d/other");
}

TEST_F(OnNodesTest, SaysWhatItCannotServe) {
  service("high", R"(,"ports":[{"port":30080}])");
  service("sctp", R"(,"ports":[{"port":1,"protocol":"SCTP"}])");
  service("far", R"(,"ports":[{"port":2}],"loadBalancerIP":"10.9.9.9")");
  settle();
  EXPECT_EQ(w.ingress("high") + w.ingress("sctp") + w.ingress("far"), "");
  EXPECT_EQ(message("high"), "port 30080/TCP is in the range of node ports");
  EXPECT_EQ(message("sctp"), "the nodes' addresses serve only TCP and UDP, not SCTP");
  EXPECT_EQ(message("far"), "spec.loadBalancerIP: 10.9.9.9 isn't the address of a ready node");
  service("far", R"(,"loadBalancerIP":"10.77.0.2")");
  w.run();
  EXPECT_EQ(w.ingress("far"), "10.77.0.2");
}

TEST_F(OnNodesTest, LeavesAnAddressToTheExternalIpsOfAnotherService) {
  service("web");
  settle();
  w.service("other", R"(,"externalIPs":["10.77.0.1"])", "ClusterIP");
  w.run();
  EXPECT_EQ(w.ingress("web"), "10.77.0.2");
}

TEST_F(OnNodesTest, FollowsLocalEndpoints) {
  service("web", R"(,"externalTrafficPolicy":"Local")");
  settle();
  EXPECT_EQ(w.ingress("web"), "");
  w.endpoint("web", "b");
  w.run();
  EXPECT_EQ(w.ingress("web"), "10.77.0.2");
  w.endpoint("web", "a");
  w.run();
  EXPECT_EQ(w.ingress("web"), "10.77.0.1");
}

TEST_F(OnNodesTest, LeavesServicesToOtherControllers) {
  service("classy", R"(,"loadBalancerClass":"example.org/other")");
  service("web");
  settle();
  EXPECT_TRUE(status("classy", "conditions").is_null());
  ASSERT_EQ(w.ingress("web"), kBoth);
  json::value web = w.get("web");
  web.at("status").at("loadBalancer") = kit::testing::parse(R"({"ingress":[{"ip":"10.77.0.99"}]})");
  w.put("services", "", "d", json::serialize(web));
  settle();
  EXPECT_EQ(w.ingress("web"), "10.77.0.99");
  EXPECT_TRUE(status("web", "conditions").is_null());
}

TEST_F(OnNodesTest, WritesNothingAfterARestart) {
  service("web");
  settle();
  json::value before = w.get("web");
  restart("", true);
  EXPECT_EQ(w.get("web"), before);
  settle();
  EXPECT_EQ(w.get("web"), before);
}

TEST_F(OnNodesTest, FollowsTheSettings) {
  service("web");
  settle();
  restart("10.77.0.200-10.77.0.202", true);
  EXPECT_EQ(w.ingress("web"), "10.77.0.200");
  EXPECT_TRUE(status("web", "conditions").is_null());
  restart("", true);
  settle();
  EXPECT_EQ(w.ingress("web"), kBoth);
  EXPECT_EQ(w.addresses(), "");
  EXPECT_TRUE(testing::World::at(w.get("web"), "/metadata/finalizers").is_null());
  restart("", false);
  EXPECT_EQ(w.ingress("web"), "");
  EXPECT_TRUE(status("web", "conditions").is_null());
}

}  // namespace
}  // namespace kubus::cloud
