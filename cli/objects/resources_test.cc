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

TEST(KindNamed, SuggestsASimilarKind) {
  EXPECT_EQ(kind_named("Deploymnet", schema::builtin_registry()).error().message,
            R"(there is no kind "Deploymnet"; did you mean "deployment"?)");
}

TEST(Selections, AllNamesTheKindsOfWorkloads) {
  auto all = selections_of({{}, {"all"}, schema::builtin_registry()});
  ASSERT_TRUE(all);
  EXPECT_EQ(all->size(), 10u);
  EXPECT_EQ(all->front().kind->resource, "pods");
  EXPECT_FALSE(selections_of({{}, {"all", "web"}, schema::builtin_registry()}));
}

}  // namespace
}  // namespace kubus::cli
