#include "agents/machine/backups/failed_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::machine {
namespace {

FailedCheck check_that_printed(std::string_view line, int exit_code = 1) {
  FailedCheck out;
  out.add(line);
  out.add("Fatal: repository contains errors");
  out.set_exit_code(exit_code);
  return out;
}

TEST(FailedCheck, AFileThatWasNotLoadedIsDamagedOnlyIfItIsMissingOrAltered) {
  const std::string name = "0624bc5453" + std::string(54, 'a'), path = "  data/06/" + name;
  FailedCheck check = check_that_printed(
      "Load(<data/0624bc5453>, 249, 252) returned error, retrying after 552ms: does not exist");
  EXPECT_THAT(check.filters(), testing::Contains("--include=0624bc5453*"));
  EXPECT_FALSE(check.shows_damage({"12  config", name + path}));
  EXPECT_TRUE(check.shows_damage({"12  config", std::string(64, 'b') + path}));
  EXPECT_TRUE(check.shows_damage({"12  config"}));
}

TEST(FailedCheck, TheConfigurationHasNoSumInItsName) {
  FailedCheck check = check_that_printed("Load(<config/0000000000>, 0, 0) failed: does not exist");
  EXPECT_FALSE(check.shows_damage({"12  config"}));
  EXPECT_TRUE(check.shows_damage({}));
}

TEST(FailedCheck, AnErrorInLoadedFilesIsDamageButACrashIsNot) {
  EXPECT_TRUE(check_that_printed("error for tree 5fdbde1f:").shows_damage({}));
  EXPECT_FALSE(check_that_printed("", 137).shows_damage({}));
  EXPECT_FALSE(check_that_printed("fatal error: out of memory", 2).shows_damage({}));
  EXPECT_FALSE(check_that_printed("write cache/index: no space left on device").shows_damage({}));
}

TEST(FailedCheck, OnlyNamesOfFilesBecomeFilters) {
  EXPECT_EQ(check_that_printed("Load(<data/**>, 0, 0)").filters(), FailedCheck().filters());
}

}  // namespace
}  // namespace kubus::machine
