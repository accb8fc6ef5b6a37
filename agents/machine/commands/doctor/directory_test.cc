#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/commands/doctor/checks.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {
namespace {

TEST(CheckDirectory, GivesANewScheduleTimeForItsFirstBackup) {
  Layout layout{::testing::TempDir() + "doctor-XXXXXX"};
  ASSERT_NE(::mkdtemp(layout.dir.data()), nullptr);
  EXPECT_TRUE(write_backup_schedule(layout, BackupSchedule{"/backups", std::chrono::hours(6)}));
  auto problems_after = [&](int64_t minutes) {
    return check_directory(layout, {}, std::time(nullptr) + minutes * 60).back().problems.size();
  };
  EXPECT_EQ(problems_after(5), 0U);
  EXPECT_EQ(problems_after(65), 1U);
  std::filesystem::remove_all(layout.dir);
}

TEST(CheckDirectory, ReportsADiskOfVolumesThatIsNotMounted) {
  Layout layout{::testing::TempDir() + "doctor-XXXXXX"};
  ASSERT_NE(::mkdtemp(layout.dir.data()), nullptr);
  const std::string records = layout.kubelet() + ".disks";
  ASSERT_TRUE(make_directories(records));
  ASSERT_TRUE(write_file(records + "/mounted", "/proc"));
  ASSERT_TRUE(write_file(records + "/missing", layout.dir));
  std::vector<std::string> problems;
  for (const Check& check : check_directory(layout, {}, std::time(nullptr))) {
    if (check.subject != "disk") continue;
    for (const Finding& problem : check.problems) problems.push_back(problem.what);
  }
  EXPECT_THAT(problems, testing::ElementsAre(testing::EndsWith("isn't mounted at " + layout.dir)));
  std::filesystem::remove_all(layout.dir);
}

TEST(CheckFences, NamesTheClaimAndTheFileThatOverrulesIt) {
  Layout layout{::testing::TempDir() + "doctor-XXXXXX"};
  ASSERT_NE(::mkdtemp(layout.dir.data()), nullptr);
  ASSERT_TRUE(make_directories(layout.kubelet() + "/standbys"));
  ASSERT_TRUE(write_file(layout.kubelet() + "/standbys/u.json",
                         R"({"name": "data", "namespace": "shop", "peer": "m3"})"));
  const std::string ends = R"({"u": {"monotonic": 0, "wall": 100000000000}})";
  EXPECT_THAT(check_fences(layout, ends, 99).problems, testing::IsEmpty());
  const Check ended = check_fences(layout, ends, 100);
  ASSERT_EQ(ended.problems.size(), 1U);
  EXPECT_THAT(ended.problems[0].what, testing::HasSubstr("pvc/data in shop"));
  EXPECT_THAT(ended.problems[0].remedy, testing::HasSubstr("/standbys/u.valid"));
  std::filesystem::remove_all(layout.dir);
}

}  // namespace
}  // namespace kubus::machine::commands
