#include <gtest/gtest.h>

#include "agents/kubelet/storage/standbys/standby_record.h"
#include "agents/kubelet/storage/standbys/validity.h"

namespace kubus::kubelet {
namespace {

TEST(SourceOfAStandby, FollowsTheStoreWithoutARestore) {
  EXPECT_EQ(next_source_step({.has_standby = true}), SourceStep::kSend);
  EXPECT_EQ(next_source_step({.has_standby = true, .fails_over = true}), SourceStep::kWait);
  EXPECT_EQ(next_source_step({.has_left = true}), SourceStep::kSetAside);
  EXPECT_EQ(next_source_step({}), SourceStep::kEnd);
}

TEST(SourceOfAStandby, NeverReturnsToOldFilesByARestore) {
  for (const bool has_standby : {true, false}) {
    SourceFindings found{.has_standby = has_standby, .is_restored = true};
    EXPECT_EQ(next_source_step(found), SourceStep::kWait);
    for (const Confirmation answer : {Confirmation::kUndecided, Confirmation::kSuperseded}) {
      found.answer = answer;
      EXPECT_EQ(next_source_step(found), SourceStep::kWait);
    }
    found.answer = Confirmation::kValid;
    EXPECT_NE(next_source_step(found), SourceStep::kWait);
  }
}

TEST(SourceOfAStandby, LeavesItsNewerFilesInPlaceIfARestoreNamesAnotherNode) {
  SourceFindings found{.has_left = true, .is_restored = true, .answer = Confirmation::kValid};
  EXPECT_EQ(next_source_step(found), SourceStep::kEnd);
  found.answer = Confirmation::kSuperseded;
  EXPECT_EQ(next_source_step(found), SourceStep::kSetAside);
}

TEST(RoundOffers, NameNoOtherFolder) {
  EXPECT_TRUE(RoundOffer::of_words(RoundOffer{.volume = "v", .round = "a-1"}.words()));
  for (const char* name : {"..", "../other/a-1", "a/b", "."}) {
    EXPECT_FALSE(RoundOffer::of_words(RoundOffer{.round = name}.words()));
    EXPECT_FALSE(RoundOffer::of_words(RoundOffer{.round = "a", .parent = name}.words()));
  }
  EXPECT_FALSE(RoundOffer::of_words({"v", "a"}));
}

}  // namespace
}  // namespace kubus::kubelet
