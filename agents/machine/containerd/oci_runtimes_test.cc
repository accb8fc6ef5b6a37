#include "agents/machine/containerd/oci_runtimes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::agents {
namespace {

using ::testing::HasSubstr;

RuntimeFacts releases(const std::string& crun, const std::string& runc,
                      const std::string& containerd) {
  return {.runc = "runc version " + runc + "\nspec: 1.0.2\n",
          .crun = "crun version " + crun + "\ncommit: 0\n",
          .containerd = "containerd github.com/containerd/containerd " + containerd + " 0\n"};
}

std::string obstacle(const RuntimeFacts& facts) {
  Status usable = check_crun(facts);
  return usable ? "" : usable.error().message;
}

TEST(OciRuntimes, CrunOfDebianAndOfTheArchiveIsUsed) {
  EXPECT_EQ(obstacle(releases("1.8.1", "1.1.5+ds1", "1.6.20~ds1")), "");
  EXPECT_EQ(obstacle(releases("1.21", "1.1.15+ds1", "1.7.24~ds1")), "");
  EXPECT_EQ(obstacle(releases("1.28", "1.6.1", "v2.4.3")), "");
}

TEST(OciRuntimes, CrunNeverReplacesASaferRunc) {
  EXPECT_THAT(obstacle(releases("1.21", "1.3.3", "v2.1.4")), HasSubstr("security fixes"));
  EXPECT_THAT(obstacle(releases("1.27.1", "unknown", "v2.1.4")), HasSubstr("security fixes"));
}

TEST(OciRuntimes, CrunMustWorkHere) {
  EXPECT_THAT(obstacle({}), HasSubstr("isn't installed"));
  EXPECT_THAT(obstacle(releases("1.14.1", "1.1.12", "1.7.12")), HasSubstr("too old"));
  EXPECT_THAT(obstacle(releases("0.17", "1.1.5", "1.6.20")), HasSubstr("too old"));
  RuntimeFacts split = releases("1.28", "1.6.1", "v2.4.3");
  split.split_cgroups = true;
  EXPECT_THAT(obstacle(split), HasSubstr("split"));
}

}  // namespace
}  // namespace kubus::agents
