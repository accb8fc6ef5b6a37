#include <gtest/gtest.h>

#include "services/store/kinds/pod_update.h"
#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

// Resizes a Pod with the container "c", the sidecar "s" and the init container "i".
class ResizeTest : public testing::Test {
 protected:
  ResizeTest()
      : before_(*w_.create(kind_, json::parse(R"({"metadata":{"name":"p"},"spec":{
            "initContainers":[{"name":"s","image":"x","restartPolicy":"Always"},
                              {"name":"i","image":"x"}],
            "containers":[{"name":"c","image":"x","resources":{
                "requests":{"cpu":"100m","memory":"1Mi"},"limits":{"memory":"2Mi"}}}]}})"))) {}

  Result<json::object> resize(std::string_view pointer, std::string_view value) {
    json::object after = *World::canonical(kind_, with(before_, pointer, json::parse(value)));
    Context ctx = w_.context(kind_);
    Status s = admit_resize(ctx, before_, after);
    return s ? World::canonical(kind_, json::value(after)) : Result<json::object>(s.error());
  }
  std::string field(std::string_view pointer, std::string_view value) {
    auto r = resize(pointer, value);
    return r || r.error().causes.empty() ? "" : r.error().causes[0].field;
  }

  World w_;
  const KindInfo& kind_ = World::kind("", "Pod");
  json::object before_;
};

constexpr const char* kResources = "/spec/containers/0/resources";

TEST_F(ResizeTest, ChangesCpuAndMemoryOnly) {
  auto after = resize(kResources, R"({"requests":{"cpu":"200m","memory":"1Mi"},
                                      "limits":{"cpu":"1","memory":"4Mi"}})");
  ASSERT_TRUE(after) << after.error().message;
  json::value resized(*after);
  EXPECT_EQ(resized.at_pointer("/spec/containers/0/resources/limits/cpu"), "1");
  EXPECT_EQ(resized.at_pointer("/metadata/generation").to_number<int>(), 2);
  auto other = resize("/spec/containers/0/image", R"("y")");
  ASSERT_TRUE(other);
  EXPECT_EQ(*other, before_) << "other changes are dropped";
  EXPECT_TRUE(resize("/spec/initContainers/0/resources", R"({"requests":{"cpu":"1m"}})"));
  EXPECT_TRUE(resize("/spec/initContainers/1/resources", R"({"requests":{"cpu":"1"}})"));
}

TEST_F(ResizeTest, WhatItCannotChange) {
  EXPECT_EQ(field(kResources, R"({"requests":{"cpu":"1","memory":"1Mi"}})"),
            "spec.containers[0].resources.limits");
  EXPECT_EQ(field(kResources, R"({"requests":{"cpu":"1","memory":"1Mi","ephemeral-storage":"1"},
                                  "limits":{"memory":"2Mi"}})"),
            "spec.containers[0].resources");
  EXPECT_EQ(field(kResources, R"({"requests":{"cpu":"1","memory":"2Mi"},
                                  "limits":{"cpu":"1","memory":"1Mi"}})"),
            "spec.containers[0].resources.requests")
      << "the usual rules apply";
  EXPECT_EQ(field("/spec/resources", R"({"requests":{"cpu":"1"}})"), "spec.resources");
  EXPECT_EQ(field("/spec/containers/0/name", R"("d")"), "spec.containers");
  EXPECT_EQ(field("/spec/initContainers", "[]"), "spec.initContainers");
}

TEST_F(ResizeTest, KeepsTheQualityOfService) {
  before_ = *w_.create(kind_, json::parse(R"({"metadata":{"name":"q"},"spec":{"containers":[
      {"name":"c","image":"x","resources":{"requests":{"cpu":"1","memory":"1Mi"}}}]}})"));
  EXPECT_EQ(field(kResources, R"({"requests":{"cpu":"1","memory":"1Mi"},
                                  "limits":{"cpu":"1","memory":"1Mi"}})"),
            "spec");
}

TEST_F(ResizeTest, RejectsWindowsPods) {
  before_.at("spec").as_object()["os"] = json::object{{"name", "windows"}};
  EXPECT_EQ(field("/spec/containers/0/resources/requests/cpu", R"("200m")"), "spec");
}

}  // namespace
}  // namespace kubus::store::kinds
