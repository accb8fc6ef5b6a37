#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/codec/codec.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/body.h"
#include "services/gateway/api/discovery.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/openapi.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/auth/issuer.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

ResourcePath path_of(const std::string& target) {
  HttpRequest r;
  EXPECT_TRUE(parse_target(target, &r));
  return parse_resource_path(r.segments, schema::builtin_registry()).value_or(ResourcePath());
}

TEST(Path, NamespacedAndClusterScopedResources) {
  ResourcePath p = path_of("/api/v1/namespaces/default/pods/web/status");
  ASSERT_NE(p.kind, nullptr);
  EXPECT_EQ(p.kind->kind, "Pod");
  EXPECT_EQ(p.ns, "default");
  EXPECT_EQ(p.name, "web");
  EXPECT_EQ(p.subresource, "status");
  EXPECT_EQ(path_of("/api/v1/pods").ns, "");
  EXPECT_EQ(path_of("/apis/apps/v1/namespaces/d/deployments").kind->kind, "Deployment");
  EXPECT_EQ(path_of("/api/v1/namespaces/default").kind->kind, "Namespace");
  EXPECT_EQ(path_of("/api/v1/namespaces/default/status").subresource, "status");
  EXPECT_EQ(path_of("/api/v1/nodes/n1").name, "n1");
}

TEST(Path, WhatIsNotServedIsNoPath) {
  for (const char* t :
       {"/api/v2/pods", "/api/v1/nothing", "/api/v1/pods/web", "/api/v1/namespaces/d/nodes/n",
        "/apis/apps/v1", "/api/v1/namespaces/d/pods/web/nothing",
        "/api/v1/namespaces/d/pods/web/status/more", "/api/v1/watch", "/api/v1/watch/watch/pods",
        "/api/v1/watch/namespaces/d/pods/web/exec"}) {
    EXPECT_EQ(path_of(t).kind, nullptr) << t;
  }
}

TEST(Requests, VerbsFollowMethodAndName) {
  auto verb = [](const char* method, const char* target) {
    FakeExchange e(method, target);
    return verb_of(e.r, path_of(target));
  };
  EXPECT_EQ(verb("GET", "/api/v1/pods"), "list");
  EXPECT_EQ(verb("GET", "/api/v1/pods?watch=1"), "watch");
  EXPECT_EQ(verb("GET", "/api/v1/namespaces/d/pods/web"), "get");
  EXPECT_EQ(verb("POST", "/api/v1/namespaces/d/pods"), "create");
  EXPECT_EQ(verb("POST", "/api/v1/namespaces/d/pods/web/binding"), "create");
  EXPECT_EQ(verb("POST", "/api/v1/namespaces/d/pods/web"), "");
  EXPECT_EQ(verb("DELETE", "/api/v1/namespaces/d/pods"), "deletecollection");
}

TEST(Requests, ACreateCarriesTheObjectAndWhoAsks) {
  FakeExchange e(
      "POST", "/api/v1/namespaces/d/configmaps?fieldManager=me&fieldValidation=Strict&dryRun=All");
  e.r.body = R"({"metadata":{"name":"a"},"data":{"k":"v"},"nope":1})";
  auto r = translate(e.r, path_of("/api/v1/namespaces/d/configmaps"), "create",
                     schema::builtin_registry());
  ASSERT_TRUE(r.ok()) << r.error().message;
  EXPECT_EQ(r->on_behalf_of->user, "ann");
  EXPECT_TRUE(r->dry_run);
  const wire::OperationT& op = *r->operations[0];
  EXPECT_EQ(op.name, "a");
  EXPECT_EQ(op.field_manager, "me");
  EXPECT_EQ(op.field_validation, wire::FieldValidation::Strict);
  ASSERT_EQ(op.problems.size(), 1u);
  EXPECT_EQ(op.problems[0], "unknown field \"nope\"");
}

TEST(Requests, BadQueriesAreNamed) {
  auto error = [](const char* method, const char* target, const char* body, const char* type = "") {
    FakeExchange e(method, target);
    e.r.body = body;
    if (*type) e.r.headers.emplace("content-type", type);
    auto path = path_of(target);
    auto r = translate(e.r, path, verb_of(e.r, path), schema::builtin_registry());
    return r.ok() ? std::string() : r.error().message;
  };
  EXPECT_NE(error("GET", "/api/v1/pods?limit=x", "").find("limit"), std::string::npos);
  EXPECT_NE(error("GET", "/api/v1/pods?resourceVersion=x", "").find("resourceVersion"),
            std::string::npos);
  EXPECT_NE(error("POST", "/api/v1/namespaces/d/pods", "{").find("malformed JSON"),
            std::string::npos);
  EXPECT_NE(error("POST", "/api/v1/namespaces/d/pods", "{}", "text/html").find("text/html"),
            std::string::npos);
  EXPECT_NE(error("POST", "/api/v1/namespaces/d/pods", R"({"kind":"Secret"})").find("Secret"),
            std::string::npos);
  EXPECT_NE(error("PUT", "/api/v1/namespaces/d/pods/web", R"({"metadata":{"name":"other"}})")
                .find("other"),
            std::string::npos);
  EXPECT_NE(error("PATCH", "/api/v1/namespaces/d/pods/web", "{}", "application/apply-patch+yaml")
                .find("fieldManager"),
            std::string::npos);
  EXPECT_NE(error("DELETE", "/api/v1/namespaces/d/pods/web", R"({"propagationPolicy":"Maybe"})")
                .find("Maybe"),
            std::string::npos);
}

TEST(Format, TheFirstRangeThatCanBeWrittenWins) {
  auto shape = [](const char* accept) {
    FakeExchange e("GET", "/api/v1/pods");
    e.r.headers.emplace("accept", accept);
    auto f = negotiate(e.r, &schema::builtin_kind("", "pods"));
    return f.ok() ? static_cast<int>(f->shape) : -1;
  };
  EXPECT_EQ(shape("application/json;as=Table;v=v1;g=meta.k8s.io,application/json"),
            static_cast<int>(Shape::kTable));
  EXPECT_EQ(shape("application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"),
            static_cast<int>(Shape::kPartial));
  EXPECT_EQ(shape("application/vnd.kubernetes.protobuf,application/json"),
            static_cast<int>(Shape::kObject));
  EXPECT_EQ(shape("*/*"), static_cast<int>(Shape::kObject));
  EXPECT_EQ(shape("text/html"), -1);
  EXPECT_EQ(shape("application/vnd.kubernetes.protobuf"), static_cast<int>(Shape::kObject));
  EXPECT_EQ(
      shape("application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;v=v1;g=meta.k8s.io"),
      static_cast<int>(Shape::kPartial));
  EXPECT_EQ(shape("application/json;as=Table;v=v2;g=meta.k8s.io"), -1);
}

TEST(Format, ATableHasTheRequestedVersion) {
  for (std::string version : {"v1", "v1beta1"}) {
    FakeExchange e("GET", "/api/v1/pods");
    e.r.headers.emplace("accept", "application/json;as=Table;g=meta.k8s.io;v=" + version);
    auto format = negotiate(e.r, &schema::builtin_kind("", "pods"));
    ASSERT_TRUE(format);
    for (const std::string& text :
         {write_list({}, {}, *format, 0), write_bookmark(Revision(1), false, *format)})
      EXPECT_EQ(json::parse(text).at("apiVersion").as_string(), "meta.k8s.io/" + version);
  }
}

TEST(Format, ATableNeedsColumns) {
  FakeExchange e("POST", "/api/v1/namespaces/d/pods/web/binding");
  e.r.headers.emplace("accept", "application/json;as=Table;v=v1;g=meta.k8s.io");
  auto refused = negotiate(e.r, &schema::builtin_kind("", "Binding"));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kNotAcceptable);
  e.r.headers.find("accept")->second += ",application/json";
  EXPECT_EQ(negotiate(e.r, &schema::builtin_kind("", "Binding"))->shape, Shape::kObject);
  for (const auto& kind : schema::builtin_registry().kinds())
    EXPECT_TRUE(!kind->stored || !kind->columns.empty()) << kind->kind;
}

TEST(Answers, JsonOrYamlAsTheClientPrefers) {
  auto answered = [](const char* accept) {
    FakeExchange e("GET", "/api/v1/pods");
    e.r.headers.emplace("accept", accept);
    EXPECT_TRUE(negotiate(e.r, &schema::builtin_kind("", "pods")));
    answer_json(e, 200, R"({"a":["b"]})");
    return e.type + " " + e.body;
  };
  EXPECT_EQ(answered("application/yaml"), "application/yaml a:\n- b\n");
  EXPECT_EQ(answered("text/html, application/yaml;q=0.9, */*").substr(0, 16), "application/yaml");
  EXPECT_EQ(answered("application/json, application/yaml"), R"(application/json {"a":["b"]})");
}

TEST(Answers, DeepObjectsCanBeYamlToo) {
  constexpr size_t kDepth = 100;
  FakeExchange e("GET", "/api/v1/pods");
  e.r.headers.emplace("accept", "application/yaml");
  answer_json(e, 200, std::string(kDepth, '[') + std::string(kDepth, ']'));
  EXPECT_EQ(e.type, "application/yaml");
  EXPECT_NE(e.body.find("[]"), std::string::npos) << e.body;
}

TEST(Discovery, AggregatedAndPlainListTheSameResources) {
  FakeExchange aggregated("GET", "/apis");
  aggregated.r.headers.emplace(
      "accept",
      "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json");
  ASSERT_TRUE(answer_discovery(aggregated, schema::builtin_registry()));
  EXPECT_EQ(aggregated.type,
            "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList");
  std::set<std::string> names;
  json::value document = json::parse(aggregated.body);
  for (const auto& group : document.at("items").as_array()) {
    for (const auto& r : group.at("versions").at(0).at("resources").as_array())
      names.emplace(r.at("resource").as_string());
  }
  FakeExchange plain("GET", "/apis/apps/v1");
  ASSERT_TRUE(answer_discovery(plain, schema::builtin_registry()));
  json::value list = json::parse(plain.body);
  for (const auto& r : list.at("resources").as_array()) {
    std::string name(r.at("name").as_string());
    if (name.find('/') == std::string::npos) {
      EXPECT_TRUE(names.count(name)) << name;
    }
  }
}

TEST(Discovery, TheRootListsPaths) {
  FakeExchange e("GET", "/");
  ASSERT_TRUE(answer_discovery(e, schema::builtin_registry()));
  json::value document = json::parse(e.body);
  const json::array& paths = document.at("paths").as_array();
  for (const char* path : {"/api/v1", "/apis/apps/v1", "/openapi/v2"})
    EXPECT_NE(std::find(paths.begin(), paths.end(), json::value(path)), paths.end()) << path;
}

TEST(Discovery, AnUnchangedDocumentIs304WithoutContentType) {
  FakeExchange first("GET", "/api/v1");
  ASSERT_TRUE(answer_discovery(first, schema::builtin_registry()));
  FakeExchange again("GET", "/api/v1");
  again.r.headers.emplace("if-none-match", first.headers[0].second);
  ASSERT_TRUE(answer_discovery(again, schema::builtin_registry()));
  EXPECT_EQ(again.status, 304);
  EXPECT_EQ(again.type, "");
  EXPECT_EQ(again.body, "");
}

TEST(OpenApi, EveryKindCanBePatchedWithFieldValidation) {
  FakeExchange index("GET", "/openapi/v3");
  ASSERT_TRUE(OpenApi(schema::builtin_registry()).answer(index));
  json::value paths = json::parse(index.body).at("paths");
  for (const auto& kind : schema::builtin_registry().kinds()) {
    if (!kind->stored) continue;
    std::string prefix =
        kind->group.empty() ? "api/v1" : "apis/" + kind->group + "/" + kind->version;
    std::string url(paths.at(prefix).at("serverRelativeURL").as_string());
    FakeExchange document("GET", url);
    ASSERT_TRUE(OpenApi(schema::builtin_registry()).answer(document)) << url;
    bool found = false;
    json::value parsed = json::parse(document.body);
    for (const auto& p : parsed.at("paths").as_object()) {
      const auto* patch = p.value().as_object().if_contains("patch");
      if (!patch ||
          patch->at("x-kubernetes-group-version-kind").at("kind").as_string() != kind->kind)
        continue;
      for (const auto& parameter : patch->at("parameters").as_array())
        found = found || parameter.at("name") == "fieldValidation";
    }
    EXPECT_TRUE(found) << kind->kind;
  }
}

TEST(OpenApi, Version2HasWhatVersion3Has) {
  FakeExchange v3("GET", "/openapi/v3/apis/apps/v1"), v2("GET", "/openapi/v2");
  ASSERT_TRUE(OpenApi(schema::builtin_registry()).answer(v3) &&
              OpenApi(schema::builtin_registry()).answer(v2));
  EXPECT_EQ(v2.type, "application/json");
  json::value old = json::parse(v3.body), document = json::parse(v2.body);
  for (const auto& [path, item] : old.at("paths").as_object())
    EXPECT_TRUE(document.at("paths").as_object().contains(path)) << path;
  const json::object& definitions = document.at("definitions").as_object();
  for (const auto& [name, schema] : old.at("components").at("schemas").as_object())
    EXPECT_TRUE(definitions.contains(name)) << name;
  // What v3 alone knows is gone, and every reference leads somewhere.
  for (const char* word : {"oneOf", "allOf", "components", "requestBody"})
    EXPECT_EQ(v2.body.find(std::string("\"") + word), std::string::npos) << word;
  const std::string kReference = "\"#/definitions/";
  for (size_t at = 0; (at = v2.body.find(kReference, at)) != std::string::npos;) {
    at += kReference.size();
    std::string name = v2.body.substr(at, v2.body.find('"', at) - at);
    EXPECT_TRUE(definitions.contains(name)) << name;
  }
  EXPECT_TRUE(definitions.contains("apps.v1.DeploymentList"));
}

TEST(OpenApi, KubectlReadsVersion2AsProtobuf) {
  FakeExchange e("GET", "/openapi/v2");
  e.r.headers.emplace("accept", "application/com.github.proto-openapi.spec.v2@v1.0+protobuf");
  ASSERT_TRUE(OpenApi(schema::builtin_registry()).answer(e));
  EXPECT_EQ(e.type, "application/com.github.proto-openapi.spec.v2.v1.0+protobuf");
  EXPECT_EQ(e.body.substr(0, 5),
            "\x0a\x03"
            "2.0");  // field 1, swagger
}

TEST(Issuer, PublishesTheKeyAndWhereItIs) {
  EVP_PKEY* key = EVP_RSA_gen(2048);
  BIO* bio = BIO_new(BIO_s_mem());
  PEM_write_bio_PUBKEY(bio, key);
  char* pem = nullptr;
  long size = BIO_get_mem_data(bio, &pem);
  auto verifier = token::Verifier::from_pem({pem, static_cast<size_t>(size)});
  BIO_free(bio);
  EVP_PKEY_free(key);
  FakeExchange e("GET", "/.well-known/openid-configuration");
  e.r.headers.emplace("host", "127.0.0.1:6443");
  EXPECT_FALSE(answer_issuer(e, nullptr));
  ASSERT_TRUE(answer_issuer(e, &*verifier));
  json::value document = json::parse(e.body);
  EXPECT_EQ(document.at("issuer"), token::kIssuer);
  EXPECT_EQ(document.at("jwks_uri"), "https://127.0.0.1:6443/openid/v1/jwks");
  FakeExchange keys("GET", "/openid/v1/jwks");
  ASSERT_TRUE(answer_issuer(keys, &*verifier));
  EXPECT_EQ(json::parse(keys.body).at("keys").at(0), verifier->web_keys().at(0));
}

TEST(Answers, AnErrorIsAStatus) {
  FakeExchange e("GET", "/api/v1/namespaces/d/pods/web");
  ResourcePath path = path_of("/api/v1/namespaces/d/pods/web");
  answer_error(
      e,
      Error(Code::kInvalid, "bad", {{"FieldValueRequired", "Required value", "spec.containers"}}),
      path);
  EXPECT_EQ(e.status, 422);
  json::value s = json::parse(e.body);
  EXPECT_EQ(s.at("reason"), "Invalid");
  EXPECT_EQ(s.at("details").at("kind"), "Pod");
  EXPECT_EQ(s.at("details").at("causes").at(0).at("field"), "spec.containers");
}

}  // namespace
}  // namespace kubus::gateway
