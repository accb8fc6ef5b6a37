// Tests GRPCRoutes and BackendTLSPolicies under definitions, and what nodes may read for Gateways.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "bus/kit/informer.h"
#include "bus/kit/requests.h"
#include "bus/selections.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/store/state/formats.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

class GatewayKinds : public ::testing::Test {
 protected:
  static constexpr const char *kAgent = "ingress:n1", *kGroup = "gateway.networking.k8s.io";

  // Call it before the first write.
  void add_older_member() {
    w.store().executor().set_members_outdated([](uint32_t format) {
      return std::vector<std::string>(format == kSnapshotsFormat ? 1 : 0, "b");
    });
  }
  Got define(const char* resource, const char* version, const char* group = kGroup) {
    return w.create("customresourcedefinitions", "",
                    fmt::format(R"({{"metadata":{{"name":"{0}.{3}",
        "annotations":{{"api-approved.kubernetes.io":"unapproved"}}}},"spec":{{"group":"{3}",
        "scope":"Namespaced","names":{{"plural":"{0}","kind":"{1}"}},"versions":[{{"name":"{2}",
        "served":true,"storage":true,"subresources":{{"status":{{}}}},"schema":{{"openAPIV3Schema":
        {{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}}}}]}}}})",
                                resource, kind(resource).kind, version, group));
  }
  Got put(const char* resource, const char* name, const std::string& spec,
          const char* ns = "default") {
    return w.create(resource, ns,
                    fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{}}})", name, spec));
  }
  const schema::Registry& registry() { return w.host("store").ports().kinds; }
  void follow(const char* resource, const char* lane = "") {
    cache.emplace(w.host(fmt::format("client of {}", kAgent)).ports(), w.client(kAgent),
                  kit::InformerOptions{.kind = &kind(resource), .node = lane});
    cache->start();
    ASSERT_TRUE(w.world.run_until([&] { return cache->synced(); }));
  }
  Object cached(const char* name) {
    w.world.run_for(std::chrono::seconds(2));
    return cache->find("default", name);
  }
  std::string host_of(const char* name) {
    Object route = cached(name);
    return route ? route.as<gateway::v1::GRPCRoute>()->spec()->hostnames()->Get(0)->str() : "";
  }
  // None of these Secrets exists.
  bool may_read(const char* ns, const char* name) {
    return w.get("secrets", ns, name, kAgent).code() == Code::kNotFound;
  }

  StoreWorld w;
  std::optional<kit::Informer> cache;
};

TEST_F(GatewayKinds, AreTakenOverAndGivenBack) {
  ASSERT_TRUE(put("grpcroutes", "a", R"({"hostnames":["a.test"]})"));
  ASSERT_TRUE(define("grpcroutes", "v1"));
  EXPECT_EQ(registry().by_user_word("grpcroute")->number, kind("grpcroutes").number);
  ASSERT_TRUE(w.remove("customresourcedefinitions", "", kind("grpcroutes").qualified_resource()));
  follow("grpcroutes");
  EXPECT_EQ(host_of("a"), "a.test");
  ASSERT_TRUE(define("grpcroutes", "v1", "example.com"));
  EXPECT_EQ(registry().by_user_word("grpcroute")->group, "example.com");
}

TEST_F(GatewayKinds, KeepAnOlderDefinitionAndAreReadAsBuiltIn) {
  add_older_member();
  EXPECT_EQ(put("grpcroutes", "a", "{}").code(), Code::kUnavailable);
  ASSERT_TRUE(define("grpcroutes", "v1alpha2"));
  ASSERT_TRUE(put("grpcroutes", "a", R"({"hostnames":["a.test"]})"));
  w.restart();
  ASSERT_GE(registry().by_user_word("grpcroute")->number, schema::kFirstCustomNumber);
  follow("grpcroutes");
  EXPECT_EQ(host_of("a"), "a.test");
  Got changed = w.patch("grpcroutes", "default", "a", R"({"spec":{"hostnames":["b.test"]}})");
  EXPECT_EQ(host_of("a"), "b.test");
  EXPECT_EQ(cached("a").revision().value(), changed.revision());
  EXPECT_TRUE(
      w.patch("grpcroutes", "default", "a", R"({"status":{"parents":[]}})", "status", kAgent));

  ASSERT_TRUE(w.remove("customresourcedefinitions", "", kind("grpcroutes").qualified_resource()));
  EXPECT_EQ(host_of("a"), "");
  w.restart();
  EXPECT_TRUE(w.list("grpcroutes", ""));
  ASSERT_TRUE(define("grpcroutes", "v1"));
  ASSERT_TRUE(put("grpcroutes", "c", R"({"hostnames":["c.test"]})"));
  EXPECT_EQ(host_of("c"), "c.test");
}

TEST_F(GatewayKinds, GetTypedFieldsThatAnEarlierReleaseLacked) {
  const schema::KindInfo& builtin = kind("gateways");
  schema::TypeInfo table = *builtin.type;
  table.fields.at(1).name = "unknown";  // so only the body gets the spec
  auto earlier = schema::custom_kind(builtin.number, kGroup, "v1", "gateways", "Gateway", true);
  earlier.table = &table;
  auto bytes = codec::from_value(
      earlier, parse(R"({"metadata":{"name":"g"},"spec":{"tls":{"frontend":{}}}})"), nullptr);
  Object stored = Object::from(builtin, Payload(*std::move(bytes))).value();
  ASSERT_FALSE(stored.as<gateway::v1::Gateway>()->spec());
  EXPECT_TRUE(builtin_view(stored).as<gateway::v1::Gateway>()->spec()->tls());
}

TEST_F(GatewayKinds, AreValidated) {
  auto cors = [](const char* fields) {
    return fmt::format(R"({{"rules":[{{"filters":[{{"type":"CORS","cors":{{{}}}}}]}}]}})", fields);
  };
  EXPECT_TRUE(put("httproutes", "a", cors(R"("allowOrigins":["https://*.a.test:8443"])")));
  const std::pair<const char*, std::string> wrong[] = {
      {"httproutes", cors(R"("allowOrigins":["https://a.test/"])")},
      {"httproutes", cors(R"("allowHeaders":["a, b"])")},
      {"httproutes", R"({"rules":[{"filters":[{"type":"CORS"}]}]})"},
      {"grpcroutes", cors("")},
      {"grpcroutes", R"({"rules":[{"matches":[{"method":{"service":"a/b"}}]}]})"},
      {"backendtlspolicies", R"({"targetRefs":[{"group":"","kind":"Service","name":"a"}],
                                 "validation":{"hostname":"a.test"}})"}};
  for (const auto& [resource, spec] : wrong)
    EXPECT_EQ(put(resource, "b", spec).code(), Code::kInvalid) << spec;
}

TEST_F(GatewayKinds, NodesSeeOnlyTheAuthoritiesOfConfigMaps) {
  add_older_member();
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"ca",
      "annotations":{"a":"private"}},"data":{"ca.crt":"first","b":"private"}})"));
  ASSERT_TRUE(w.create("configmaps", "default", R"({"metadata":{"name":"other"}})"));
  EXPECT_EQ(w.list("configmaps", "", "", "", kAgent).code(), Code::kNotFound);
  w.restart();
  follow("configmaps", bus::kAuthoritiesSelection);
  auto has = [&](const char* text) {
    return as_text(cached("ca").bytes()).find(text) != std::string::npos;
  };
  EXPECT_TRUE(has("first") && !has("private"));
  ASSERT_TRUE(
      w.patch("configmaps", "default", "ca", R"({"data":{"ca.crt":"second","ca.crl":"revoked"}})"));
  EXPECT_TRUE(has("second") && has("revoked") && !has("private"));
  ASSERT_TRUE(w.patch("configmaps", "default", "ca", R"({"data":{"ca.crt":null}})"));
  EXPECT_FALSE(has("second") || has("private"));
  EXPECT_FALSE(cached("other"));
  wire::RequestT as_json = w.request(wire::Verb::List, "configmaps", "", "");
  as_json.operations[0]->form = wire::ListForm::Json;
  EXPECT_EQ(w.call(as_json, kAgent).code(), Code::kForbidden);
  EXPECT_EQ(w.get("configmaps", "default", "ca", kAgent).code(), Code::kForbidden);
  EXPECT_EQ(w.call(kit::events_after_request({"", "configmaps"}, {}), kAgent).code(),
            Code::kForbidden);
}

TEST_F(GatewayKinds, NodesReadTheSecretsOfPoliciesAndSettings) {
  add_older_member();
  ASSERT_TRUE(define("backendtlspolicies", "v1alpha3"));
  ASSERT_TRUE(put("backendtlspolicies", "a", R"({"validation":{"caCertificateRefs":[
      {"kind":"Secret","name":"ca"},{"kind":"ConfigMap","name":"map"}]}})"));
  ASSERT_TRUE(w.create("clustersettings", "", R"({"metadata":{"name":"cluster"},
      "spec":{"ingressDefaultCertificate":"default/all"}})",
                       "supervisor"));
  EXPECT_TRUE(may_read("default", "ca") && may_read("default", "all"));
  EXPECT_FALSE(may_read("default", "map") || may_read("kube-system", "ca"));
}

TEST_F(GatewayKinds, SecretsOfOtherNamespacesNeedAGrant) {
  ASSERT_TRUE(put("gateways", "g", R"({"gatewayClassName":"kubus",
      "listeners":[{"name":"l","port":80,"protocol":"HTTP"}],"tls":{
      "backend":{"clientCertificateRef":{"name":"own"}},"frontend":{"default":{"validation":{
      "caCertificateRefs":[{"group":"","kind":"Secret","name":"a","namespace":"kube-system"}]}}}}})"));
  ASSERT_TRUE(w.create("ingresses", "default", R"({"metadata":{"name":"i","annotations":{
      "nginx.ingress.kubernetes.io/auth-tls-secret":"kube-system/b"}},
      "spec":{"defaultBackend":{"service":{"name":"a","port":{"number":80}}}}})"));
  auto grant = [&](const char* resource) {
    const char* spec = R"({{"from":[{{"group":"{}","kind":"{}","namespace":"default"}}],
                            "to":[{{"group":"","kind":"Secret"}}]}})";
    const schema::KindInfo& from = kind(resource);
    return put("referencegrants", resource, fmt::format(fmt::runtime(spec), from.group, from.kind),
               "kube-system");
  };
  EXPECT_TRUE(may_read("default", "own"));
  EXPECT_FALSE(may_read("kube-system", "a"));
  ASSERT_TRUE(grant("gateways"));
  EXPECT_TRUE(may_read("kube-system", "a"));
  EXPECT_FALSE(may_read("kube-system", "b"));
  ASSERT_TRUE(grant("ingresses"));
  EXPECT_TRUE(may_read("kube-system", "b"));
  EXPECT_FALSE(may_read("kube-system", "c"));
}

}  // namespace
}  // namespace kubus::store::testing
