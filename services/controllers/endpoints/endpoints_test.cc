// Endpoints beside EndpointSlices, and their mirroring, on a simulated bus.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/endpoints/mirror.h"
#include "services/controllers/endpoints/plan.h"
#include "services/controllers/owners.h"
#include "services/controllers/testing/process.h"

namespace kubus::controllers::endpoints {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct EndpointsTest : ::testing::Test {
  EndpointsTest() { start(); }
  void start() {
    process = std::make_unique<testing::Process>(
        c.host("controllers").ports(), c.client_options("controllers"),
        std::vector<std::string_view>{"endpointslice", "endpoints"});
  }
  void crash() {
    c.host("controllers").set_connected(false);
    process.reset();
    c.host("controllers").set_connected(true);
  }
  void run(bus::Duration d = seconds(3)) { c.world.run_for(d); }

  void service(const std::string& spec) {
    c.put("services", "d", R"({"metadata":{"name":"web","labels":{"a":"b"}},"spec":)" + spec + "}");
  }
  void selecting() { service(R"({"selector":{"app":"web"},"ports":[{"name":"http","port":80}]})"); }
  void pod(const std::string& name, bool ready = true) {
    c.put(
        "pods", "d",
        R"({"metadata":{"name":")" + name +
            R"(","labels":{"app":"web"}},"spec":{"containers":)"
            R"([{"name":"c","image":"i"}],"nodeName":"n1"},"status":{"phase":"Running","podIP":"10.0.0.)" +
            std::to_string(++pods) + R"(","conditions":[{"type":"Ready","status":")" +
            (ready ? "True" : "False") + R"("}]}})");
  }
  // Endpoints as a user writes them.
  void written(const std::string& subsets, const std::string& meta = "") {
    c.put("endpoints", "d",
          R"({"metadata":{"name":"web")" + meta + R"(},"subsets":)" + subsets + "}");
  }

  json::value endpoints() { return c.get("endpoints", "d", "web"); }
  // "10.0.0.1,10.0.0.2 !10.0.0.3": ready ones, then others.
  std::string addresses() {
    json::value all = endpoints();
    std::string out;
    const json::value* subsets = all.is_object() ? all.as_object().if_contains("subsets") : nullptr;
    if (!subsets) return out;
    for (const json::value& subset : subsets->as_array()) {
      for (const char* list : {"addresses", "notReadyAddresses"}) {
        const json::value* found = subset.as_object().if_contains(list);
        for (size_t i = 0; found && i < found->as_array().size(); ++i)
          out += (out.empty() ? "" : " ") + std::string(*list == 'n' ? "!" : "") +
                 std::string(found->at(i).at("ip").as_string());
      }
    }
    return out;
  }
  ptrdiff_t listed() {
    std::string all = addresses();
    return all.empty() ? 0 : std::count(all.begin(), all.end(), ' ') + 1;
  }
  std::vector<json::value> slices() {
    std::vector<json::value> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == "endpointslices")
        out.push_back(codec::to_value(object.kind(), object.bytes()));
    }
    return out;
  }
  size_t writes(std::string_view resource) {
    size_t count = 0;
    for (const auto& request : c.store.writes())
      count += request.operations[0]->resource == resource;
    return count;
  }

  kit::testing::Cluster c;
  std::unique_ptr<testing::Process> process;
  int pods = 0;
};

TEST_F(EndpointsTest, FollowTheSlicesOfAService) {
  selecting();
  run(milliseconds(100));
  ASSERT_TRUE(endpoints().is_object()) << "exist at once";
  EXPECT_EQ(addresses(), "");
  pod("a");
  pod("b", false);
  run();
  EXPECT_EQ(addresses(), "10.0.0.1 !10.0.0.2");
  json::value now = endpoints();
  EXPECT_EQ(json::serialize(now.at("metadata").at("labels")),
            R"({"a":"b","endpoints.kubernetes.io/managed-by":"endpoint-controller"})");
  EXPECT_EQ(now.at("subsets").at(0).at("ports").at(0).at("port").to_number<int>(), 80);
  const json::value& address = now.at("subsets").at(0).at("addresses").at(0);
  EXPECT_EQ(address.at("nodeName"), "n1");
  EXPECT_EQ(address.at("targetRef").at("name"), "a");
  c.erase("services", "d", "web");
  run();
  EXPECT_FALSE(endpoints().is_object());
}

TEST_F(EndpointsTest, WriteOnceForSeveralChanges) {
  selecting();
  run();
  size_t before = writes("endpoints"), slices_before = writes("endpointslices");
  for (int i = 0; i < 40; ++i) {
    pod("p" + std::to_string(i));
    run(milliseconds(50));
  }
  run();
  EXPECT_GE(writes("endpointslices") - slices_before, 20u);
  EXPECT_LE(writes("endpoints") - before, 4u);
  EXPECT_EQ(listed(), 40);
}

TEST_F(EndpointsTest, AreCorrectedWhenChanged) {
  selecting();
  pod("a");
  run();
  written(R"([{"addresses":[{"ip":"1.2.3.4"}]}])",
          R"(,"labels":{"endpoints.kubernetes.io/managed-by":"endpoint-controller"})");
  run();
  EXPECT_EQ(addresses(), "10.0.0.1");
  c.erase("endpoints", "d", "web");
  run();
  EXPECT_EQ(addresses(), "10.0.0.1");
}

TEST_F(EndpointsTest, ListAThousandAddresses) {
  selecting();
  pod("a", false);
  pod("b");
  pod("c");
  run();
  Object service = c.store.find(kit::testing::key("services", "d", "web"));
  std::vector<Object> all;
  for (const auto& [key, object] : c.store.state().objects()) {
    if (key.kind->resource == "endpointslices") all.push_back(object);
  }
  Plan whole = plan(service, all, Object());
  ASSERT_TRUE(whole.create);
  EXPECT_FALSE(whole.create->at("metadata").as_object().contains("annotations"));
  Plan cut = plan(service, all, Object(), 2);
  ASSERT_TRUE(cut.create);
  EXPECT_EQ(
      cut.create->at("metadata").at("annotations").at("endpoints.kubernetes.io/over-capacity"),
      "truncated");
  const json::object& subset = cut.create->at("subsets").at(0).as_object();
  EXPECT_EQ(subset.at("addresses").as_array().size(), 2u) << "ready ones first";
  EXPECT_FALSE(subset.contains("notReadyAddresses"));
}

TEST_F(EndpointsTest, OfUsersAreMirrored) {
  service(R"({"ports":[{"port":80}]})");
  written(
      R"([{"addresses":[{"ip":"10.1.2.3"},{"ip":"fd00::1"}],"notReadyAddresses":[{"ip":"10.1.2.4"}],
      "ports":[{"name":"http","port":8080,"protocol":"TCP"}]}])",
      R"(,"labels":{"x":"y"},"annotations":{"endpoints.kubernetes.io/over-capacity":"truncated"})");
  run();
  ASSERT_EQ(slices().size(), 2u) << "one for each address type";
  json::value slice = slices()[0].at("addressType") == "IPv4" ? slices()[0] : slices()[1];
  EXPECT_EQ(
      json::serialize(slice.at("metadata").at("labels")),
      R"({"endpointslice.kubernetes.io/managed-by":"endpointslicemirroring-controller.k8s.io",)"
      R"("kubernetes.io/service-name":"web","x":"y"})");
  EXPECT_FALSE(slice.at("metadata").as_object().contains("annotations"));
  EXPECT_EQ(slice.at("metadata").at("ownerReferences").at(0).at("kind"), "Endpoints");
  EXPECT_EQ(slice.at("ports").at(0).at("port").to_number<int>(), 8080);
  ASSERT_EQ(slice.at("endpoints").as_array().size(), 2u);
  EXPECT_FALSE(slice.at("endpoints").at(1).at("conditions").at("ready").as_bool());
  size_t before = writes("endpointslices");
  run(seconds(20));
  EXPECT_EQ(writes("endpointslices"), before) << "nothing to correct";

  written(
      R"([{"addresses":[{"ip":"10.1.2.9"}],"ports":[{"name":"http","port":8080,"protocol":"TCP"}]}])");
  run();
  ASSERT_EQ(slices().size(), 1u);
  EXPECT_EQ(slices()[0].at("endpoints").at(0).at("addresses").at(0), "10.1.2.9");
  EXPECT_FALSE(slices()[0].at("metadata").at("labels").as_object().contains("x"));
  written("[]", R"(,"labels":{"endpointslice.kubernetes.io/skip-mirror":"true"})");
  run();
  EXPECT_TRUE(slices().empty());
}

TEST_F(EndpointsTest, OfUsersEndWithTheirService) {
  const char* subsets = R"([{"addresses":[{"ip":"10.1.2.3"}]}])";
  written(subsets);
  run();
  EXPECT_TRUE(endpoints().is_object()) << "without a Service they belong to the user";
  EXPECT_TRUE(slices().empty());
  service(R"({"ports":[{"port":80}]})");
  run();
  EXPECT_EQ(slices().size(), 1u);
  c.erase("services", "d", "web");
  run();
  EXPECT_FALSE(endpoints().is_object());
  written(subsets);
  run();
  EXPECT_TRUE(endpoints().is_object());
}

// ---- the patterns of Sieve ----

TEST_F(EndpointsTest, BecomeRightAfterLostEventsAndCrashes) {
  selecting();
  c.store.lose_events_percent(50);
  for (int i = 0; i < 10; ++i) {
    pod("p" + std::to_string(i));
    run(milliseconds(400));
    if (i % 3 == 0) {
      crash();
      start();
    }
  }
  c.store.lose_events_percent(0);
  run(seconds(90));
  EXPECT_EQ(listed(), 10);
}

TEST_F(EndpointsTest, OmitPodsWithoutTheNamedPort) {
  service(R"({"selector":{"app":"web"},"ports":[{"port":80,"targetPort":"http"}]})");
  pod("a");
  run();
  EXPECT_EQ(addresses(), "");
  service(R"({"selector":{"app":"web"},"clusterIP":"None"})");
  run();
  EXPECT_EQ(addresses(), "10.0.0.1");
}

}  // namespace
}  // namespace kubus::controllers::endpoints
