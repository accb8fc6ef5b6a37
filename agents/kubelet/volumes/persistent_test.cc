#include "agents/kubelet/volumes/persistent.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "agents/kubelet/testing.h"
#include "agents/kubelet/volumes/deletion.h"
#include "agents/kubelet/workers/persistent_mounts.h"
#include "services/common/kinds/storage/directories.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;
using Kind = PersistentSource::Kind;

Object volume(const std::string& source, const std::string& annotations = "") {
  return object_of("persistentvolumes",
                   R"({"metadata":{"name":"pv","annotations":{)" + annotations +
                       R"(}},"spec":{"capacity":{"storage":"1Mi"},)" + source + "}}");
}

TEST(PersistentSources, WhereTheDataIs) {
  auto local = source_of(volume(R"("local":{"path":"/disk/a"})"), "/state", "/m");
  ASSERT_TRUE(local);
  EXPECT_EQ(local->path, "/disk/a");
  auto own = source_of(volume(R"("local":{"path":"/moved/volumes/pv"})",
                              R"("pv.kubernetes.io/provisioned-by":"kubus.io/local")"),
                       "/state", "/m");
  ASSERT_TRUE(own);
  EXPECT_EQ(own->path, "/state/volumes/pv");
  EXPECT_EQ(own->bytes, 1 << 20);
  auto nfs = source_of(
      volume(
          R"("nfs":{"server":"s","path":"/x","readOnly":true},"mountOptions":["soft","vers=4"])"),
      "/state", "/m");
  ASSERT_TRUE(nfs);
  EXPECT_EQ(nfs->exported, "s:/x");
  EXPECT_EQ(nfs->path, "/m");
  EXPECT_EQ(nfs->options, "soft,vers=4");
  EXPECT_TRUE(nfs->read_only);
  auto other = source_of(volume(R"("fc":{"lun":1})"), "/state", "/m");
  ASSERT_FALSE(other);
  EXPECT_THAT(other.error().message, HasSubstr("isn't supported"));
}

struct PersistentData : ::testing::Test {
  PersistentData() {
    std::string pattern = testing::TempDir() + "persistent-XXXXXX";
    dir = ::mkdtemp(pattern.data());
  }
  ~PersistentData() override { fs::remove_all(dir); }
  std::string dir;
};

TEST_F(PersistentData, OwnDirectoriesAreCreatedOnce) {
  PersistentSource own{.kind = Kind::kOwn, .path = dir + "/volumes/pv"};
  ASSERT_TRUE(make_available(own, {}));
  std::ofstream(own.path + "/file") << "data";
  fs::permissions(own.path, fs::perms(0700));
  ASSERT_TRUE(make_available(own, {}));
  EXPECT_TRUE(fs::exists(own.path + "/file"));
  EXPECT_EQ(fs::status(own.path).permissions(), fs::perms(0700)) << "the user's choice stays";
  ASSERT_TRUE(make_available(own, VolumeGroup{static_cast<int64_t>(::getgid())}));
  struct stat info {};
  ASSERT_EQ(::stat((own.path + "/file").c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0060, 0060u);
}

TEST_F(PersistentData, FilesStayForTheWaitingTimeAfterTheirLastUseAndAfterARestore) {
  std::string files = dir + "/volumes/pv";
  fs::create_directories(files);
  std::ofstream(dir + "/volumes-in-use.json") << R"({"pv":1000})";
  auto seconds_left = [&](int64_t now, int64_t restored_at) {
    return *delete_volume_files({.state_dir = dir, .finished_pods = {}, .now = now},
                                {files, 100, restored_at});
  };
  EXPECT_EQ(seconds_left(1030, 0), 70);
  EXPECT_EQ(seconds_left(5000, 4990), 90);
  EXPECT_TRUE(fs::exists(files));
  EXPECT_EQ(seconds_left(5090, 4990), 0);
  EXPECT_FALSE(fs::exists(files));
  EXPECT_EQ(seconds_left(5090, 5090), 0) << "a volume that no Pod has used";
}

TEST_F(PersistentData, AVolumeUnderANewNameHasTheDirectoryInItsPath) {
  auto source = [&](const std::string& path) {
    Object renamed = volume(R"("local":{"path":")" + path + "\"}",
                            R"("pv.kubernetes.io/provisioned-by":"kubus.io/local")");
    return *source_of(renamed, dir, "/m");
  };
  std::string retained = dir + "/volumes/pvc-1";
  EXPECT_FALSE(make_available(source(retained), {})) << "no empty directory instead of the data";
  fs::create_directories(retained);
  EXPECT_EQ(source(retained).path, retained);
  EXPECT_EQ(source("/moved/volumes/pvc-1/").path, retained);
  EXPECT_EQ(source(retained).kind, Kind::kOwn);
  fs::create_directories(dir + "/backup/volumes/pvc-1");
  EXPECT_EQ(source(dir + "/backup/volumes/pvc-1").path, dir + "/backup/volumes/pvc-1");
  for (const std::string& other : {dir, dir + "/volumes", dir + "/volumes/..", dir + "/volumes/."})
    EXPECT_EQ(source(other).kind, Kind::kLocal) << "the node must not delete " << other;
  // Earlier releases created a directory of the volume's name.
  fs::create_directories(dir + "/volumes/pv");
  EXPECT_EQ(source(retained).path, retained);
  std::ofstream(dir + "/volumes/pv/file") << "data";
  EXPECT_EQ(source(retained).path, dir + "/volumes/pv");
}

TEST_F(PersistentData, LocalDirectoriesMustExist) {
  PersistentSource local{.path = dir + "/missing"};
  Status s = make_available(local, {});
  ASSERT_FALSE(s);
  EXPECT_THAT(s.error().message, HasSubstr("doesn't exist on this node"));
  EXPECT_FALSE(fs::exists(local.path));
}

TEST_F(PersistentData, UnmountingDeletesNoFiles) {
  fs::create_directories(dir + "/mounts/v");
  fs::create_directories(dir + "/mounts/empty");
  std::ofstream(dir + "/mounts/v/file") << "of a share that can't be unmounted";
  unmount_persistent(dir + "/mounts");
  EXPECT_TRUE(fs::exists(dir + "/mounts/v/file"));
  EXPECT_FALSE(fs::exists(dir + "/mounts/empty"));
}

TEST(VolumeDirectories, UnownedAndLostOnesAreFound) {
  auto created = [](const std::string& name, const std::string& node) {
    return object_of("persistentvolumes",
                     R"({"metadata":{"name":")" + name +
                         R"(","annotations":{"kubus.io/directory-created":"yes"},)"
                         R"("labels":{"kubernetes.io/hostname":")" +
                         node + R"("}},"spec":{}})");
  };
  auto found = storage::survey_directories(
      {"here", "newer", "retained"},
      {created("here", "n1"), created("gone", "n1"), created("elsewhere", "n2"),
       volume(R"("local":{"path":"/moved/volumes/retained/"})")},
      "n1");
  EXPECT_THAT(found.unowned, testing::ElementsAre("newer"));
  EXPECT_THAT(found.lost, testing::ElementsAre("gone"));
}

TEST(UsableVolumes, SaysWhyNot) {
  auto pod = [](const char* phase) {
    return object_of("pods", R"({"metadata":{"name":"p","uid":"u"},"status":{"phase":")" +
                                 std::string(phase) + R"("},"spec":{}})");
  };
  auto claim = [](const std::string& meta, const std::string& volume = "pv") {
    return object_of("persistentvolumeclaims",
                     R"({"metadata":{"name":"c","annotations":{"pv.kubernetes.io/bind-completed":)"
                     R"("yes"})" +
                         meta + R"(},"spec":{"volumeName":")" + volume + "\"}}");
  };
  auto why = [&](const Object& pod, const Object& claim, bool ephemeral = false) {
    auto found = usable_volume(pod, {"v", "c", ephemeral}, claim);
    return found ? *found : found.error().message;
  };
  const std::string deleted = R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")";
  EXPECT_EQ(why(pod("Pending"), {}), "persistentvolumeclaim \"c\" not found");
  EXPECT_EQ(why(pod("Pending"), claim("", "")), "persistentvolumeclaim \"c\" isn't bound");
  EXPECT_EQ(why(pod("Pending"), claim("")), "pv");
  EXPECT_EQ(why(pod("Pending"), claim(deleted)), "persistentvolumeclaim \"c\" is being deleted");
  EXPECT_EQ(why(pod("Running"), claim(deleted)), "pv") << "a container restarts";
  EXPECT_EQ(why(pod("Pending"), claim(""), true),
            "persistentvolumeclaim \"c\" was not created for the Pod");
}

}  // namespace
}  // namespace kubus::kubelet
