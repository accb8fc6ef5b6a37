// From the cluster's objects to haproxy, and back to the status of Ingresses.
#include "agents/ingress/controller.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "agents/ingress/testing/dataplane.h"
#include "agents/ingress/testing/objects.h"
#include "bus/kit/testing/cluster.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::ingress {
namespace {

using std::chrono::seconds;

struct ControllerTest : ::testing::Test {
  ControllerTest() {
    put("ingressclasses", "networking.k8s.io", "",
        R"({"metadata":{"name":"kubus"},"spec":{"controller":"kubus.io/ingress"}})");
    c.put("services", "shop",
          R"({"metadata":{"name":"web"},"spec":{"ports":[{"name":"http","port":80}]}})");
    endpoints({"10.1.0.1"});
  }
  void put(const char* resource, const char* group, const char* ns, const std::string& text) {
    c.store.put(kit::testing::kind(resource, group), ns, kit::testing::parse(text));
  }
  void endpoints(const std::vector<std::string>& addresses) {
    std::string all;
    for (const std::string& a : addresses)
      all += (all.empty() ? "" : ",") + (R"({"addresses":[")" + a + R"("]})");
    put("endpointslices", "discovery.k8s.io", "shop",
        R"({"metadata":{"name":"web-1","labels":{"kubernetes.io/service-name":"web"}},
            "addressType":"IPv4","ports":[{"name":"http","port":8080}],"endpoints":[)" +
            all + "]}");
  }
  void ingress(const std::string& name, const std::string& spec,
               const std::string& class_name = "kubus") {
    put("ingresses", "networking.k8s.io", "shop",
        R"({"metadata":{"name":")" + name + R"("},"spec":{"ingressClassName":")" + class_name +
            R"(","rules":[)" + testing::rule("a.b", testing::path("/", "web")) + "]" + spec + "}}");
  }
  void start(const std::string& exclusions = "") {
    controller.reset();
    controller =
        std::make_unique<Controller>(ports, haproxy,
                                     ControllerOptions{.client = c.client_options("ingress:n1"),
                                                       .node = "n1",
                                                       .settings = {.address = "192.0.2.1"},
                                                       .exclusions = exclusions});
    c.world.settle();
  }
  std::string address_of(const std::string& name) {
    Object o = c.store.find({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", name});
    const auto* status = o.as<networking::v1::Ingress>()->status();
    const auto* all =
        status && status->load_balancer() ? status->load_balancer()->ingress() : nullptr;
    return all && all->size() == 1 ? all->Get(0)->ip()->str() : "";
  }
  size_t events() {
    size_t out = 0;
    for (const auto& write : c.store.writes())
      out += write.operations[0]->resource == "events" ? 1 : 0;
    return out;
  }
  std::vector<Endpoint> servers() { return haproxy.running.slots["shop:web:80"]; }

  kit::testing::Cluster c{1};
  bus::Ports ports = c.host("ingress").ports();
  testing::FakeHaproxy haproxy{ports.clock};
  std::unique_ptr<Controller> controller;
};

TEST_F(ControllerTest, RunsHaproxyOnlyForItsOwnIngresses) {
  ingress("other", "", "nginx");
  start();
  EXPECT_TRUE(haproxy.plans.empty());
  ingress("mine", "");
  c.world.run_for(seconds(1));
  ASSERT_EQ(haproxy.plans.size(), 1u);
  EXPECT_EQ(servers()[0], (Endpoint{"10.1.0.1", 8080}));
  EXPECT_EQ(address_of("mine"), "192.0.2.1");
  EXPECT_EQ(address_of("other"), "");
  c.store.erase({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", "mine"});
  c.world.run_for(seconds(1));
  EXPECT_EQ(haproxy.running, Running());
}

TEST_F(ControllerTest, EndpointsChangeWithoutAReload) {
  ingress("mine", "");
  start();
  endpoints({"10.1.0.1", "10.1.0.2"});
  c.world.settle();
  endpoints({"10.1.0.2"});
  c.world.settle();
  ASSERT_EQ(haproxy.plans.size(), 3u);
  EXPECT_FALSE(haproxy.plans[1].reload || haproxy.plans[2].reload);
  EXPECT_EQ(servers(), (std::vector<Endpoint>{{}, {"10.1.0.2", 8080}, {}, {}}));
  c.put("services", "shop", R"({"metadata":{"name":"another"},"spec":{}})");
  c.world.settle();
  EXPECT_EQ(haproxy.plans.size(), 3u);
}

TEST_F(ControllerTest, TakesOverWhatRuns) {
  ingress("mine", "");
  start();
  start();
  c.world.run_for(seconds(1));
  EXPECT_EQ(haproxy.plans.size(), 1u);
  c.host("ingress").set_connected(false);
  start();
  haproxy.ended();
  c.world.run_for(seconds(10));
  EXPECT_EQ(haproxy.plans.size(), 1u) << "without the bus everything stays";
  EXPECT_GE(haproxy.resumed, 4);
}

TEST_F(ControllerTest, TheSharedAddressFollowsTheSettings) {
  ingress("mine", "");
  start();
  for (const std::string address : {"192.0.2.101", ""}) {
    c.store.put(*settings::key().kind, "",
                kit::testing::parse(R"({"metadata":{"name":"cluster"},"spec":{"ingressAddress":")" +
                                    address + "\"}}"));
    c.world.run_for(seconds(1));
    const std::string& main = haproxy.plans.back().files.texts.at(kMainFile);
    EXPECT_EQ(main.find(address + ":80 transparent") == main.npos, address.empty());
  }
}

TEST_F(ControllerTest, AFailedChangeIsRepeated) {
  haproxy.status = Error(Code::kInternal, "the port is in use");
  ingress("mine", "");
  start();
  c.world.run_for(seconds(2));
  EXPECT_TRUE(haproxy.plans.empty());
  EXPECT_EQ(address_of("mine"), "");
  haproxy.status = {};
  c.world.run_for(seconds(60));
  EXPECT_EQ(haproxy.plans.size(), 1u);
  EXPECT_EQ(address_of("mine"), "192.0.2.1");
}

TEST_F(ControllerTest, CertificatesFollowTheirSecrets) {
  ingress("mine", R"(,"tls":[{"hosts":["a.b"],"secretName":"cert"}])");
  start();
  c.world.run_for(seconds(5));
  ASSERT_EQ(haproxy.plans.size(), 1u) << "served with the default certificate";
  EXPECT_EQ(events(), 1u);
  auto pair = pki::make_authority("test", 0);
  ASSERT_TRUE(pair);
  put("secrets", "", "shop",
      R"({"metadata":{"name":"cert"},"data":{"tls.crt":")" +
          codec::base64(as_bytes(pair->certificate_pem)) + R"(","tls.key":")" +
          codec::base64(as_bytes(pair->key_pem)) + "\"}}");
  c.world.run_for(seconds(1));
  EXPECT_EQ(haproxy.plans.size(), 2u);
}

struct GatewayTest : ControllerTest {
  GatewayTest() {
    put("gatewayclasses", kGroup, "",
        R"({"metadata":{"name":"kubus","generation":1},"spec":{"controllerName":"kubus.io/ingress"}})");
    put("gateways", kGroup, "shop",
        R"({"metadata":{"name":"g","generation":1},"spec":{"gatewayClassName":"kubus",
        "listeners":[{"name":"a","port":80,"protocol":"HTTP"},
                     {"name":"b","port":8000,"protocol":"HTTP"}]}})");
    put("httproutes", kGroup, "shop", R"({"metadata":{"name":"r","generation":1},"spec":{
        "parentRefs":[{"name":"g"}],"rules":[{"backendRefs":[{"name":"web","port":80}]}]}})");
  }
  // The object as text.
  std::string read(const char* resource, const std::string& ns, const std::string& name) {
    Object o = c.store.find({&kit::testing::kind(resource, kGroup), ns, name});
    return o ? boost::json::serialize(codec::to_value(o.kind(), o.bytes())) : "";
  }
  static constexpr const char* kGroup = "gateway.networking.k8s.io";
};

TEST_F(GatewayTest, GatewaysAreServedWithoutIngresses) {
  start();
  c.world.run_for(seconds(1));
  EXPECT_EQ(servers()[0], (Endpoint{"10.1.0.1", 8080}));
  EXPECT_NE(read("gatewayclasses", "", "kubus").find(R"("reason":"Accepted")"), std::string::npos);
  EXPECT_NE(read("gateways", "shop", "g").find(R"("value":"192.0.2.1")"), std::string::npos);
  EXPECT_NE(read("httproutes", "shop", "r").find(R"("reason":"ResolvedRefs")"), std::string::npos);
  size_t writes = c.store.writes().size(), plans = haproxy.plans.size();
  endpoints({"10.1.0.2"});
  c.world.run_for(seconds(1));
  EXPECT_EQ(haproxy.plans.size(), plans + 1);
  EXPECT_EQ(c.store.writes().size(), writes) << "the status is the same";
  c.store.erase({&kit::testing::kind("gateways", kGroup), "shop", "g"});
  c.world.run_for(seconds(1));
  EXPECT_EQ(haproxy.running, Running());
  EXPECT_EQ(read("httproutes", "shop", "r").find("kubus.io/ingress"), std::string::npos);
}

TEST_F(GatewayTest, RoutesReportThatHaproxyStartsNowhere) {
  auto routes_without_proxy = [&] {
    Object mine =
        c.store.find({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", "mine"});
    std::string text = boost::json::serialize(codec::to_value(mine.kind(), mine.bytes()));
    return (text.find("kubus.io/NoProxy") != text.npos ? 1 : 0) +
           (read("httproutes", "shop", "r").find("NoProxy") != text.npos ? 1 : 0);
  };
  ingress("mine", "");
  start();
  c.world.run_for(seconds(1));
  haproxy.status = Error(Code::kInternal, "the port is in use");
  haproxy.running = {};
  start();
  c.world.run_for(seconds(20));
  EXPECT_EQ(routes_without_proxy(), 2);
  EXPECT_EQ(address_of("mine"), "192.0.2.1");
  size_t writes = c.store.writes().size();
  c.world.run_for(seconds(300));
  EXPECT_EQ(c.store.writes().size(), writes);
  haproxy.status = {};
  c.world.run_for(seconds(60));
  EXPECT_EQ(routes_without_proxy(), 0);
  EXPECT_EQ(address_of("mine"), "192.0.2.1");
}

TEST_F(GatewayTest, PortsOfOtherProgramsAreLeftOut) {
  haproxy.busy = {8000};
  start();
  c.world.run_for(seconds(1));
  EXPECT_NE(read("gateways", "shop", "g").find("another program uses port 8000"),
            std::string::npos);
  ASSERT_FALSE(haproxy.plans.empty());
  auto binds = [&] {
    return haproxy.plans.back().files.texts.at(kMainFile).find(":8000") != std::string::npos;
  };
  EXPECT_FALSE(binds());
  haproxy.busy.clear();
  c.world.run_for(seconds(60));
  EXPECT_TRUE(binds());
}

// haproxy refuses each configuration in which one of the `poisons` is complete.
struct QuarantineTest : GatewayTest {
  QuarantineTest() {
    haproxy.refuses = [this](const Files& files) {
      return std::ranges::any_of(poisons, [&](const std::vector<std::string>& words) {
        return std::ranges::all_of(words, [&](auto& word) { return has(files, word); });
      });
    };
    site("healthy");
  }
  static bool has(const Files& files, const std::string& word) {
    return std::ranges::any_of(files.texts,
                               [&](auto& file) { return file.second.find(word) != word.npos; });
  }
  // An Ingress for NAME.example.
  void site(const std::string& name, const std::string& annotation = "",
            const std::string& path = "/") {
    put("ingresses", "networking.k8s.io", "shop",
        R"({"metadata":{"name":")" + name + R"(","annotations":{)" + annotation +
            R"(}},"spec":{"ingressClassName":"kubus","rules":[)" +
            testing::rule(name + ".example", testing::path(path, "web")) + "]}}");
  }
  static std::string nginx(const std::string& name, const std::string& value) {
    return R"("nginx.ingress.kubernetes.io/)" + name + R"(":")" + value + "\"";
  }
  bool runs(const std::string& word) { return has(haproxy.plans.back().files, word); }
  // The Ingresses whose status has the refusal.
  std::string refused() {
    c.world.run_for(seconds(5));
    std::string out;
    for (const char* name : {"healthy", "bad", "worse", "late"}) {
      Object o =
          c.store.find({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", name});
      if (o && boost::json::serialize(codec::to_value(o.kind(), o.bytes()))
                       .find("kubus.io/RefusedByProxy") != std::string::npos)
        out += std::string(name) + " ";
    }
    return out;
  }

  std::vector<std::vector<std::string>> poisons{{"poison"}};
};

TEST_F(QuarantineTest, BadObjectsAreClosedUntilTheyAreRepaired) {
  start();
  site("bad", nginx("upstream-vhost", "poison"));
  site("worse", nginx("app-root", "/poison"));
  site("late");
  EXPECT_EQ(refused(), "bad worse ");
  EXPECT_TRUE(runs("bad.example/ closed") && runs("late.example shop:web:80"));
  haproxy.running = {};
  start();
  endpoints({"10.1.0.2"});
  EXPECT_EQ(refused(), "bad worse ");
  EXPECT_EQ(servers()[0], (Endpoint{"10.1.0.2", 8080}));
  int trials = haproxy.trials;
  endpoints({"10.1.0.3"});
  c.world.run_for(seconds(60));
  EXPECT_EQ(haproxy.trials, trials) << "endpoints cause no search";
  site("bad");
  EXPECT_EQ(refused(), "worse ");
  EXPECT_TRUE(runs("bad.example shop:web:80"));
  poisons.clear();
  c.world.run_for(seconds(600));
  EXPECT_EQ(refused(), "");
}

TEST_F(QuarantineTest, TheNewerOfAPairLoses) {
  poisons = {{"left-half", "right-half"}};
  site("worse");
  c.world.run_for(seconds(2));
  site("bad", nginx("upstream-vhost", "left-half"));
  start();
  site("worse", nginx("upstream-vhost", "right-half"));
  EXPECT_EQ(refused(), "bad ");
  c.store.erase({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", "worse"});
  EXPECT_EQ(refused(), "");
}

TEST_F(QuarantineTest, AProtectedPathThatHaproxyRefusesStaysClosed) {
  site("bad", nginx("whitelist-source-range", "10.0.0.0/8"), "/admin/.poison");
  site("worse", "", "/open/.poison");
  start();
  EXPECT_EQ(refused(), "bad worse ");
  EXPECT_TRUE(runs(word("/admin(?:/.*)?")));
  EXPECT_FALSE(runs("worse.example"));
}

TEST_F(QuarantineTest, EndpointsChangeDuringASearch) {
  start();
  haproxy.trial_time = seconds(10);
  site("bad", nginx("upstream-vhost", "poison"));
  c.world.run_for(seconds(1));
  endpoints({"10.1.0.2"});
  c.world.run_for(seconds(1));
  EXPECT_EQ(servers()[1], (Endpoint{"10.1.0.2", 8080}));
  EXPECT_EQ(address_of("bad"), "");
}

TEST_F(QuarantineTest, ANewAgentChangesEndpointsBeforeItsFirstSearchEnds) {
  site("bad", nginx("upstream-vhost", "poison"));
  start();
  ASSERT_EQ(refused(), "bad ");
  haproxy.trial_time = seconds(10);
  start(haproxy.plans.back().files.texts.at(kExclusionsFile) + "9 Ingress shop/healthy\n1 x");
  endpoints({"10.1.0.2"});
  c.world.run_for(seconds(1));
  EXPECT_EQ(servers()[1], (Endpoint{"10.1.0.2", 8080}));
}

TEST_F(QuarantineTest, AStreamOfBadObjectsDelaysOthersForOneSearch) {
  start();
  haproxy.trial_time = std::chrono::milliseconds(200);
  site("late");
  for (int i = 0; i < 20; ++i) {
    site("bad" + std::to_string(i), nginx("upstream-vhost", "poison"));
    c.world.run_for(std::chrono::milliseconds(300));
  }
  EXPECT_TRUE(runs("late.example shop:web:80"));
}

TEST_F(QuarantineTest, FindsObjectsOfAllKinds) {
  auto pair = pki::make_authority("test", 0);
  ASSERT_TRUE(pair);
  put("secrets", "", "shop",
      R"({"metadata":{"name":"cert"},"data":{"tls.crt":")" +
          codec::base64(as_bytes(pair->certificate_pem)) + R"(","tls.key":")" +
          codec::base64(as_bytes(pair->key_pem)) + "\"}}");
  ingress("bad", R"(,"tls":[{"hosts":["a.b"],"secretName":"cert"}])");
  put("httproutes", kGroup, "shop", R"({"metadata":{"name":"odd"},"spec":{
      "parentRefs":[{"name":"g"}],"rules":[{"matches":[{"path":{"value":"/poison"}}]}]}})");
  put("gateways", kGroup, "shop", R"({"metadata":{"name":"odd"},"spec":{
      "gatewayClassName":"kubus","listeners":[{"name":"a","port":666,"protocol":"HTTP"}]}})");
  poisons = {{"poison"}, {":666"}, {"BEGIN CERTIFICATE"}};
  start();
  EXPECT_EQ(refused(), "bad ");
  EXPECT_TRUE(runs("a.b https")) << "only its certificate is left out";
  for (const char* resource : {"httproutes", "gateways"}) {
    EXPECT_NE(read(resource, "shop", "odd").find("RefusedByProxy"), std::string::npos);
    EXPECT_EQ(read(resource, "shop", "odd").find("a secret line"), std::string::npos);
  }
  EXPECT_EQ(read("httproutes", "shop", "r").find("RefusedByProxy"), std::string::npos);
  poisons.push_back({"10.1.0.66"});
  endpoints({"10.1.0.66"});
  c.world.run_for(seconds(5));
  EXPECT_NE(read("httproutes", "shop", "r").find("the Service shop/web: haproxy refuses"),
            std::string::npos);
  endpoints({"10.1.0.2"});
  EXPECT_EQ(refused(), "bad ");
  EXPECT_TRUE(is_among(servers(), Endpoint{"10.1.0.2", 8080}));
}

// A second node, and one Ingress and one Gateway for both.
struct TwoNodesTest : GatewayTest {
  TwoNodesTest() { ingress("mine", ""); }
  void start_both() {
    start();
    second =
        std::make_unique<Controller>(c.host("second").ports(), second_haproxy,
                                     ControllerOptions{.client = c.client_options("ingress:n2"),
                                                       .node = "n2",
                                                       .settings = {.address = "192.0.2.2"}});
    c.world.run_for(seconds(10));
  }
  // The last digits of the addresses of the Ingress and of the Gateway: "12/12".
  std::string listed() {
    Object o =
        c.store.find({&kit::testing::kind("ingresses", "networking.k8s.io"), "shop", "mine"});
    std::string out;
    for (const std::string& text : {boost::json::serialize(codec::to_value(o.kind(), o.bytes())),
                                    read("gateways", "shop", "g")}) {
      const std::string_view net = "192.0.2.";
      for (size_t at = text.find("\"status\""); (at = text.find(net, at)) != text.npos; ++at)
        out += text[at + net.size()];
      out += '/';
    }
    out.pop_back();
    return out;
  }
  size_t status_writes() {
    size_t out = 0;
    for (const auto& write : c.store.writes())
      out += write.operations[0]->resource == "leases" ? 0 : 1;
    return out;
  }
  void expect_rest() {
    size_t before = status_writes();
    c.world.run_for(seconds(300));
    EXPECT_EQ(status_writes(), before);
  }

  testing::FakeHaproxy second_haproxy{c.host("second").ports().clock};
  std::unique_ptr<Controller> second;
};

TEST_F(TwoNodesTest, BothAreListedUntilOneIsGone) {
  start_both();
  EXPECT_EQ(listed(), "12/12");
  expect_rest();
  controller.reset();
  c.world.run_for(seconds(90));
  EXPECT_EQ(listed(), "2/2");
  size_t writes = c.store.writes().size();
  c.world.run_for(seconds(300));
  EXPECT_EQ(c.store.writes().size(), writes) << "a node that is alone renews nothing";
  start();
  c.world.run_for(seconds(10));
  EXPECT_EQ(listed(), "12/12");
}

TEST_F(TwoNodesTest, TheVisitorsAddressIsListedWhileAllNodesNameIt) {
  auto set_address = [this](const std::string& address) {
    c.store.put(*settings::key().kind, "",
                kit::testing::parse(R"({"metadata":{"name":"cluster"},"spec":{"ingressAddress":")" +
                                    address + "\"}}"));
    c.world.run_for(seconds(10));
  };
  start_both();
  set_address("192.0.2.9");
  EXPECT_EQ(listed(), "9/12") << "the Gateway has a further port";
  put("gateways", kGroup, "shop",
      R"({"metadata":{"name":"g","generation":2},"spec":{"gatewayClassName":"kubus",
      "listeners":[{"name":"a","port":80,"protocol":"HTTP"}]}})");
  c.world.run_for(seconds(10));
  EXPECT_EQ(listed(), "9/9");
  expect_rest();
  c.store.put(kit::testing::kind("leases", "coordination.k8s.io"), "kube-system",
              kit::testing::parse(R"({"metadata":{"name":"ingress-192.0.2.3"}})"));
  c.world.run_for(seconds(10));
  EXPECT_EQ(listed(), "12/12") << "beside a node of an earlier release";
  c.world.run_for(seconds(90));
  EXPECT_EQ(listed(), "9/9");
  set_address("");
  EXPECT_EQ(listed(), "12/12");
  expect_rest();
}

TEST_F(TwoNodesTest, OneNodeReportsAProblem) {
  ingress("mine", R"(,"tls":[{"hosts":["a.b"],"secretName":"missing"}])");
  start_both();
  EXPECT_EQ(events(), 1u);
  expect_rest();
  controller.reset();
  ingress("mine", R"(,"tls":[{"hosts":["a.b"],"secretName":"other"}])");
  c.world.run_for(seconds(90));
  EXPECT_EQ(events(), 2u) << "the second node takes over";
}

TEST_F(TwoNodesTest, DifferentRefusalsComeToRest) {
  second_haproxy.refuses = [](const Files& files) {
    return files.texts.at(kMainFile).find("10.1.0.1") != std::string::npos;
  };
  start_both();
  EXPECT_EQ(listed(), "12/12");
  expect_rest();
}

TEST_F(GatewayTest, ANodeThatInsistsOnAnotherStatusOfARouteKeepsIt) {
  put("httproutes", kGroup, "shop", R"({"metadata":{"name":"r","generation":2,"annotations":{
      "nginx.ingress.kubernetes.io/whitelist-source-range":"10.0.0.0/8"}},"spec":{
      "parentRefs":[{"name":"g"}],"rules":[{"backendRefs":[{"name":"web","port":80}]}]}})");
  start();
  c.world.run_for(seconds(5));
  auto is_refused = [&] {
    return read("httproutes", "shop", "r").find("UnsupportedProtection") != std::string::npos;
  };
  ASSERT_TRUE(is_refused());
  boost::json::value route = kit::testing::parse(read("httproutes", "shop", "r"));
  auto overwrite = [&](const char* pointer, const boost::json::value& value) {
    route.at_pointer(pointer) = value;
    put("httproutes", kGroup, "shop", boost::json::serialize(route));
    c.world.run_for(seconds(60));
  };
  overwrite("/status/parents/0/conditions/0/reason", "Accepted");  // as a node of 0.3.0 does
  EXPECT_FALSE(is_refused());
  overwrite("/status/parents", boost::json::array());
  EXPECT_TRUE(is_refused()) << "a missing status returns";
}

TEST_F(GatewayTest, ANodeThatInsistsOnOtherFeaturesKeepsThem) {
  start();
  c.world.run_for(seconds(5));
  boost::json::value own = kit::testing::parse(read("gatewayclasses", "", "kubus"));
  own.at_pointer("/status/supportedFeatures").as_array().resize(1);
  put("gatewayclasses", kGroup, "", boost::json::serialize(own));
  c.world.run_for(seconds(60));
  EXPECT_EQ(read("gatewayclasses", "", "kubus").find("HTTPRouteCORS"), std::string::npos);
}

TEST_F(GatewayTest, WithoutItsOwnAddressAGatewayIsServedNowhere) {
  put("gatewayclasses", kGroup, "", R"({"metadata":{"name":"kubus","annotations":{
      "kubus.io/own-addresses":"true"}},"spec":{"controllerName":"kubus.io/ingress"}})");
  start();
  c.world.run_for(seconds(5));
  EXPECT_NE(read("gateways", "shop", "g").find("AddressNotAssigned"), std::string::npos);
  EXPECT_TRUE(controller->served().value().model.routes.empty());
}

TEST_F(ControllerTest, ReportsAMissingDefaultCertificateAndServesItLater) {
  put("clustersettings", "kubus.io", "",
      R"({"metadata":{"name":")" + settings::key().name +
          R"("},"spec":{"ingressDefaultCertificate":"shop/cert"}})");
  ingress("mine", "");
  start();
  c.world.run_for(seconds(10));
  EXPECT_EQ(events(), 1u);
  auto pair = pki::make_authority("test", 0);
  ASSERT_TRUE(pair);
  put("secrets", "", "shop",
      R"({"metadata":{"name":"cert"},"data":{"tls.crt":")" +
          codec::base64(as_bytes(pair->certificate_pem)) + R"(","tls.key":")" +
          codec::base64(as_bytes(pair->key_pem)) + "\"}}");
  c.world.run_for(seconds(1));
  EXPECT_TRUE(controller->served().value().model.default_certificates.contains(443));
}

TEST_F(TwoNodesTest, AnUnavailableStoreRemovesNoAddress) {
  start_both();
  size_t before = status_writes();
  c.store.away(true);
  c.world.run_for(seconds(600));
  c.store.away(false);
  c.world.run_for(seconds(120));
  EXPECT_EQ(status_writes(), before);
}

TEST_F(TwoNodesTest, DifferentFindingsComeToRest) {
  second_haproxy.busy = {8000};
  start_both();
  EXPECT_EQ(listed(), "12/12");
  expect_rest();
  for (auto [requested, addresses] : {std::pair("2", "12/2"), {"9", "12/"}}) {
    put("gateways", kGroup, "shop",
        std::string(R"({"metadata":{"name":"g","generation":2},"spec":{"gatewayClassName":"kubus",
        "listeners":[{"name":"a","port":80,"protocol":"HTTP"}],"addresses":[{"value":"192.0.2.)") +
            requested + "\"}]}}");
    c.world.run_for(seconds(10));
    EXPECT_EQ(listed(), addresses);
    bool refused = read("gateways", "shop", "g").find("PortUnavailable") != std::string::npos;
    EXPECT_EQ(refused, requested[0] == '9');
    expect_rest();
  }
}

}  // namespace
}  // namespace kubus::ingress
