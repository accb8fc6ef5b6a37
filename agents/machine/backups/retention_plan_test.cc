#include "agents/machine/backups/retention_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agents/machine/backups/names.h"

namespace kubus::machine {
namespace {

class RetentionPlan : public testing::Test {
 protected:
  using Names = std::vector<std::string>;
  static constexpr int64_t kNow = 100 * kHoldAfterRestoreSeconds;

  static std::string at(int64_t time) { return backup_name("c-1", time); }
  static BackupManifest in(const std::string& repository) {
    return {"key",
            {{.ns = "shop", .name = "db", .repository = repository, .snapshot = "12345678"}}};
  }
  void restore_from(int64_t time) {
    facts_.restores = with_restored_files(facts_.restores, at(time), facts_.now);
  }
  // Returns the outdated ones of the backups without volumes from 1 to `last`.
  Names outdated_up_to(int64_t last) const {
    Names files;
    for (int64_t time = 1; time <= last; ++time) files.push_back(at(time));
    return plan_archives(facts_, files);
  }

  RetentionFacts facts_{.cluster = "c-1", .saved = at(kNow), .keep = 1, .now = kNow};
};

TEST_F(RetentionPlan, DropsTheHeldBackupThatWasRestoredLongestAgo) {
  for (int64_t time = 21; time >= 1; --time) restore_from(time);
  EXPECT_EQ(outdated_up_to(21), Names{at(21)});
  restore_from(20);
  EXPECT_EQ(outdated_up_to(21), Names{at(21)}) << "a repeated restore displaces nothing";
  restore_from(21);
  EXPECT_EQ(outdated_up_to(21), Names{at(19)});
}

TEST_F(RetentionPlan, HoldsWhatAnEarlierReleaseHasRecordedForAWeek) {
  facts_.restores = {.files_at = kNow, .files_from = at(1) + "/" + at(3)};
  facts_.now += kHoldAfterRestoreSeconds - 1;
  EXPECT_EQ(outdated_up_to(3), Names{at(2)});
  ++facts_.now;
  EXPECT_EQ(outdated_up_to(3), (Names{at(3), at(2), at(1)}));
  restore_from(2);
  EXPECT_EQ(facts_.restores.files_from, at(2));
}

TEST_F(RetentionPlan, KeepsTheBackupsFromBeforeARestoreOfTheObjects) {
  facts_.restores.objects_at = kNow - 5;
  EXPECT_EQ(plan_archives(facts_, {at(1), at(2) + kIncomplete, at(kNow - 1)}),
            (Names{at(kNow - 1), at(2) + kIncomplete}));
}

TEST_F(RetentionPlan, NeitherCountsNorDeletesADamagedArchive) {
  facts_.keep = 2;
  facts_.damaged[at(3)] = "damaged";
  EXPECT_EQ(outdated_up_to(3), Names{at(1)});
}

TEST_F(RetentionPlan, PrunesOnlyWhatNoRemainingBackupNeeds) {
  restore_from(2);
  VolumePlan plan = plan_volumes(
      facts_, {{at(1), in("old")}, {at(2), in("db")}, {at(3), in("db")}, {facts_.saved, in("db")}},
      {"db", "old"});
  EXPECT_EQ(plan.archives, (Names{at(3), at(1)}));
  EXPECT_EQ(plan.unused, Names{"old"});
  ASSERT_EQ(plan.pruning.size(), 1U);
  EXPECT_EQ(plan.pruning["db"].key_id, "key");
  EXPECT_EQ(plan.pruning["db"].tags, (Names{at(2), facts_.saved}));
}

TEST_F(RetentionPlan, LeavesADamagedRepositoryAsItIs) {
  facts_.damaged["db"] = "damaged";
  restore_from(2);
  VolumePlan plan = plan_volumes(
      facts_, {{at(1), in("db")}, {at(2), in("db")}, {facts_.saved, in("db.2")}}, {"db", "db.2"});
  EXPECT_EQ(plan.archives, Names{at(1)});
  EXPECT_THAT(plan.unused, testing::IsEmpty());
  EXPECT_THAT(plan.pruning, testing::IsEmpty());
}

TEST_F(RetentionPlan, AnIncompleteBackupDisplacesNoCompleteOne) {
  BackupManifest failed{"key", {{.ns = "shop", .name = "db", .error = "its node is down"}}};
  VolumePlan plan = plan_volumes(
      facts_, {{at(1), in("db")}, {at(2), in("db")}, {facts_.saved, failed}}, {"db", "other"});
  EXPECT_THAT(plan.archives, testing::IsEmpty());
  EXPECT_THAT(plan.unused, testing::IsEmpty());
}

}  // namespace
}  // namespace kubus::machine
