// From Ingresses to routes: classes, defaults, conflicts and problems.
#include "agents/ingress/routing/ingresses.h"

#include <gtest/gtest.h>

#include "agents/ingress/testing/objects.h"

namespace kubus::ingress {
namespace {

using testing::ingress;
using testing::path;
using testing::rule;

struct IngressesTest : ::testing::Test {
  IngressesTest() {
    world.add("web", {"10.1.0.2", "10.1.0.1"});
    world.add("api", {});
  }
  Routing run(std::vector<Object> ingresses) {
    return route_ingresses(std::move(ingresses), world.sources());
  }
  // "HOST/PATH BACKEND" of each route; '=' marks an exact path, '!' one that needs HTTPS.
  static std::string text_of(const Routing& routing) {
    std::string out;
    for (const Route& r : routing.model.routes) {
      out += (out.empty() ? "" : ", ") + r.host + (r.match == PathMatch::kExact ? "=" : "");
      out += r.path + (r.https_only ? "!" : "") + " " + r.backend;
    }
    return out;
  }
  static std::string problems_of(const Routing& routing) {
    std::string out;
    for (const Problem& p : routing.problems)
      out += p.ingress + " " + p.reason + ": " + p.message + "\n";
    return out;
  }

  testing::World world;
};

TEST_F(IngressesTest, RulesBecomeRoutesToReadyEndpoints) {
  Routing r =
      run({ingress("a", R"("rules":[)" +
                            rule("Shop.example", path("/cart/", "web") + "," + path("/", "api") +
                                                     "," + path("/x/", "web", "Exact", "http")) +
                            "]")});
  EXPECT_EQ(text_of(r),
            "shop.example=/x/ shop/web/http, shop.example/ shop/api/80, shop.example/cart "
            "shop/web/80");
  EXPECT_EQ(r.model.backends.at("shop/web/80"),
            (std::vector<Endpoint>{{"10.1.0.1", 8080}, {"10.1.0.2", 8080}}));
  EXPECT_EQ(r.model.backends.at("shop/web/http"), r.model.backends.at("shop/web/80"));
  EXPECT_TRUE(r.model.backends.at("shop/api/80").empty());
  EXPECT_EQ(problems_of(r), "");
}

TEST_F(IngressesTest, TerminatingEndpointsServeOnlyIfNoneIsReady) {
  std::string ending =
      R"({"addresses":["10.1.0.9"],"conditions":{"ready":false,"serving":true,"terminating":true}})";
  Object in = ingress("a", R"("rules":[)" + rule("", path("/", "web")) + "]");
  world.slices["shop/web"] = {testing::World::slice(ending)};
  EXPECT_EQ(run({in}).model.backends.at("shop/web/80").size(), 1u);
  world.slices["shop/web"] = {testing::World::slice(ending + R"(,{"addresses":["10.1.0.1"]})")};
  EXPECT_EQ(run({in}).model.backends.at("shop/web/80"),
            (std::vector<Endpoint>{{"10.1.0.1", 8080}}));
}

TEST_F(IngressesTest, TheOldestHasAPlaceThatSeveralClaim) {
  auto in = [&](const std::string& name, const std::string& time) {
    return ingress(name, R"("rules":[)" + rule("a.b", path("/", name)) + "]",
                   R"(,"creationTimestamp":"2026-01-01T00:00:)" + time + "Z\"");
  };
  Routing r = run({in("api", "02"), in("web", "01")});
  EXPECT_EQ(text_of(r), "a.b/ shop/web/80");
  EXPECT_EQ(problems_of(r),
            "shop/api Conflict: the Ingress shop/web has the host \"a.b\" with the path \"/\"\n");
}

TEST_F(IngressesTest, NoProtectionIsLostToACanaryOrAnInvalidPath) {
  auto in = [&](const std::string& name, const std::string& at, const std::string& annotation) {
    return ingress(name, R"("rules":[)" + rule("a.b", path(at, name)) + "]",
                   R"(,"annotations":{"nginx.ingress.kubernetes.io/)" + annotation + "}");
  };
  Object open = in("web", "/", R"(use-regex":"true")");
  EXPECT_EQ(text_of(run({in("api", "/", R"(canary":"true")"), open})), "a.b/ shop/web/80");
  for (const std::string& invalid :
       {std::string("/admin/("), "/admin/." + std::string(5000, 'x')}) {
    Routing r = run({in("api", invalid, R"(whitelist-source-range":"10.0.0.0/8")"), open});
    ASSERT_EQ(text_of(r), "a.b/ choice/0");
    const Option& first = r.model.choices.at("choice/0").at(0);
    EXPECT_EQ(first.backend, kClosedBackend);
    EXPECT_EQ(first.conditions.at(0).value, "(?is)/admin(?:/.*)?");
  }
}

TEST_F(IngressesTest, ADefaultBackendAnswersWhatNoRuleMatches) {
  const std::string backend = R"("defaultBackend":{"service":{"name":"api","port":{"number":80}}})";
  Routing r = run({ingress("a", backend + R"(,"rules":[)" + rule("a.b", path("/x", "web")) + "]"),
                   ingress("b", R"("rules":[)" + rule("c.d", path("/", "web")) + "]")});
  EXPECT_EQ(text_of(r), "/ shop/api/80, a.b/ shop/api/80, a.b/x shop/web/80, c.d/ shop/web/80");
}

TEST_F(IngressesTest, HostsWithTlsAreRedirectedUnlessTheAnnotationForbidsIt) {
  const std::string spec = R"("tls":[{"hosts":["*.b"],"secretName":"t"}],"rules":[)" +
                           rule("a.b", path("/", "web")) + "," + rule("b", path("/", "web")) + "]";
  world.secrets["shop/t"].pem = "PEM";
  Routing r = run({ingress("a", spec)});
  EXPECT_EQ(text_of(r), "a.b/! shop/web/80, b/ shop/web/80");
  ASSERT_EQ(r.certificates.choose(0, {}).size(), 1u);
  EXPECT_EQ(r.certificates.choose(0, {})[0].hosts, std::vector<std::string>{"*.b"});
  r = run({ingress("a", spec,
                   R"(,"annotations":{"nginx.ingress.kubernetes.io/ssl-redirect":"false"})")});
  EXPECT_EQ(text_of(r), "a.b/ shop/web/80, b/ shop/web/80");
  EXPECT_EQ(problems_of(r), "");
}

TEST_F(IngressesTest, ProblemsNameTheirCause) {
  world.services["shop/out"] =
      testing::object_of(schema::builtin_kind("", "services"),
                         testing::meta("out") + R"("spec":{"type":"ExternalName"}})");
  Routing r = run({ingress(
      "a",
      R"("tls":[{"secretName":"none"}],"rules":[)" +
          rule("a.b", path("/1", "none") + "," + path("/2", "web", "Exact", "81") + "," +
                          path("/3", "out") + R"(,{"path":"/4","pathType":"Exact","backend":{}})") +
          "]",
      R"(,"annotations":{"nginx.ingress.kubernetes.io/enable-cors":"true"})")});
  EXPECT_EQ(problems_of(r),
            "shop/a PortNotFound: the Service shop/web has no port 81\n"
            "shop/a SecretNotFound: shop/none\n"
            "shop/a ServiceNotFound: there is no Service shop/none\n"
            "shop/a Unsupported: backends must be Services\n"
            "shop/a Unsupported: the Service shop/out has the type ExternalName\n"
            "shop/a Unsupported: the annotation nginx.ingress.kubernetes.io/enable-cors has no "
            "effect until an administrator runs `kubus up --restart --ingress-extended-annotations "
            "on`\n");
  EXPECT_EQ(r.model.routes.size(), 3u) << "their requests get 503, not another Ingress";
  EXPECT_TRUE(r.services.contains("shop/none")) << "it may come";
}

TEST(IngressClasses, OnlyOwnOnesAreServed) {
  auto made = [](const std::string& name, const std::string& controller, const char* is_default) {
    return testing::object_of(
        schema::builtin_kind("networking.k8s.io", "ingressclasses"),
        R"({"metadata":{"name":")" + name +
            R"(","annotations":{"ingressclass.kubernetes.io/is-default-class":")" + is_default +
            R"("}},"spec":{"controller":")" + controller + R"("}})");
  };
  std::vector<Object> classes{made("kubus", "kubus.io/ingress", "false"),
                              made("nginx", "k8s.io/ingress-nginx", "true")};
  auto served = [&](const std::string& spec, const std::string& metadata = "") {
    const std::string rules = R"("rules":[{"host":"a.b"}])";
    return hosts::is_own_ingress(ingress("a", rules + spec, metadata), classes);
  };
  EXPECT_TRUE(served(R"(,"ingressClassName":"kubus")"));
  EXPECT_FALSE(served(R"(,"ingressClassName":"nginx")"));
  EXPECT_FALSE(served(R"(,"ingressClassName":"other")"));
  EXPECT_TRUE(served("", R"(,"annotations":{"kubernetes.io/ingress.class":"kubus"})"));
  EXPECT_FALSE(served(""));
  classes[0] = made("kubus", "kubus.io/ingress", "true");
  EXPECT_TRUE(served(""));
}

}  // namespace
}  // namespace kubus::ingress
