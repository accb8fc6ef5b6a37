#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/commands/doctor/checks.h"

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

}  // namespace
}  // namespace kubus::machine::commands
