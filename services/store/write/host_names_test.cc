// Tests that a host name stays with the first namespace that serves it.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "services/store/testing/store_fixture.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class HostNames : public ::testing::Test {
 protected:
  HostNames() {
    for (const char* ns : {"shop", "bob", "eve", "infra"})
      w_.create("namespaces", "", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", ns));
    w_.create("ingressclasses", "",
              R"({"metadata":{"name":"kubus"},"spec":{"controller":"kubus.io/ingress"}})");
    w_.create("gatewayclasses", "",
              R"({"metadata":{"name":"kubus"},"spec":{"controllerName":"kubus.io/ingress"}})");
    EXPECT_TRUE(w_.create("clustersettings", "",
                          R"({"metadata":{"name":"cluster"},"spec":{"exclusiveHosts":true}})",
                          "supervisor"));
  }
  static std::string rule(const char* host, const char* path = "/") {
    return fmt::format(R"("rules":[{{"host":"{}","http":{{"paths":[{{"path":"{}",
        "pathType":"Prefix","backend":{}}}]}}}}])",
                       host, path, kBackend);
  }
  // These return the refusal, or "".
  std::string put(const char* resource, const char* ns, const std::string& spec,
                  const std::string& annotations = "") {
    w_.world.run_for(std::chrono::seconds(2));
    const std::string rest =
        fmt::format(R"("annotations":{{{}}}}},"spec":{{{}}}}})", annotations, spec);
    if (w_.get(resource, ns, "web"))
      return w_.patch(resource, ns, "web", R"({"metadata":{)" + rest).message();
    return w_.create(resource, ns, R"({"metadata":{"name":"web",)" + rest).message();
  }
  std::string ingress(const char* ns, const std::string& spec, const std::string& notes = "") {
    return put("ingresses", ns, R"("ingressClassName":"kubus",)" + spec, notes);
  }
  std::string gateway(const char* ns, const char* host, const char* from) {
    return put("gateways", ns,
               fmt::format(R"("gatewayClassName":"kubus","listeners":[{{"name":"http","port":80,
        "protocol":"HTTP","hostname":"{}","allowedRoutes":{{"namespaces":{{"from":"{}"}}}}}}])",
                           host, from));
  }
  std::string route(const char* ns, const char* host, const char* resource = "httproutes") {
    return put(resource, ns,
               fmt::format(R"("parentRefs":[{{"name":"web","namespace":"infra"}}],
                              "hostnames":["{}"])",
                           host));
  }
  static auto belongs_to(const std::string& ns) { return HasSubstr(" to the namespace " + ns); }

  static constexpr const char* kBackend = R"({"service":{"name":"web","port":{"number":80}}})";
  static constexpr const char* kShared = R"("kubus.io/share-hosts-with":"ann, bob")";
  StoreWorld w_;
};

TEST_F(HostNames, EveryWayToNameAHostOfAnotherNamespaceIsRefused) {
  ASSERT_EQ(ingress("bob", rule("bob.test")), "");
  ASSERT_EQ(ingress("shop", rule("shop.test")), "");
  ASSERT_EQ(ingress("shop", rule("shop.test", "/new")), "");
  w_.restart();
  EXPECT_THAT(ingress("bob", rule("shop.test", "/api")),
              AllOf(belongs_to("shop"), HasSubstr("kubus.io/share-hosts-with=bob"),
                    HasSubstr("hosts.kubus.io/bob=shop.test")));
  EXPECT_THAT(ingress("bob", R"("tls":[{"hosts":["shop.test"]}])"), belongs_to("shop"));
  EXPECT_THAT(ingress("bob", rule("www.shop.test"),
                      R"("nginx.ingress.kubernetes.io/from-to-www-redirect":"true")"),
              belongs_to("shop"));
  EXPECT_THAT(gateway("bob", "shop.test", "Same"), belongs_to("shop"));
  EXPECT_THAT(route("bob", "shop.test"), belongs_to("shop"));
  EXPECT_THAT(route("bob", "shop.test", "grpcroutes"), belongs_to("shop"));
  EXPECT_EQ(put("ingresses", "eve", R"("ingressClassName":"other",)" + rule("shop.test")), "");
  EXPECT_THAT(ingress("eve", rule("shop.test")), belongs_to("shop"));
  w_.remove("ingresses", "shop", "web");
  EXPECT_EQ(ingress("bob", rule("shop.test")), "");
}

TEST_F(HostNames, WildcardsAndRulesWithoutAHostHaveAnOwner) {
  ASSERT_EQ(ingress("eve", rule("eve.shop.test")), "");
  ASSERT_EQ(ingress("shop", rule("*.shop.test")), "");
  EXPECT_EQ(ingress("eve", rule("eve.shop.test", "/new")), "");
  EXPECT_THAT(ingress("bob", rule("a.shop.test")), belongs_to("shop, by *.shop.test"));
  EXPECT_THAT(ingress("bob", rule("*.shop.test")), belongs_to("shop"));
  EXPECT_EQ(ingress("bob", rule("a.b.shop.test") + R"(,"tls":[{"hosts":["*.shop.test"]}])"), "");
  const std::string fallback = fmt::format(R"("defaultBackend":{})", kBackend);
  ASSERT_EQ(ingress("shop", rule("")), "");
  EXPECT_THAT(ingress("bob", rule("", "/api")), belongs_to("shop"));
  EXPECT_THAT(ingress("infra", fallback), belongs_to("shop"));
  EXPECT_EQ(ingress("eve", fallback), "") << "it serves the host of its rule";
}

TEST_F(HostNames, AConfinedNamespaceGetsNoWildcardAboveAnotherOnesSite) {
  ASSERT_TRUE(
      w_.patch("namespaces", "", "bob", R"({"metadata":{"labels":{"kubus.io/confined":"true"}}})"));
  ASSERT_EQ(ingress("shop", rule("shop.test")), "");
  EXPECT_THAT(ingress("bob", rule("*.test")), HasSubstr("--except addresses"));
  EXPECT_EQ(ingress("bob", rule("*.bob.test")), "");
}

TEST_F(HostNames, AnOlderObjectDoesNotBecomeTheOwnerOfASharedHost) {
  ASSERT_EQ(ingress("bob", rule("bob.test")), "");
  ASSERT_EQ(ingress("shop", rule("shop.test"), kShared), "");
  EXPECT_EQ(ingress("bob", rule("shop.test", "/api")), "");
  EXPECT_EQ(ingress("bob", rule("shop.test", "/api"),
                    R"("kubus.io/borrowed-hosts":null,"kubus.io/share-hosts-with":"*")"),
            "");
  EXPECT_THAT(ingress("eve", rule("shop.test")), belongs_to("shop"));
  w_.remove("ingresses", "shop", "web");
  EXPECT_EQ(ingress("shop", rule("shop.test")), "") << "the owner can return";
  EXPECT_THAT(ingress("eve", rule("shop.test")), belongs_to("shop"));
}

TEST_F(HostNames, ACertificateGivesAGuestNoHost) {
  ASSERT_EQ(ingress("shop", rule("shop.test"), kShared), "");
  ASSERT_EQ(
      ingress("bob", rule("shop.test") + R"(,"tls":[{"hosts":["shop.test"],"secretName":"s"}])",
              R"("kubus.io/acme":"true")"),
      "");
  w_.create("namespaces", "", R"({"metadata":{"name":"kube-system"}})");
  ASSERT_TRUE(w_.create("leases", "kube-system", R"({"metadata":{"name":"acme-hosts-bob",
      "annotations":{"kubus.io/acme-hosts":"shop.test"}}})"));
  w_.remove("ingresses", "shop", "web");
  EXPECT_EQ(ingress("shop", rule("shop.test")), "");
  EXPECT_THAT(ingress("eve", rule("shop.test")), belongs_to("shop"));
}

TEST_F(HostNames, AnAdministratorReassignsAHost) {
  ASSERT_EQ(ingress("shop", rule("shop.test")), "");
  ASSERT_TRUE(
      w_.patch("clustersettings", "", "cluster",
               R"({"metadata":{"annotations":{"hosts.kubus.io/bob":"a.test,shop.test"}}})"));
  EXPECT_EQ(ingress("bob", rule("shop.test")), "");
  EXPECT_THAT(ingress("eve", rule("a.test")), belongs_to("bob"));
  EXPECT_THAT(route("shop", "shop.test"), belongs_to("bob"));
  ASSERT_EQ(ingress("eve", rule("eve.test")), "");
  EXPECT_THAT(route("bob", "eve.test"), HasSubstr("/bob=a.test,shop.test,eve.test'"));
  EXPECT_EQ(ingress("shop", rule("shop.test", "/new")), "") << "a stored object can change";
}

TEST_F(HostNames, AGatewayAdmitsTheRoutesOfOtherNamespaces) {
  ASSERT_EQ(gateway("infra", "*.test", "All"), "");
  EXPECT_EQ(route("shop", "shop.test"), "");
  EXPECT_EQ(route("eve", "*.test"), "");
  EXPECT_THAT(route("bob", "shop.test"), belongs_to("shop"));
  EXPECT_EQ(gateway("infra", "shop.test", "All"), "");
  EXPECT_EQ(route("bob", "shop.test"), "");
  EXPECT_THAT(ingress("bob", rule("shop.test")), belongs_to("infra"));
}

TEST_F(HostNames, OnlyAWriterWithRightsInTheOwnersNamespaceAnswersItsChallenges) {
  const std::string solver = rule("shop.test", "/.well-known/acme-challenge/a-b_C");
  ASSERT_EQ(ingress("eve", solver), "");
  ASSERT_EQ(ingress("shop", rule("shop.test")), "");
  EXPECT_EQ(ingress("infra", solver), "");
  EXPECT_THAT(ingress("infra", rule("shop.test", "/api")), belongs_to("shop"));
  w_.create("roles", "bob", R"({"metadata":{"name":"all"},
      "rules":[{"apiGroups":["*"],"resources":["*"],"verbs":["*"]}]})");
  w_.create("rolebindings", "bob", R"({"metadata":{"name":"all"},"roleRef":{"kind":"Role",
      "name":"all"},"subjects":[{"kind":"User","name":"bob"}]})");
  wire::RequestT request = StoreWorld::request(wire::Verb::Create, "ingresses", "bob", "");
  request.operations[0]->object = StoreWorld::encode(
      "ingresses",
      parse(R"({"metadata":{"name":"web"},"spec":{"ingressClassName":"kubus",)" + solver + "}}"));
  request.on_behalf_of = identity("bob");
  EXPECT_THAT(w_.call(std::move(request), "gateway").message(), belongs_to("shop"));
}

TEST_F(HostNames, WithoutTheSettingAConflictIsOnlyAWarning) {
  ASSERT_TRUE(w_.patch("clustersettings", "", "cluster", R"({"spec":{"exclusiveHosts":false}})"));
  ASSERT_EQ(ingress("shop", rule("shop.test")), "");
  const Got later = w_.create("ingresses", "bob",
                              R"({"metadata":{"name":"web"},"spec":{"ingressClassName":"kubus",)" +
                                  rule("shop.test") + "}}");
  EXPECT_THAT(later.outcome.warnings, ::testing::Contains(belongs_to("shop")));
  EXPECT_TRUE(later && later.at("metadata.annotations").is_null());
}

}  // namespace
}  // namespace kubus::store::testing
