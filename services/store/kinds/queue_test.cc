#include <gtest/gtest.h>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

std::string invalid_field(const json::object& spec, const char* name = "orders") {
  World w;
  auto created =
      w.create(World::kind("kubus.io", "Queue"), {{"metadata", {{"name", name}}}, {"spec", spec}});
  return created ? "" : created.error().causes.at(0).field;
}

TEST(Queue, AcceptsSubjectsOfApplicationsOnly) {
  EXPECT_EQ(invalid_field({{"subjects", json::array{"a", "b.*.c", "d.>"}}}), "");
  for (const char* subject :
       {"", "a..b", "a b", "a.>.b", "a*", ">", "*.API.>", "$JS.>", "_INBOX.a"})
    EXPECT_EQ(invalid_field({{"subjects", json::array{subject}}}), "spec.subjects[0]") << subject;
}

TEST(Queue, RejectsNamesAndLimitsThatNoStreamCanHave) {
  EXPECT_EQ(invalid_field({}, "a.b"), "metadata.name");
  EXPECT_EQ(invalid_field({{"maxBytes", "0"}}), "spec.maxBytes");
  EXPECT_EQ(invalid_field({{"maxBytes", "1Ei"}}), "spec.maxBytes");
  EXPECT_EQ(invalid_field({{"maxAgeSeconds", INT64_MAX}}), "spec.maxAgeSeconds");
}

}  // namespace
}  // namespace kubus::store::kinds
