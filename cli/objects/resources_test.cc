#include "cli/objects/resources.h"

#include <gtest/gtest.h>

namespace kubus::cli {
namespace {

TEST(KindNamed, FindsWhatCanBeRead) {
  const schema::Registry& kinds = schema::builtin_registry();
  EXPECT_EQ(*kind_named("po", kinds), &schema::builtin_kind("", "pods"));
  for (const char* word : {"cs", "ComponentStatus", "componentstatuses"})
    EXPECT_EQ(*kind_named(word, kinds), &schema::builtin_kind("", "componentstatuses")) << word;
  auto unknown = kind_named("tokenreviews", kinds);
  ASSERT_FALSE(unknown);
  EXPECT_NE(unknown.error().message.find("the kinds are componentstatuses, "), std::string::npos);
}

}  // namespace
}  // namespace kubus::cli
