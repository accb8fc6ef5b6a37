#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

TEST(UnimplementedFields, AreRefusedIfTheyAreProtections) {
  World world;
  auto created = world.create(World::kind("", "Pod"), json::parse(R"({"metadata":{"name":"p"},
      "spec":{"podNetwork":"Isolated","volumes":[{"name":"v","emptyDir":{"mode":0}}],
      "containers":[{"name":"c","image":"x:1",
        "readinessProbe":{"httpGet":{"port":80,"protocol":"HTTP2"}}}]}})"));
  ASSERT_FALSE(created);
  std::vector<std::string> fields;
  for (const Cause& c : created.error().causes) fields.push_back(c.field);
  EXPECT_THAT(fields, ::testing::ElementsAre("spec.podNetwork", "spec.volumes[0].emptyDir.mode"));
}

TEST(UnimplementedFields, OfWorkloadsAreNamedInAWarning) {
  json::value job = json::parse(R"({"spec":{"jobTemplate":{"spec":{"scheduling":{}}}}})");
  EXPECT_THAT(warnings(World::kind("batch", "CronJob"), nullptr, job.as_object()),
              ::testing::Contains("spec.jobTemplate.spec.scheduling: has no effect in Kubus"));
}

}  // namespace
}  // namespace kubus::store::kinds
