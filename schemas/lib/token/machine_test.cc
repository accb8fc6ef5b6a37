#include "schemas/lib/token/machine.h"

#include <gmock/gmock.h>

namespace kubus::token {
namespace {

using testing::HasSubstr;

TEST(CheckRelease, AcceptsNodesUpToFourReleasesBehind) {
  for (const char* node : {"0.7.0", "0.10.4", "0.11.0", "0.11.9"})
    EXPECT_EQ(check_release(node, "0.11.1"), "");
  EXPECT_THAT(check_release("0.6.9", "0.11.1"), HasSubstr("more than four releases behind"));
  EXPECT_THAT(check_release("0.1.0", "2.1.0"), HasSubstr("more than four releases behind"));
  EXPECT_THAT(check_release("0.12.0", "0.11.1"), HasSubstr("newer"));
}

TEST(IsLaterRelease, ComparesTheFirstTwoNumbers) {
  EXPECT_TRUE(is_later_release("0.10.0", "0.9.3"));
  EXPECT_TRUE(is_later_release("1.0.0", "0.9.0"));
  for (const char* one : {"0.1.9", "0.2.0", "0.2.1", ""})
    EXPECT_FALSE(is_later_release(one, "0.2.0")) << one;
}

TEST(CheckRelease, RejectsMalformedVersions) {
  for (const char* node : {"", "1", "0.1", "v0.1.0", "0.-1.0", "0.99999999999.0"})
    EXPECT_THAT(check_release(node, "0.1.0"), HasSubstr("isn't a version"));
}

}  // namespace
}  // namespace kubus::token
