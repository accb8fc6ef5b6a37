// Tests sequences of applied manifests, as users do it.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;

json::object deployment(json::object container, json::object strategy = {}) {
  json::object spec{{"selector", {{"matchLabels", {{"app", "a"}}}}},
                    {"template",
                     {{"metadata", {{"labels", {{"app", "a"}}}}},
                      {"spec", {{"containers", json::array{std::move(container)}}}}}}};
  if (!strategy.empty()) spec["strategy"] = std::move(strategy);
  return {{"apiVersion", "apps/v1"},
          {"kind", "Deployment"},
          {"metadata", {{"name", "a"}}},
          {"spec", std::move(spec)}};
}

Got send(StoreWorld& w, wire::Verb verb, std::string_view resource, const json::value& patch) {
  wire::RequestT r = StoreWorld::request(verb, resource, "default", "a");
  std::string text = json::serialize(patch);
  r.operations[0]->patch.assign(text.begin(), text.end());
  r.operations[0]->patch_type = wire::PatchType::Json;
  if (verb == wire::Verb::Apply) r.operations[0]->field_manager = "kubus";
  return w.call(std::move(r));
}

Got apply(StoreWorld& w, std::string_view resource, const json::value& manifest) {
  return send(w, wire::Verb::Apply, resource, manifest);
}

TEST(Manifests, TheStrategyOfADeploymentChanges) {
  StoreWorld w;
  json::object container{{"name", "app"}, {"image", "x"}};
  Got rolling = apply(w, "deployments", deployment(container));
  ASSERT_TRUE(rolling) << rolling.message();
  EXPECT_EQ(rolling.text("spec.strategy.rollingUpdate.maxSurge"), "25%");
  Got recreate = apply(w, "deployments", deployment(container, {{"type", "Recreate"}}));
  ASSERT_TRUE(recreate) << recreate.message();
  EXPECT_EQ(json::serialize(recreate.at("spec.strategy")), R"({"type":"Recreate"})");
  Got back = apply(w, "deployments", deployment(container));
  ASSERT_TRUE(back) << back.message();
  EXPECT_EQ(back.text("spec.strategy.rollingUpdate.maxSurge"), "25%");
}

TEST(Manifests, NullMeansAbsent) {
  StoreWorld w;
  json::object resources{{"requests", {{"cpu", "10m"}}}, {"limits", {{"cpu", nullptr}}}};
  json::object pod{
      {"apiVersion", "v1"},
      {"kind", "Pod"},
      {"metadata", {{"name", "a"}, {"labels", nullptr}}},
      {"spec",
       {{"containers",
         json::array{json::object{{"name", "c"}, {"image", "x"}, {"resources", resources}}}}}}};
  Got got = apply(w, "pods", pod);
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(json::serialize(got.at("spec.containers").at(0).at("resources")),
            R"({"requests":{"cpu":"10m"}})");
}

// A rollback restores what an apply removed. The next apply removes it again.
TEST(Manifests, TheSameTextOfASecretIsNoChange) {
  StoreWorld w;
  json::object secret{{"apiVersion", "v1"}, {"kind", "Secret"}};
  secret["stringData"] = json::object{{"k", "1"}};
  Got created = send(w, wire::Verb::Apply, "secrets", secret);
  ASSERT_TRUE(created) << created.message();
  w.world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(send(w, wire::Verb::Apply, "secrets", secret).revision(), created.revision());
  secret["stringData"] = json::object{{"k", "2"}};
  EXPECT_GT(send(w, wire::Verb::Apply, "secrets", secret).revision(), created.revision());
}

TEST(Manifests, AppliesAfterARollback) {
  StoreWorld w;
  auto with = [](std::string_view image, json::array env) {
    return deployment({{"name", "app"}, {"image", image}, {"env", std::move(env)}});
  };
  json::object keep{{"name", "KEEP"}, {"value", "1"}}, old{{"name", "OLD"}, {"value", "on"}};
  Got first = apply(w, "deployments", with("x:1", {old, keep}));
  ASSERT_TRUE(first) << first.message();
  json::object second = with("x:2", {keep});
  ASSERT_TRUE(apply(w, "deployments", second));
  json::object step{
      {"op", "replace"}, {"path", "/spec/template"}, {"value", first.at("spec.template")}};
  Got undone = send(w, wire::Verb::Patch, "deployments", json::array{step});
  ASSERT_TRUE(undone) << undone.message();
  EXPECT_EQ(undone.at("spec.template.spec.containers").at(0).at("env").as_array().size(), 2u);
  Got again = apply(w, "deployments", second);
  ASSERT_TRUE(again) << again.message();
  const json::value container = again.at("spec.template.spec.containers").at(0);
  EXPECT_EQ(container.at("image"), "x:2");
  EXPECT_EQ(container.at("env"), json::value(json::array{keep}));
}

// `kubectl apply` computes what to remove from the last manifest, which it keeps in an annotation.
TEST(Manifests, KubectlRollbacksKeepTheLastManifest) {
  constexpr const char* kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";
  StoreWorld w;
  json::object keep{{"name", "KEEP"}, {"value", "1"}}, old{{"name", "OLD"}, {"value", "on"}};
  auto with = [&](json::array env) {
    json::object d = deployment({{"name", "app"}, {"image", "x"}, {"env", std::move(env)}});
    std::string manifest = json::serialize(d) + "\n";
    d["metadata"].as_object()["annotations"] = {{kLastApplied, manifest}};
    return d;
  };
  Got first = w.create("deployments", "default", json::serialize(with({old, keep})));
  ASSERT_TRUE(first) << first.message();
  json::value next = first.object;
  next.at("metadata").as_object()["annotations"] = with({keep}).at("metadata").at("annotations");
  next.as_object()["spec"] = with({keep}).at("spec");
  Got second = w.update("deployments", next);
  ASSERT_TRUE(second) << second.message();
  json::array steps{
      json::object{
          {"op", "replace"}, {"path", "/spec/template"}, {"value", first.at("spec.template")}},
      json::object{{"op", "replace"},
                   {"path", "/metadata/annotations"},
                   {"value", second.at("metadata.annotations")}}};
  Got undone = send(w, wire::Verb::Patch, "deployments", steps);
  ASSERT_TRUE(undone) << undone.message();
  json::value manifest =
      json::parse(undone.at("metadata.annotations").at(kLastApplied).as_string());
  const json::value& container =
      manifest.at("spec").at("template").at("spec").at("containers").at(0);
  EXPECT_EQ(container.at("env").as_array().size(), 2u);
  EXPECT_TRUE(w.get("deployments", "default", "a"));
}

json::object config_with(json::object data) {
  return {{"apiVersion", "v1"},
          {"kind", "ConfigMap"},
          {"metadata", {{"name", "a"}}},
          {"data", std::move(data)}};
}

// Creates the object as `kubectl apply` does.
Got create_client_side(StoreWorld& w, std::string_view resource, json::object manifest) {
  json::value& annotations = manifest["metadata"].as_object()["annotations"] = json::object();
  std::string last = json::serialize(manifest);
  annotations.as_object()["kubectl.kubernetes.io/last-applied-configuration"] = last;
  wire::RequestT r = StoreWorld::request(wire::Verb::Create, resource, "default", "");
  r.operations[0]->object = w.encode(resource, manifest);
  r.operations[0]->field_manager = "kubectl-client-side-apply";
  return w.call(std::move(r));
}

wire::RequestT config_write(wire::Verb verb, const char* manager, json::object data) {
  wire::RequestT r = StoreWorld::request(verb, "configmaps", "default", "a");
  std::string text = json::serialize(config_with(std::move(data)));
  r.operations[0]->patch.assign(text.begin(), text.end());
  r.operations[0]->patch_type = wire::PatchType::Merge;
  r.operations[0]->field_manager = manager;
  return r;
}

TEST(Manifests, KubusTakesOverFromClientSideApply) {
  StoreWorld w;
  ASSERT_TRUE(
      create_client_side(w, "configmaps", config_with({{"a", "1"}, {"b", "1"}, {"c", "1"}})));
  ASSERT_TRUE(w.call(config_write(wire::Verb::Patch, "operator", {{"c", "2"}})));
  EXPECT_EQ(w.call(config_write(wire::Verb::Apply, "other", {{"a", "3"}})).code(), Code::kConflict);
  EXPECT_EQ(apply(w, "configmaps", config_with({{"a", "3"}, {"c", "3"}})).message(),
            R"(Apply failed with 1 conflict: conflict with "operator" using v1: .data.c)");
  Got got = apply(w, "configmaps", config_with({{"a", "3"}}));
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(got.at("data"), json::parse(R"({"a":"3","c":"2"})"));
  EXPECT_EQ(json::serialize(got.object).find("kubectl"), std::string::npos);
  EXPECT_EQ(apply(w, "configmaps", config_with({{"a", "3"}})).revision(), got.revision());
}

TEST(Manifests, APartialManifestThatWasAppliedBeforeRemovesNothingOfKubectl) {
  StoreWorld w;
  ASSERT_TRUE(apply(w, "configmaps", config_with({{"a", "1"}})));
  json::object whole = config_with({{"a", "1"}, {"b", "1"}});
  std::string last = json::serialize(whole);
  whole["metadata"]
      .as_object()["annotations"]
      .emplace_object()["kubectl.kubernetes.io/last-applied-configuration"] = last;
  wire::RequestT r = config_write(wire::Verb::Patch, "kubectl-client-side-apply", {});
  std::string text = json::serialize(whole);
  r.operations[0]->patch.assign(text.begin(), text.end());
  ASSERT_TRUE(w.call(std::move(r)));
  EXPECT_EQ(apply(w, "configmaps", config_with({{"a", "2"}})).at("data"),
            json::parse(R"({"a":"2","b":"1"})"));
  Got all = apply(w, "configmaps", config_with({{"b", "2"}}));
  ASSERT_TRUE(all) << all.message();
  EXPECT_EQ(all.at("data"), json::parse(R"({"b":"2"})"));
  EXPECT_EQ(json::serialize(all.object).find("kubectl"), std::string::npos);
}

TEST(Manifests, ATakeoverKeepsThePodTemplate) {
  StoreWorld w;
  json::object container{{"name", "app"}, {"image", "x"}};
  Got before = create_client_side(w, "deployments", deployment(container));
  Got after = apply(w, "deployments", deployment(container));
  ASSERT_TRUE(after) << after.message();
  EXPECT_EQ(after.at("spec"), before.at("spec"));
  container["imagePullPolicy"] = "Never";
  EXPECT_EQ(apply(w, "deployments", deployment(container)).message(), "");
}

TEST(Manifests, OnlyTheCallersOwnEditsAreNoConflict) {
  ApiWorld w;
  for (const char* user : {"ann", "bob"})
    w.grant(user, "default", user,
            R"({"apiGroups":[""],"resources":["configmaps"],"verbs":["*"]})");
  ASSERT_TRUE(apply(w, "configmaps", config_with({{"a", "1"}})));
  ASSERT_TRUE(
      w.as("ann", config_write(wire::Verb::Patch, "kubus-remote", {{"a", "2"}, {"b", "2"}})));
  auto applied = [] { return config_write(wire::Verb::Apply, "kubus", {{"a", "3"}}); };
  EXPECT_EQ(w.as("bob", applied()).code(), Code::kConflict);
  EXPECT_EQ(w.call(applied()).code(), Code::kConflict);
  Got got = w.as("ann", applied());
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(got.at("data"), json::parse(R"({"a":"3","b":"2"})"));
  ASSERT_TRUE(w.call(config_write(wire::Verb::Patch, "", {{"a", "4"}})));
  EXPECT_EQ(w.as("ann", applied()).code(), Code::kConflict);
  EXPECT_EQ(w.call(applied()).message(), "");

  // Two users share the one manager.
  ASSERT_TRUE(w.as("bob", config_write(wire::Verb::Patch, "kubus-remote", {{"c", "bob"}})));
  got = w.as("ann", config_write(wire::Verb::Patch, "kubus-remote", {{"a", "ann"}}));
  EXPECT_NE(json::serialize(got.at("metadata")).find(R"("manager":"kubus-remote")"),
            std::string::npos);
  EXPECT_EQ(w.as("ann", config_write(wire::Verb::Apply, "kubus", {{"c", "3"}})).code(),
            Code::kConflict);
  EXPECT_EQ(w.as("ann", applied()).message(), "");
}

TEST(Manifests, UnknownFieldsComeBeforeDuplicateOnes) {
  StoreWorld w;
  wire::RequestT r = StoreWorld::request(wire::Verb::Apply, "configmaps", "default", "a");
  std::string text =
      R"({"apiVersion":"v1","kind":"ConfigMap","data":{"k":"1","k":"2"},"nope":{"x":1}})";
  r.operations[0]->patch.assign(text.begin(), text.end());
  r.operations[0]->field_manager = "kubus";
  r.operations[0]->field_validation = wire::FieldValidation::Strict;
  EXPECT_EQ(w.call(std::move(r)).message(),
            R"(strict decoding error: unknown field "nope", duplicate field "data.k")");
}

TEST(Manifests, ReplacingALeaseNeedsARevision) {
  StoreWorld w;
  Got lease = w.create("leases", "default", R"({"metadata":{"name":"a"}})");
  ASSERT_TRUE(lease) << lease.message();
  json::value blind = lease.object;
  blind.at("metadata").as_object().erase("resourceVersion");
  EXPECT_EQ(w.update("leases", blind).code(), Code::kInvalid);
  EXPECT_TRUE(w.update("leases", lease.object));
}

}  // namespace
}  // namespace kubus::store::testing
