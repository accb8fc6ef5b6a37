// Custom kinds over HTTPS: discovery, documents, tables, versions and conversion webhooks.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <sstream>

#include "schemas/lib/base/json_fields.h"
#include "services/gateway/testing/exchange.h"
#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

constexpr const char* kDefinitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
constexpr const char* kDefinition =
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/lamps.acme.test";
constexpr const char* kMergePatch = "application/merge-patch+json";
constexpr const char* kJsonPatch = "application/json-patch+json";

// The versions differ in the name of one field.
std::string lamp_version(std::string_view name, std::string_view color, std::string_view flags) {
  return fmt::format(
      R"({{"name":"{0}","served":true,{2},"selectableFields":[{{"jsonPath":".spec.{1}"}}],
      "additionalPrinterColumns":[{{"name":"Color","type":"string","jsonPath":".spec.{1}"}},
        {{"name":"Count","type":"integer","jsonPath":".spec.count"}},
        {{"name":"Ready","type":"string","jsonPath":".status.conditions[?(@.type=='Ready')].status"}}],
      "subresources":{{"status":{{}},"scale":{{"specReplicasPath":".spec.count",
        "statusReplicasPath":".status.count"}}}},
      "schema":{{"openAPIV3Schema":{{"type":"object","properties":{{
        "spec":{{"type":"object","required":["note"],"properties":{{"{1}":{{"type":"string"}},
          "count":{{"type":"integer","minimum":0}},"note":{{"type":"string","nullable":true}}}}}},
        "status":{{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}}}}}}}})",
      name, color, flags);
}

// Renames spec.colour of v1beta1 to spec.color of v1, and back.
class LampWebhook : public reach::Https {
 public:
  explicit LampWebhook(bus::Clock& clock) : clock_(clock) {}

  std::unique_ptr<reach::Call> send(const reach::Server&, reach::Request request,
                                    Done done) override {
    ++calls;
    json::value review = json::parse(request.message.body, {}, {.max_depth = 100});
    json::object asked = object_in(review, "request");
    bool to_v1 = asked["desiredAPIVersion"] == "acme.test/v1";
    for (json::value& object : asked["objects"].as_array()) {
      object.as_object()["apiVersion"] = asked["desiredAPIVersion"];
      json::object& spec = make_object(object.as_object(), "spec");
      json::value color = value_in(spec, to_v1 ? "colour" : "color");
      spec[to_v1 ? "color" : "colour"] = color;  // the old field is left to pruning
      if (tamper) tamper(object.as_object());
    }
    review.as_object()["response"] = {{"uid", asked["uid"]},
                                      {"convertedObjects", asked["objects"]},
                                      {"result", {{"status", "Success"}}}};
    auto call = std::make_unique<Pending>();
    call->timer = clock_.after(std::chrono::milliseconds(20), [done, review] {
      done(reach::Answer{200, {}, json::serialize(review)});
    });
    return call;
  }

  int calls = 0;
  std::function<void(json::object&)> tamper;

 private:
  struct Pending : reach::Call {
    std::unique_ptr<bus::Timer> timer;
  };
  bus::Clock& clock_;
};

struct CustomKinds : ::testing::Test {
  CustomKinds() { w.program->gateway().conversions().use(webhook); }

  static std::string lamps(std::string_view version, std::string_view rest = "") {
    return fmt::format("/apis/acme.test/{}/namespaces/default/lamps{}", version, rest);
  }
  void define(bool with_webhook) {
    std::string text = fmt::format(
        R"({{"metadata":{{"name":"lamps.acme.test"}},"spec":{{"group":"acme.test","scope":"Namespaced",
        "names":{{"plural":"lamps","kind":"Lamp","listKind":"Lamps"}},"conversion":{},"versions":[{},{}]}}}})",
        with_webhook ? R"({"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],
                          "clientConfig":{"url":"https://127.0.0.1/convert"}}})"
                     : R"({"strategy":"None"})",
        lamp_version("v1beta1", with_webhook ? "colour" : "color",
                     R"("storage":true,"deprecated":true)"),
        lamp_version("v1", "color", R"("storage":false)"));
    ok("POST", kDefinitions, text);
  }
  json::value ok(const std::string& method, const std::string& target, const std::string& body = "",
                 const std::string& type = "application/json") {
    World::Answer answer = w.call(method, target, body, type);
    EXPECT_LT(answer.status, 300) << method << " " << target << ": " << answer.body;
    return answer.body;
  }
  json::value create(const std::string& name, const std::string& color) {
    return ok("POST", lamps("v1"),
              fmt::format(R"({{"apiVersion":"acme.test/v1","kind":"Lamp","metadata":{{"name":"{}"}},
                          "spec":{{"color":"{}","count":1,"note":null}}}})",
                          name, color));
  }
  void store_in_v1() {
    ok("PATCH", kDefinition,
       R"([{"op":"replace","path":"/spec/versions/0/storage","value":false},
           {"op":"replace","path":"/spec/versions/1/storage","value":true}])",
       kJsonPatch);
  }
  std::shared_ptr<FakeExchange> get(const std::string& target, const std::string& accept = "") {
    auto exchange = std::make_shared<FakeExchange>("GET", target);
    exchange->r.headers.emplace("accept", accept);
    w.program->gateway().handle(exchange);
    EXPECT_TRUE(w.api.world.run_until([&] { return exchange->finished; })) << target;
    return exchange;
  }
  static std::string spec_text(const json::value& object, std::string_view field) {
    return string_in(value_in(object, "spec"), field);
  }
  // "a:red b:blue"
  std::string listed(const std::string& target, std::string_view field = "color") {
    std::string out;
    json::value list = ok("GET", target);
    for (const json::value& item : array_in(list, "items")) {
      out += fmt::format("{}{}:{}", out.empty() ? "" : " ", text_in(item.at("metadata"), "name"),
                         spec_text(item, field));
    }
    return out;
  }
  // "ADDED a:red, BOOKMARK :"
  std::string seen(const sim::Call& watch) {
    w.api.world.run_for(std::chrono::seconds(2));
    std::string out;
    std::istringstream lines(watch.body);
    for (std::string line; std::getline(lines, line);) {
      json::value event = json::parse(line);
      const json::value& object = event.at("object");
      out += fmt::format("{}{} {}:{}", out.empty() ? "" : ", ", text_in(event, "type"),
                         text_in(object.at("metadata"), "name"), spec_text(object, "color"));
    }
    return out;
  }

  World w;
  LampWebhook webhook{w.api.host("gateway").ports().clock};
};

TEST_F(CustomKinds, AnotherGatewayServesAKindAtOnce) {
  define(false);
  sim::GatewayProgram late(w.api.host("gateway2").ports(), w.api.client_options("gateway"));
  auto call = sim::send([&](auto e) { late.gateway().handle(e); }, "GET", lamps("v1"));
  ASSERT_TRUE(w.api.world.run_until([&] { return call->over; }));
  EXPECT_EQ(json::parse(call->body).at("kind"), "Lamps");
}

TEST_F(CustomKinds, DiscoveryPrefersBuiltInGroupsAndStableVersions) {
  define(false);
  json::value last = ok("GET", "/apis").at("groups").as_array().back();
  EXPECT_EQ(last.at("name"), "acme.test");
  EXPECT_EQ(last.at("preferredVersion").at("version"), "v1");
  EXPECT_EQ(ok("GET", "/apis/acme.test/v1").at("resources").as_array().size(), 3U);
  EXPECT_TRUE(is_preferred_version("v10", "v2"));
  EXPECT_TRUE(is_preferred_version("v1beta1", "v2alpha1"));
  EXPECT_TRUE(is_preferred_version("v1alpha1", "v9x"));
  EXPECT_TRUE(is_preferred_version("bar", "foo"));
}

TEST_F(CustomKinds, OpenApiFollowsTheDefinition) {
  define(false);
  auto spec_in = [](const json::value& schemas) {
    return schemas.at("test.acme.v1.Lamp").at("properties").at("spec").as_object();
  };
  json::value index = ok("GET", "/openapi/v3").at("paths").at("apis/acme.test/v1");
  json::object v3 =
      spec_in(ok("GET", string_in(index, "serverRelativeURL")).at("components").at("schemas"));
  EXPECT_EQ(v3.at("properties").at("note").at("nullable"), true);
  json::value v2 = ok("GET", "/openapi/v2").at("definitions");
  EXPECT_EQ(spec_in(v2).at("properties").at("note"), json::object());
  EXPECT_FALSE(spec_in(v2).contains("required"));
  EXPECT_TRUE(v2.as_object().contains("io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"));
  EXPECT_TRUE(v2.as_object().contains("apps.v1.Deployment"));
  ok("PATCH", kDefinition, R"([{"op":"replace","path":"/spec/versions/1/served","value":false}])",
     kJsonPatch);
  EXPECT_FALSE(
      ok("GET", "/openapi/v2").at("definitions").as_object().contains("test.acme.v1.Lamp"));
  EXPECT_EQ(get(lamps("v1"))->status, 404);
}

TEST_F(CustomKinds, TablesHaveTheColumnsOfTheirVersion) {
  define(true);
  create("a", "red");
  ok("PATCH", lamps("v1", "/a/status"),
     R"({"status":{"conditions":[{"type":"Old","status":"False"},{"type":"Ready","status":"True"}]}})",
     kMergePatch);
  for (const char* version : {"v1", "v1beta1"}) {
    auto table = get(lamps(version), "application/json;as=Table;v=v1;g=meta.k8s.io");
    EXPECT_EQ(json::serialize(json::parse(table->body).at("rows").at(0).at("cells")),
              R"(["a","red",1,"True"])");
  }
}

TEST_F(CustomKinds, ADeprecatedVersionNamesItsSuccessor) {
  define(false);
  EXPECT_EQ(get(lamps("v1beta1"))->headers,
            (Headers{{"Warning",
                      R"(299 - "acme.test/v1beta1 Lamp is deprecated; use acme.test/v1 Lamp")"}}));
  EXPECT_TRUE(get(lamps("v1"))->headers.empty());
}

TEST_F(CustomKinds, AStrictApplyIsRefusedInTheWordsOfKubernetes) {
  define(false);
  auto refusal = [&](std::string_view rest) {
    std::string body = fmt::format("apiVersion: acme.test/v1\nkind: Lamp\n{}", rest);
    return string_in(w.call("PATCH", lamps("v1", "/a?fieldManager=m&fieldValidation=Strict"), body,
                            "application/apply-patch+yaml")
                         .body,
                     "message");
  };
  EXPECT_EQ(refusal("spec: {note: a, note: b}"),
            R"(strict decoding error: line 3: key "note" already set in map: )"
            R"(duplicate field "spec.note")");
  EXPECT_EQ(refusal("metadata: {nam: a}"),
            "failed to create typed patch object: .metadata.nam: field not declared in schema");
}

TEST_F(CustomKinds, ReadsShowDefaultsThatWereAddedLater) {
  define(false);
  create("a", "red");
  ok("PATCH", kDefinition,
     R"([{"op":"add","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/size",
          "value":{"type":"string","default":"small"}}])",
     kJsonPatch);
  w.api.world.run_for(std::chrono::milliseconds(100));
  EXPECT_EQ(spec_text(ok("GET", lamps("v1beta1", "/a")), "size"), "small");
  EXPECT_EQ(listed(lamps("v1beta1"), "size"), "a:small");
  EXPECT_EQ(listed(lamps("v1"), "size"), "a:");
  EXPECT_EQ(ok("GET", lamps("v1", "/a")).at("apiVersion"), "acme.test/v1");
}

TEST_F(CustomKinds, AWatchGetsTheLastDeletionsAndEndsWithItsDefinition) {
  define(false);
  create("a", "red");
  auto watch = w.begin("GET", lamps("v1", "?watch=1"));
  EXPECT_EQ(seen(*watch), "ADDED a:red");
  ok("DELETE", lamps("v1", "/a"));
  ok("DELETE", kDefinition);
  EXPECT_EQ(seen(*watch), "ADDED a:red, DELETED a:red");
  EXPECT_TRUE(watch->over);
}

TEST_F(CustomKinds, EveryWriteIsConvertedToTheStorageVersion) {
  define(true);
  auto stored = [&] {
    int before = webhook.calls;
    json::value object = ok("GET", lamps("v1beta1", "/a"));
    EXPECT_EQ(webhook.calls, before);
    EXPECT_EQ(spec_text(object, "color"), "");
    return spec_text(object, "colour");
  };
  json::value lamp = create("a", "red");
  EXPECT_EQ(stored(), "red");
  lamp.at("spec").at("color") = "blue";
  EXPECT_EQ(spec_text(ok("PUT", lamps("v1", "/a"), json::serialize(lamp)), "color"), "blue");
  EXPECT_EQ(stored(), "blue");
  EXPECT_EQ(w.call("PUT", lamps("v1", "/a"), json::serialize(lamp)).status, 409);
  ok("PATCH", lamps("v1", "/a"), R"([{"op":"replace","path":"/spec/color","value":"pink"}])",
     kJsonPatch);
  EXPECT_EQ(stored(), "pink");
  ok("PATCH", lamps("v1", "/a?fieldManager=m&force=true"),
     "{apiVersion: acme.test/v1, kind: Lamp, spec: {color: gray}}", "application/apply-patch+yaml");
  ok("PATCH", lamps("v1", "/a/scale"), R"({"spec":{"replicas":3}})", kMergePatch);
  json::value last =
      ok("PATCH", lamps("v1", "/a/status"), R"({"status":{"count":2}})", kMergePatch);
  EXPECT_EQ(stored(), "gray");
  EXPECT_EQ(last.at("metadata").at("generation"), 5);
  json::value scale = ok("GET", lamps("v1", "/a/scale"));
  EXPECT_EQ(scale.at("spec").at("replicas"), 3);
  EXPECT_EQ(scale.at("status").at("replicas"), 2);
  EXPECT_EQ(ok("PUT", lamps("v1", "/a"), json::serialize(last)), last);
}

TEST_F(CustomKinds, ConcurrentPatchesInAnotherVersionAllSucceed) {
  define(true);
  create("a", "red");
  auto first = w.begin("PATCH", lamps("v1", "/a"), R"({"spec":{"color":"blue"}})", kMergePatch);
  auto second = w.begin("PATCH", lamps("v1", "/a"), R"({"spec":{"count":7}})", kMergePatch);
  ASSERT_TRUE(w.api.world.run_until([&] { return first->over && second->over; }));
  EXPECT_EQ(json::serialize(ok("GET", lamps("v1", "/a")).at("spec")),
            R"({"color":"blue","count":7,"note":null})");
}

TEST_F(CustomKinds, SelectorsSeeMixedStoredVersionsAfterConversion) {
  define(true);
  create("a", "red");
  create("b", "blue");
  store_in_v1();
  create("c", "red");
  EXPECT_EQ(listed(lamps("v1beta1"), "colour"), "a:red b:blue c:red");
  EXPECT_EQ(listed(lamps("v1", "?fieldSelector=spec.color=red")), "a:red c:red");
  auto watch =
      w.begin("GET", lamps("v1", "?watch=1&sendInitialEvents=true&fieldSelector=spec.color=red"));
  EXPECT_EQ(seen(*watch), "ADDED a:red, ADDED c:red, BOOKMARK :");
  watch->body.clear();
  ok("PATCH", lamps("v1", "/a"), R"({"spec":{"color":"gray"}})", kMergePatch);
  ok("PATCH", lamps("v1", "/a"), R"({"spec":{"count":2}})", kMergePatch);
  ok("PATCH", lamps("v1beta1", "/b"), R"({"spec":{"colour":"red"}})", kMergePatch);
  ok("PATCH", lamps("v1", "/b"), R"({"spec":{"count":2}})", kMergePatch);
  ok("DELETE", lamps("v1beta1", "?fieldSelector=spec.colour=red"));
  EXPECT_EQ(seen(*watch),
            "DELETED a:gray, ADDED b:red, MODIFIED b:red, DELETED b:red, DELETED c:red");
  EXPECT_EQ(listed(lamps("v1")), "a:gray");
}

TEST_F(CustomKinds, AnUnchangedUpdateMovesAnObjectToTheStorageVersion) {
  define(true);
  json::value lamp = create("a", "red");
  store_in_v1();
  EXPECT_EQ(ok("PUT", lamps("v1", "/a"), json::serialize(lamp)).at("metadata").at("generation"), 1);
  int before = webhook.calls;
  EXPECT_EQ(listed(lamps("v1")), "a:red");
  EXPECT_EQ(webhook.calls, before);
}

TEST_F(CustomKinds, AWebhookChangesOnlyLabelsAndAnnotationsOfTheMetadata) {
  define(true);
  webhook.tamper = [](json::object& object) {
    object["metadata"].as_object()["finalizers"] = json::array{"a.b/c"};
    object["metadata"].as_object()["annotations"] = {{"converted", "yes"}};
  };
  create("a", "red");
  json::object metadata = ok("GET", lamps("v1beta1", "/a")).at("metadata").as_object();
  EXPECT_EQ(metadata["annotations"].at("converted"), "yes");
  EXPECT_FALSE(metadata.contains("finalizers"));
  webhook.tamper = [](json::object& object) { object["metadata"].at("name") = "b"; };
  EXPECT_EQ(w.call("GET", lamps("v1")).body.at("message"),
            "conversion webhook for acme.test/v1beta1, Kind=Lamp failed: convertedObjects[0]: "
            R"(name is "b" instead of "a")");
  EXPECT_EQ(
      get(lamps("v1"), "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io")->status,
      200);
}

TEST_F(CustomKinds, OnlyTheGatewayMaySendConvertedObjects) {
  define(true);
  create("a", "red");
  auto request =
      store::testing::StoreWorld::request(wire::Verb::Patch, "configmaps", "default", "a");
  wire::OperationT& op = *request.operations[0];
  op.group = "acme.test";
  op.resource = "lamps";
  op.api_version = "acme.test/v1";
  op.patch_type = wire::PatchType::Merge;
  op.patch = {'{', '}'};
  op.converted_old = {1, 2, 3};
  EXPECT_FALSE(w.api.call(std::move(request)));
}

}  // namespace
}  // namespace kubus::gateway::testing
