// Rules of the API for single objects: strict decoding, keys, immutable data, generations.
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>

#include "tests/components/gateway/world.h"

namespace kubus::gateway::testing {
namespace {

using ::testing::HasSubstr;

constexpr const char* kMergePatch = "application/merge-patch+json";

TEST(FieldValidation, NamesUnknownAndDuplicateFields) {
  World w;
  const std::string deployments = "/apis/apps/v1/namespaces/default/deployments?fieldValidation=";
  const std::string body = R"({"metadata":{"name":"d","unknownMeta":"x"},"spec":{"unknown1":1,
      "replicas":1,"replicas":2,"selector":{"matchLabels":{"a":"b"}},"template":{
      "metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}})";
  auto strict = w.call("POST", deployments + "Strict", body);
  EXPECT_EQ(strict.status, 400);
  for (const char* problem :
       {R"(unknown field "metadata.unknownMeta")", R"(unknown field "spec.unknown1")",
        R"(duplicate field "spec.replicas")"})
    EXPECT_THAT(std::string(strict.body.at("message").as_string()), HasSubstr(problem));
  auto ignored = w.call("POST", deployments + "Ignore", body);
  ASSERT_EQ(ignored.status, 201) << ignored.body;
  EXPECT_EQ(ignored.body.at("spec").at("replicas"), 2);
  auto applied = w.call("PATCH",
                        "/apis/apps/v1/namespaces/default/deployments/d?fieldManager=m&"
                        "fieldValidation=Strict",
                        R"({"apiVersion":"apps/v1","kind":"Deployment",)" + body.substr(1),
                        "application/apply-patch+yaml");
  EXPECT_GE(applied.status, 400);
  EXPECT_THAT(json::serialize(applied.body), HasSubstr("unknown1"));
}

TEST(ConfigMapsAndSecrets, HaveNoEmptyKeys) {
  World w;
  for (const char* resource : {"configmaps", "secrets"}) {
    auto refused = w.call("POST", std::string("/api/v1/namespaces/default/") + resource,
                          R"({"metadata":{"name":"a"},"data":{"":"Yg=="}})");
    EXPECT_EQ(refused.status, 422) << refused.body;
  }
}

TEST(ConfigMapsAndSecrets, StayAsTheyAreOnceImmutable) {
  World w;
  for (const char* resource : {"configmaps", "secrets"}) {
    std::string all = std::string("/api/v1/namespaces/default/") + resource, one = all + "/a";
    ASSERT_EQ(w.call("POST", all, R"({"metadata":{"name":"a"},"data":{"k":"Yg=="}})").status, 201);
    auto patch = [&](const char* text) { return w.call("PATCH", one, text, kMergePatch).status; };
    EXPECT_EQ(patch(R"({"data":{"k":"YQ=="}})"), 200);
    EXPECT_EQ(patch(R"({"immutable":true})"), 200);
    EXPECT_EQ(patch(R"({"immutable":false})"), 422);
    EXPECT_EQ(patch(R"({"data":{"k":"Yg=="}})"), 422);
    EXPECT_EQ(patch(R"({"metadata":{"labels":{"a":"b"}}})"), 200);
    EXPECT_EQ(w.call("DELETE", one).status, 200);
  }
}

TEST(Pods, CountTheChangesOfTheirSpec) {
  World w;
  ASSERT_TRUE(w.api.create_node("n"));
  const std::string all = "/api/v1/namespaces/default/pods", one = all + "/p";
  auto generation = [](const World::Answer& answer) {
    return answer.body.at("metadata").at("generation").to_number<int>();
  };
  auto created = w.call("POST", all, R"({"metadata":{"name":"p","generation":100},"spec":{
      "nodeName":"n","containers":[{"name":"c","image":"i:1"}]}})");
  ASSERT_EQ(created.status, 201) << created.body;
  EXPECT_EQ(generation(created), 1) << "a client can't choose it";
  auto patch = [&](const char* text) {
    return generation(w.call("PATCH", one, text, "application/strategic-merge-patch+json"));
  };
  EXPECT_EQ(patch(R"({"spec":{"containers":[{"name":"c","image":"i:2"}]}})"), 2);
  EXPECT_EQ(patch(R"({"metadata":{"labels":{"a":"b"}}})"), 2);
  EXPECT_EQ(patch(R"({"spec":{"activeDeadlineSeconds":500}})"), 3);
  EXPECT_EQ(generation(w.call("DELETE", one)), 4) << "it terminates";
}

}  // namespace
}  // namespace kubus::gateway::testing
