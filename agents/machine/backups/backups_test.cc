#include <gtest/gtest.h>
#include <set>

#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/schedule.h"

namespace kubus::machine {
namespace {

using namespace std::chrono_literals;
using Files = std::vector<std::string>;

TEST(Backups, DestinationsAreAbsoluteOrNamedRemotes) {
  for (const char* good : {"/mnt/a:b", "s3:bucket/a,b", "other:"})
    EXPECT_TRUE(check_destination(good)) << good;
  for (const char* bad :
       {"", "dir", "a/b:c", "--config=x:", ":sftp,pass=x:", "a,pass=x:b", "s3://b"})
    EXPECT_FALSE(check_destination(bad)) << bad;
  EXPECT_EQ(path_at("other:", "f"), "other:f");
  EXPECT_EQ(path_at("other:dir", "f"), "other:dir/f");
  EXPECT_EQ(path_at("/mnt/", "f"), "/mnt/f");
}

TEST(Backups, ListedFilesNameTheirBackup) {
  for (const std::string end : {"", ".volumes", ".volumes/", ".volumes.json"})
    EXPECT_EQ(backup_of_file("s3:a-b/user-1Z" + end), "s3:a-b/user-1Z");
  EXPECT_EQ(backup_of_file("/c-1-1Z.volumes.json"), "/c-1-1Z.kubus");
  for (const char* other : {"", "/", "/c-1.volumes/", "c-1-1Z.kubus"})
    EXPECT_EQ(backup_of_file(other), other);
}

TEST(Backups, OnlyEarlierOnesOfTheSameClusterAreOutdated) {
  auto at = [](int64_t time) { return backup_name("c-1", time); };
  ASSERT_EQ(at(61), "c-1-19700101T000101Z.kubus");
  Files files = {at(2),
                 at(1),
                 at(3) + kIncomplete,
                 at(4),
                 at(5),
                 at(9),
                 at(1) + ".copy",
                 "c-1-0.kubus",
                 backup_name("c-0", 1),
                 backup_name("c-1-1", 1)};
  EXPECT_EQ(outdated_backups(files, at(5), 2), (Files{at(3) + kIncomplete, at(2), at(1)}));
  EXPECT_EQ(outdated_backups(files, at(5), 0), Files{at(3) + kIncomplete});
  EXPECT_EQ(outdated_backups(files, at(1), 1), Files{});
}

TEST(Backups, ReadEachShareOfTheDataWithinFourWeeksAtAnyInterval) {
  for (int64_t interval : {1, 3, 7, 28, 40}) {
    int64_t day = 20'000, read_until = 0;
    due_shares(day, &read_until);
    EXPECT_TRUE(due_shares(day, &read_until).empty()) << "a second backup on that day";
    std::multiset<int64_t> read;
    while (day < 20'000 + kDataShares) {
      for (int64_t share : due_shares(day += interval, &read_until)) read.insert(share);
    }
    for (int64_t share = 1; share <= kDataShares; ++share)
      EXPECT_TRUE(read.contains(share)) << share << " at an interval of " << interval;
  }
}

TEST(Backups, AreDueAfterTheIntervalAndSoonAfterAFailure) {
  BackupSchedule hourly{"/mnt", 1h, 0};
  EXPECT_EQ(time_to_backup(hourly, {9000, 9000}, 9600), 50min);
  EXPECT_EQ(time_to_backup(hourly, {0, 9000, "away"}, 9060), 4min);
  EXPECT_EQ(time_to_backup(hourly, {9000, 9000, "unchecked"}, 9600), 50min);
  EXPECT_EQ(time_to_backup(hourly, {}, 9000), 0s);
  EXPECT_EQ(time_to_backup(hourly, {9000, 9000}, 10), 0s);
}

}  // namespace
}  // namespace kubus::machine
