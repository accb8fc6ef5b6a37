#include "schemas/lib/base/field_path.h"

#include <gtest/gtest.h>

namespace kubus::field_path {
namespace {

TEST(FieldPath, TakesSteps) {
  std::string_view rest = "env[name=a]b].labels[a.b/c][open", inside;
  EXPECT_EQ(take_name(&rest), "env");
  EXPECT_FALSE(take_dot(&rest));
  skip_item(&rest);
  EXPECT_TRUE(take_dot(&rest));
  EXPECT_EQ(take_name(&rest), "labels");
  EXPECT_TRUE(take_bracket(&rest, &inside));
  EXPECT_FALSE(take_bracket(&rest, &inside));
  EXPECT_EQ(inside, "a.b/c");
  EXPECT_EQ(rest, "[open");
}

TEST(FieldPath, IsWrittenAsEventsWriteIt) {
  EXPECT_EQ(member("metadata.labels", "example.com/app"), "metadata.labels[example.com/app]");
  EXPECT_EQ(member(member("", "spec"), "replicas"), "spec.replicas");
  EXPECT_EQ(without_brackets("containers[0].env[name=a[1]].value"), "containers.env.value");
}

TEST(FieldPath, IsWithinItsParents) {
  EXPECT_TRUE(within("spec.template.spec", "spec.template"));
  EXPECT_TRUE(within("spec.containers[name=c].image", "spec.containers"));
  EXPECT_TRUE(within("spec", ""));
  EXPECT_FALSE(within("spec.templates", "spec.template"));
}

}  // namespace
}  // namespace kubus::field_path
