#include <gtest/gtest.h>
#include <unistd.h>

#include "agents/kubelet/storage/snapshots/fake_subvolumes.h"
#include "agents/kubelet/storage/snapshots/snapshot_files.h"

namespace kubus::kubelet {
namespace {

using snapshots::Reason;
using Ids = std::vector<std::string>;
constexpr int64_t kHour = 3600, kNow = 1000 * 24 * kHour - 1;

// In a pool of 1000 bytes, each subvolume refers to 100.
TEST(FairShareOfPool, LimitsManualSnapshotsOnlyIfNeighboursNeedTheRoom) {
  struct Pool : FakeSubvolumes {
    Result<int64_t> referenced_bytes(const std::string& /*subvolume*/) override { return 100; }
    Result<btrfs::Space> space_of(const std::string& /*pool*/) override {
      return btrfs::Space{.total = 1000, .available = available};
    }
    int64_t available = 400;
  };
  const auto pool = std::make_shared<Pool>();
  const SnapshotRecord wanted{.id = "new", .ns = "blog", .name = "new", .volumes = {{"data", "b"}}};
  SnapshotRecords records;
  auto accepts = [&](int64_t size_of_neighbour) {
    return SnapshotFiles(pool, "/none")
        .check_share(wanted,
                     {{"blog", wanted.volumes}, {"shop", {{"data", "s", size_of_neighbour}}}},
                     records)
        .ok();
  };
  for (const char* id : {"1", "2", "3"}) records[id] = wanted;
  EXPECT_TRUE(accepts(INT64_MAX)) << "it stays within half of the pool";
  records["4"] = wanted;
  EXPECT_FALSE(accepts(INT64_MAX));
  EXPECT_TRUE(accepts(100)) << "the neighbour can reach its quota";
  pool->available = 290;
  EXPECT_FALSE(accepts(100));
  records["4"].reason = Reason::kHourly;
  EXPECT_TRUE(accepts(INT64_MAX)) << "the node prunes that one";
}

class Retention : public testing::Test {
 protected:
  SnapshotRecord& add(const std::string& id, Reason reason, int64_t hours_ago) {
    return records[id] = {.id = id,
                          .ns = "shop",
                          .name = id,
                          .reason = reason,
                          .time = kNow - hours_ago * kHour,
                          .volumes = {{"data", "v1"}}};
  }
  Ids prune_all(const std::set<std::string>& needed = {}) {
    Ids out;
    while (const auto next = next_to_prune(records, pool, needed, kNow)) {
      out.push_back(next->id);
      if (next->area == PoolArea::kSnapshots) records.erase(next->id);
      std::erase_if(pool.spare_rounds, [&](const auto& one) { return one.standby == next->id; });
    }
    return out;
  }

  SnapshotRecords records;
  PoolSurvey pool{.volumes = {"v1"}};
};

TEST_F(Retention, KeepsADayOfHoursAndAWeekOfDays) {
  for (int hours = 0; hours < 500; ++hours) add(std::to_string(hours), Reason::kHourly, hours);
  prune_all();
  EXPECT_EQ(records.size(), 30);
  for (const char* kept : {"0", "23", "24", "48", "144"})
    EXPECT_TRUE(records.contains(kept)) << kept;
}

TEST_F(Retention, AnIdleVolumeKeepsItsOldSnapshotUntilItIsGone) {
  add("old", Reason::kHourly, 10'000);
  add("own", Reason::kManual, 10'000);
  EXPECT_EQ(prune_all(), Ids{});
  pool.volumes.clear();
  EXPECT_EQ(prune_all(), Ids{"old"});
}

TEST_F(Retention, ATightPoolLosesOnlyWhatNobodyNeeds) {
  add("manual", Reason::kManual, 9);
  add("aside", Reason::kSetAside, 9).reverts_to = "source";
  add("source", Reason::kHourly, 9);
  add("ordered", Reason::kHourly, 9);
  add("held", Reason::kRelease, 9).held_until = kNow + 1;
  add("older", Reason::kRelease, 5).held_until = kNow;
  add("newer", Reason::kHourly, 4);
  add("deleted", Reason::kManual, 1).released_at = kNow;
  EXPECT_EQ(prune_all(), Ids{});
  pool.pressure = PoolPressure::kTight;
  EXPECT_EQ(prune_all({"ordered"}), (Ids{"deleted", "older", "newer"}));
  pool.pressure = PoolPressure::kShort;
  EXPECT_EQ(prune_all({"ordered"}), Ids{"held"});
}

TEST_F(Retention, RoundsAndSnapshotsYieldInOneOrder) {
  using enum SpareRounds::Reason;
  add("held", Reason::kRelease, 9).held_until = kNow + 1;
  add("hourly", Reason::kHourly, 4);
  pool.space = {.total = 1000, .available = 80};
  pool.round_bytes = {{"v1", 11}, {"v2", 10}};
  pool.spare_rounds = {
      {"stalled", kStalled, 0, {"v1"}},       {"stalled-and-small", kStalled, 0, {"v2"}},
      {"just-ended", kEnded, kNow - 59},      {"ended", kEnded, kNow - 60},
      {"expired", kEnded, kNow - 24 * kHour}, {"surplus", kSurplus}};
  EXPECT_EQ(prune_all(), Ids{"expired"});
  pool.pressure = PoolPressure::kTight;
  EXPECT_EQ(prune_all(), (Ids{"ended", "surplus", "hourly"}));
  pool.pressure = PoolPressure::kShort;
  EXPECT_EQ(prune_all(), (Ids{"held", "stalled"}));
}

TEST_F(Retention, DeletedFilesStayForADay) {
  add("waits", Reason::kManual, 99).released_at = kNow - 23 * kHour;
  add("expired", Reason::kSetAside, 99).released_at = kNow - 24 * kHour;
  EXPECT_EQ(prune_all(), Ids{"expired"});
}

TEST_F(Retention, HoldsAreBounded) {
  for (int i = 0; i < 20; ++i)
    add(std::to_string(i), Reason::kRelease, i).held_until = kNow + 99 - i;
  pool.pressure = PoolPressure::kTight;
  prune_all();
  EXPECT_EQ(records.size(), kKeptHeld);
  EXPECT_TRUE(records.contains("0"));
}

TEST(SnapshotRoom, ManualSnapshotsLeaveTheNeighbourItsQuota) {
  const VolumeRoom neighbour{.capacity = 100, .used = 50};
  VolumeRoom own{.capacity = 10, .used = 5, .pinned = 5, .is_taken = true};
  EXPECT_TRUE(has_room_for_manual({own, neighbour}, 0));
  own.pinned = 6;
  EXPECT_TRUE(has_room_for_manual({own, neighbour}, 170));
  EXPECT_FALSE(has_room_for_manual({own, neighbour}, 169));
}

class SnapshotDisk : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(state); }
  void write(const std::string& rows) {
    for (const char* volume : {"v1", "v2"}) {
      ASSERT_TRUE(make_directories(files.volume_path(volume)));
      ASSERT_TRUE(write_in_place(files.volume_path(volume) + "/rows", rows));
    }
  }
  std::string read(const std::string& folder) {
    return read_or_empty(pool + folder + "/v1/rows") + read_or_empty(pool + folder + "/v2/rows");
  }
  static SnapshotRecord record(const std::string& id, const std::string& reverts_to = "") {
    return {.id = id,
            .ns = "shop",
            .name = id,
            .volumes = {{"data", "v1", 1}, {"log", "v2", 2}},
            .reverts_to = reverts_to};
  }

  std::string state = testing::TempDir() + "pool-" + std::to_string(::getpid());
  std::string pool = state + "/pool";
  std::shared_ptr<FakeSubvolumes> disk = std::make_shared<FakeSubvolumes>();
  SnapshotFiles files{disk, state};
};

TEST_F(SnapshotDisk, ARevertThatBreaksOffAnywhereEndsWithAllOrNothing) {
  std::set<std::string> outcomes;
  for (int steps = 0; steps < 12; ++steps) {
    TearDown();
    write("a");
    ASSERT_TRUE(files.take(record("then"), {}));
    write("b");
    disk->fails = [left = steps]() mutable { return left-- <= 0; };
    if (files.take(record("aside", "then"), {})) (void)files.finish_revert(record("aside", "then"));
    disk->fails = [] { return false; };

    SnapshotRecords found = *files.recover();
    EXPECT_EQ(found.at("then"), record("then"));
    if (!found["aside"].reverts_to.empty()) {
      ASSERT_TRUE(files.finish_revert(found["aside"]));
    }
    outcomes.insert(read("/volumes") + " " + read("/snapshots/aside"));
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"bb ", "aa bb"}));
}

TEST_F(SnapshotDisk, FilesWithADamagedRecordStay) {
  write("a");
  ASSERT_TRUE(files.take(record("then"), {}));
  ASSERT_TRUE(write_in_place(pool + "/snapshots/then/record.json", "{"));
  EXPECT_TRUE(files.recover()->empty());
  EXPECT_FALSE(files.take(record("then"), {}));
  EXPECT_EQ(read("/snapshots/then"), "aa");
}

}  // namespace
}  // namespace kubus::kubelet
