#include "agents/kubelet/volumes/known_disks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include <filesystem>

#include "agents/kubelet/node/gauges.h"
#include "agents/kubelet/volumes/persistent.h"
#include "agents/kubelet/volumes/views.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

class KnownDisks : public testing::Test {
 protected:
  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "mounts need root";
    std::string pattern = testing::TempDir() + "disks-XXXXXX";
    top_ = std::filesystem::canonical(::mkdtemp(pattern.data()));
    state_ = top_ + "/kubelet";
    volume_ = state_ + "/volumes/pv";
  }
  void TearDown() override {
    if (top_.empty()) return;
    EXPECT_TRUE(unmount_below(top_));
    EXPECT_TRUE(remove_outside_mounts(top_));
  }
  static void mount_disk(const std::string& place) {
    ASSERT_TRUE(make_directories(place));
    ASSERT_EQ(::mount("disk", place.c_str(), "tmpfs", 0, "size=1m"), 0);
  }
  static void fill(const std::string& directory) {
    ASSERT_TRUE(make_directories(directory));
    ASSERT_TRUE(write_file(directory + "/orders", "some"));
  }
  // The times of files are coarse.
  void age_records() const {
    for (const auto& record : std::filesystem::directory_iterator(state_ + ".disks"))
      last_write_time(record, last_write_time(record) - std::chrono::seconds(1));
  }
  Status use(const std::string& path, PersistentSource::Kind kind = PersistentSource::Kind::kOwn) {
    return make_available({.kind = kind, .path = path, .state_dir = state_}, {});
  }

  std::string top_, state_, volume_;
};

TEST_F(KnownDisks, AVolumeWaitsForItsDiskWhereverThatIsMounted) {
  for (const std::string& place : {volume_, state_ + "/volumes", state_}) {
    fill(volume_);  // the copy that an administrator has left under the mount
    mount_disk(place);
    ASSERT_TRUE(use(volume_)) << place;
    ASSERT_TRUE(unmount_below(place));
    Status outdated = use(volume_);
    ASSERT_FALSE(outdated) << place;
    EXPECT_THAT(outdated.error().message, testing::HasSubstr("isn't mounted at " + place + "."));
    EXPECT_THAT(find_missing_disks(state_), testing::ElementsAre(place));
    std::filesystem::remove(volume_ + "/orders");
    age_records();
    EXPECT_FALSE(use(volume_)) << "empty, at " << place;
    EXPECT_EQ(use(state_ + "/volumes/new").ok(), place == volume_) << place;
    mount_disk(place);
    EXPECT_TRUE(use(volume_)) << place;
    ASSERT_TRUE(unmount_below(place));
    std::filesystem::remove_all(state_ + ".disks");
    EXPECT_TRUE(use(volume_)) << "given up, at " << place;
  }
}

TEST_F(KnownDisks, FilesThatAreRestoredWithoutTheDiskAreUsed) {
  mount_disk(volume_);
  ASSERT_TRUE(use(volume_));
  ASSERT_TRUE(unmount_below(volume_));
  age_records();
  fill(volume_);
  EXPECT_TRUE(use(volume_));
  std::filesystem::remove(volume_ + "/orders");
  EXPECT_TRUE(use(volume_)) << "a Pod may delete its files";
}

TEST_F(KnownDisks, LinksAndVolumesElsewhereWaitToo) {
  using enum PersistentSource::Kind;
  std::string disk = top_ + "/mnt";
  mount_disk(disk);
  ASSERT_TRUE(make_directories(state_ + "/volumes"));
  std::filesystem::create_directory_symlink(disk, volume_);
  ASSERT_TRUE(use(disk, kLocal));
  ASSERT_TRUE(unmount_below(disk));
  EXPECT_FALSE(use(disk, kLocal));
  EXPECT_FALSE(use(disk, kHostPath));
  EXPECT_FALSE(use(volume_));
  EXPECT_TRUE(use(state_ + "/volumes/other"));
}

TEST_F(KnownDisks, EachOneWithVolumesIsSurveyed) {
  fill(state_ + "/volumes/plain");
  mount_disk(volume_);
  mount_disk(top_ + "/mnt");
  std::string views = state_ + "/pods/uid/volumes/kubernetes.io~local-volume/";
  ASSERT_TRUE(show_directory(top_ + "/mnt", views + "by-hand"));
  ASSERT_TRUE(show_directory(volume_, views + "pv"));
  std::map<std::string, std::string> found;
  for (const VolumeDisk& disk : make_gauges(state_)->volume_disks().mounted) {
    EXPECT_EQ(disk.bytes.total == 1 << 20, !disk.is_node_disk);
    for (const VolumeDirectory& volume : disk.volumes) {
      found[volume.name] += disk.is_node_disk ? "node" : disk.mount_point;
      EXPECT_EQ(volume.deletable, volume.name == "plain");
    }
  }
  EXPECT_EQ(found,
            (decltype(found){{"plain", "node"}, {"pv", volume_}, {"by-hand", top_ + "/mnt"}}));
  ASSERT_TRUE(unmount_below(volume_));
  EXPECT_FALSE(use(volume_)) << "the survey has recorded the disk";
}

}  // namespace
}  // namespace kubus::kubelet
