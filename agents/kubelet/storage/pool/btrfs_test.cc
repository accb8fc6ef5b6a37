#include "agents/kubelet/storage/pool/btrfs.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet::btrfs {
namespace {

constexpr int64_t kMi = 1 << 20;

// A real pool, on a small disk in memory.
struct BtrfsTest : testing::Test {
  void SetUp() override {
    if (read_or_empty("/proc/filesystems").find("btrfs") == std::string::npos ||
        !exists("/dev/loop-control") || ::unshare(CLONE_NEWNS) != 0)
      GTEST_SKIP() << "it needs root, btrfs and loop devices";
    ASSERT_EQ(::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), 0);
    ASSERT_TRUE(make_directories(disk));
    ASSERT_EQ(::mount("disk", disk.c_str(), "tmpfs", 0, "size=260m"), 0);
    Status made = pool::set_up_pool_file(disk, 256 * kMi, 0);
    ASSERT_TRUE(made) << made.error().message;
    ASSERT_TRUE(enforce_quotas(pool));
    ASSERT_TRUE(create_subvolume(volume, 32 * kMi));
  }
  void TearDown() override {
    EXPECT_TRUE(unmount_below(disk));
    ::rmdir(disk.c_str());
  }
  static Status fill(const std::string& path, int64_t mib) {
    return write_in_place(path, std::string(mib * kMi, 'x'), {.sync = true});
  }

  std::string disk = testing::TempDir() + "btrfs-" + std::to_string(::getpid());
  std::string pool = disk + "/pool", volume = pool + "/volumes/v", snapshot = pool + "/snapshots/s";
};

TEST_F(BtrfsTest, APoolWorksOnAFullDisk) {
  EXPECT_FALSE(fill(disk + "/filler", 10));
  EXPECT_FALSE(pool::set_up_pool_file(disk, 300 * kMi, 0));
  EXPECT_TRUE(fill(volume + "/rows", 20));
  EXPECT_TRUE(create_snapshot(volume, snapshot));
}

TEST_F(BtrfsTest, AVolumeAtItsQuotaCanBeEmptied) {
  EXPECT_FALSE(fill(volume + "/rows", 40));
  EXPECT_EQ(::unlink((volume + "/rows").c_str()), 0);
  ASSERT_TRUE(sync(pool));
  EXPECT_TRUE(fill(volume + "/rows", 20));
}

TEST_F(BtrfsTest, QuotasChargeClonesButNotSnapshots) {
  const std::string clone = pool + "/volumes/clone";
  ASSERT_TRUE(fill(volume + "/rows", 20));
  ASSERT_TRUE(create_snapshot(volume, snapshot));
  ::unlink((volume + "/rows").c_str());
  ASSERT_TRUE(sync(pool));
  EXPECT_TRUE(fill(volume + "/more", 20));
  ASSERT_TRUE(create_clone(snapshot, clone, 32 * kMi));
  EXPECT_FALSE(fill(clone + "/more", 20));
}

TEST_F(BtrfsTest, SpaceReturnsWithTheDeletionOfTheSnapshot) {
  ASSERT_TRUE(fill(volume + "/rows", 20));
  ASSERT_TRUE(create_snapshot(volume, snapshot));
  ::unlink((volume + "/rows").c_str());
  ASSERT_TRUE(sync(pool));
  const int64_t before = space_of(pool)->available;
  EXPECT_FALSE(remove_outside_mounts(snapshot));
  ASSERT_TRUE(delete_subvolume(snapshot));
  await_deletions(pool);
  EXPECT_GE(space_of(pool)->available, before + 19 * kMi);
}

TEST_F(BtrfsTest, AWriteIsAChangeButAReadIsNot) {
  ASSERT_TRUE(fill(volume + "/rows", 1));
  ASSERT_TRUE(create_snapshot(volume, snapshot));
  ASSERT_TRUE(read_file(volume + "/rows"));
  ASSERT_TRUE(sync(pool));
  EXPECT_FALSE(has_changed(volume, snapshot));
  ASSERT_TRUE(write_in_place(volume + "/rows", "new"));
  ASSERT_TRUE(sync(pool));
  EXPECT_TRUE(has_changed(volume, snapshot));
}

}  // namespace
}  // namespace kubus::kubelet::btrfs
