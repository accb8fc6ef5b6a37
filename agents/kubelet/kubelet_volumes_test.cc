// Pods with claims, and the directories of this node's volumes.
#include <fstream>

#include "agents/kubelet/kubelet_fixture.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "agents/kubelet/volumes/views.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

class KubeletVolumes : public KubeletTest {
 protected:
  void claim(const std::string& name, const std::string& volume) {
    store_.put(kind("persistentvolumeclaims"), "default",
               json::parse(R"({"metadata":{"name":")" + name +
                           R"(","annotations":{"pv.kubernetes.io/bind-completed":"yes"}},"spec":)"
                           R"({"volumeName":")" +
                           volume + "\"}}"));
  }
  void volume(const std::string& name, const std::string& meta = "",
              const std::string& policy = "Delete") {
    store_.put(kind("persistentvolumes"), "",
               json::parse(R"({"metadata":{"name":")" + name +
                           R"(","labels":{"kubernetes.io/hostname":"n1"},"annotations":)"
                           R"({"pv.kubernetes.io/provisioned-by":"kubus.io/local"},"finalizers":)"
                           R"(["kubus.io/directory"])" +
                           meta + R"(},"spec":{"persistentVolumeReclaimPolicy":")" + policy +
                           R"(","capacity":{"storage":"1Gi"},"local":{"path":"/old/volumes/)" +
                           name + "\"}}}"));
  }
  void pod_using(const std::string& name, const std::string& claim) {
    create(name, R"({"containers":[{"name":"c","image":"web:1","volumeMounts":[{"name":"v",)"
                 R"("mountPath":"/data"}]}],"volumes":[{"name":"v","persistentVolumeClaim":)"
                 R"({"claimName":")" +
                     claim + R"("}}]})");
  }
  std::string volumes_of_pod(const std::string& name) const {
    return dir_ + "/pods/" + std::string(store_.find(pod(name)).uid()) + "/volumes";
  }
  std::string event(std::string_view reason) {
    for (const auto& [key, object] : store_.state().objects()) {
      if (key.kind == &kind("events") && object.field("reason") == reason)
        return object.field("message").value_or("");
    }
    return "";
  }
  bool has_finalizer(const std::string& name) {
    Object o = store_.find({&kind("persistentvolumes"), "", name});
    return o && storage::has_finalizer(o, storage::kDirectoryFinalizer);
  }
};

const char kDeleted[] = R"(,"deletionTimestamp":"2026-01-01T00:00:00Z")";

TEST_F(KubeletVolumes, AClaimIsADirectoryThatOutlivesThePod) {
  volume("pv");
  claim("data", "pv");
  pod_using("a", "data");
  ASSERT_TRUE(becomes("a", "Running"));
  std::string directory = dir_ + "/volumes/pv";
  bool mounted = false;
  for (const auto& [id, config] : runtime_.configs()) {
    for (const Mount& m : config.mounts)
      mounted |= m.container_path == "/data" && m.host_path == directory;
  }
  EXPECT_TRUE(mounted);
  std::ofstream(directory + "/file") << "data";
  mark_deleted("a", 1);
  ASSERT_TRUE(goes("a"));
  EXPECT_TRUE(std::filesystem::exists(directory + "/file"));
}

TEST_F(KubeletVolumes, ALostDirectoryIsNotReplacedByAnEmptyOne) {
  volume("pv");
  claim("data", "pv");
  world_.run_for(seconds(5));
  Object recorded = store_.find({&kind("persistentvolumes"), "", "pv"});
  EXPECT_TRUE(recorded.annotation(storage::kDirectoryCreated));
  EXPECT_EQ(event("VolumeEmpty"), "");
  std::string directory = dir_ + "/volumes/pv";
  kubelet_.reset();
  ASSERT_TRUE(std::filesystem::remove(directory));
  start();
  pod_using("a", "data");
  world_.run_for(seconds(20));
  EXPECT_NE(event("FailedMount").find(directory + " is gone"), std::string::npos);
  EXPECT_EQ(runtime_.running(), 0u);
  EXPECT_FALSE(std::filesystem::exists(directory));
  std::filesystem::create_directory(directory);
  world_.run_for(seconds(300));
  EXPECT_TRUE(becomes("a", "Running"));
  EXPECT_EQ(store_.find(recorded.key()).revision(), recorded.revision()) << "written once";
}

TEST_F(KubeletVolumes, AContainerDoesNotRestartWithoutItsDirectory) {
  volume("pv");
  claim("data", "pv");
  pod_using("a", "data");
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(5));
  ASSERT_TRUE(std::filesystem::remove(dir_ + "/volumes/pv"));
  runtime_.end("c", 1);
  world_.run_for(seconds(60));
  EXPECT_NE(event("FailedMount").find("is gone"), std::string::npos);
  EXPECT_EQ(runtime_.running(), 0u);
}

TEST_F(KubeletVolumes, AnEmptyVolumeOfAnEarlierReleaseIsNamed) {
  kubelet_.reset();
  volume("pv");
  world_.run_for(seconds(700));
  start();
  world_.run_for(seconds(5));
  EXPECT_NE(event("VolumeEmpty").find("/volumes/pv has no files"), std::string::npos);
}

TEST_F(KubeletVolumes, APodWaitsForItsClaimAndSaysSo) {
  pod_using("a", "data");
  world_.run_for(seconds(5));
  EXPECT_EQ(event("FailedMount"), "volume \"v\": persistentvolumeclaim \"data\" not found");
  EXPECT_EQ(container("a").at("state").at("waiting").at("reason"), "ContainerCreating");
  volume("pv");
  claim("data", "pv");
  EXPECT_TRUE(becomes("a", "Running"));
}

TEST_F(KubeletVolumes, APodThatExceedsASizeLimitIsEvicted) {
  create("a", R"({"containers":[{"name":"c","image":"web:1"}],
                  "volumes":[{"name":"v","emptyDir":{"sizeLimit":"64Ki"}}]})");
  ASSERT_TRUE(becomes("a", "Running"));
  std::string file = volumes_of_pod("a") + "/kubernetes.io~empty-dir/v/x";
  std::ofstream(file) << std::string(1 << 14, 'x');
  world_.run_for(seconds(60));
  EXPECT_TRUE(phase_is("a", "Running"));
  std::ofstream(file) << std::string(1 << 17, 'x');
  ASSERT_TRUE(becomes("a", "Failed"));
  EXPECT_EQ(status("a").at("reason"), "Evicted");
  EXPECT_EQ(status("a").at("message"),
            "Usage of EmptyDir volume \"v\" exceeds the limit \"64Ki\". ");
  world_.run_for(seconds(5));
  EXPECT_EQ(event("Evicted"), std::string(status("a").at("message").as_string()));
  EXPECT_EQ(runtime_.running(), 0u);
  EXPECT_FALSE(std::filesystem::exists(file)) << "a finished Pod keeps no volumes";
}

TEST_F(KubeletVolumes, DeletesTheDirectoryWithTheVolume) {
  for (const char* name : {"pv", "kept"}) {
    std::filesystem::create_directories(dir_ + "/volumes/" + name);
    volume(name);
  }
  world_.run_for(seconds(2));
  EXPECT_TRUE(has_finalizer("pv"));
  // Also of volumes that were deleted while the kubelet was down.
  kubelet_.reset();
  volume("pv", kDeleted);
  volume("kept", kDeleted, "Retain");
  start();
  world_.run_for(seconds(5));
  EXPECT_FALSE(has_finalizer("pv"));
  EXPECT_FALSE(has_finalizer("kept"));
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/volumes/pv"));
  EXPECT_TRUE(std::filesystem::exists(dir_ + "/volumes/kept"));
}

TEST_F(KubeletVolumes, TheNextPodGetsTheClaimThatExistsThen) {
  for (const char* name : {"first", "second"}) {
    volume(name);
    claim("data", name);
    pod_using("a", "data");
    ASSERT_TRUE(becomes("a", "Running"));
    EXPECT_EQ(runtime_.configs().at("c").mounts.at(0).host_path, dir_ + "/volumes/" + name);
    mark_deleted("a", 1);
    ASSERT_TRUE(goes("a"));
    store_.erase({&kind("persistentvolumes"), "", name});
  }
}

TEST_F(KubeletVolumes, OtherUsersCannotEnterTheVolumesOfAnEarlierRelease) {
  namespace fs = std::filesystem;
  kubelet_.reset();
  for (const char* name : {"/pods", "/volumes"}) fs::permissions(dir_ + name, fs::perms(0755));
  start();
  for (const char* name : {"/pods", "/volumes", "/mounts"})
    EXPECT_EQ(fs::status(dir_ + name).permissions(), fs::perms(0700)) << name;
}

TEST_F(KubeletVolumes, AnImageVolumeWaitsForItsImage) {
  create("a", R"({"containers":[{"name":"c","image":"web:1"}],
                  "volumes":[{"name":"v","image":{"reference":"data:1","pullPolicy":"Always"}}]})");
  ASSERT_TRUE(waits_for("a", "ErrImagePull"));
  runtime_.add_to_registry("data:1");
  EXPECT_TRUE(waits_for("a", "no containerd is listening"));
  EXPECT_TRUE(runtime_.images().count("data:1"));
  EXPECT_EQ(runtime_.running(), 0u);
}

// The Pod "a" runs with a claim, on a kubelet that has created no views yet.
class KubeletViews : public KubeletVolumes {
 protected:
  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "mounts need root";
    volume("pv");
    claim("data", "pv");
    create("a", R"({"containers":[{"name":"c","image":"web:1","volumeMounts":[
        {"name":"e","mountPath":"/e"}]}],"volumes":[{"name":"e","emptyDir":{}},
        {"name":"v","persistentVolumeClaim":{"claimName":"data"}}]})");
    ASSERT_TRUE(becomes("a", "Running"));
    kubelet_.reset();
    may_mount_ = true;
    volumes_ = volumes_of_pod("a");
    view_ = volumes_ + "/kubernetes.io~local-volume/pv";
    ASSERT_TRUE(write_file(data_ + "/file", "data"));
  }
  void TearDown() override { EXPECT_TRUE(unmount_below(dir_)); }
  bool shows(const std::string& text) {
    return world_.run_until([&] { return read_or_empty(view_ + "/file") == text; }, seconds(60));
  }

  std::string data_ = dir_ + "/volumes/pv", volumes_, view_;
};

TEST_F(KubeletViews, APodOfAnEarlierReleaseGetsThemAndKeepsItsFiles) {
  std::string usual = volumes_ + "/kubernetes.io~empty-dir/e", old = volumes_ + "/e";
  std::filesystem::rename(usual, old);
  ASSERT_TRUE(write_file(old + "/file", std::string(100'000, 'x')));
  size_t before = runtime_.done().size();
  start();
  ASSERT_TRUE(shows("data"));
  EXPECT_TRUE(std::filesystem::equivalent(usual, old));
  EXPECT_TRUE(done_since(before).empty());
  ASSERT_TRUE(write_file(data_ + "/large", std::string(100'000, 'x')));
  EXPECT_LT(size_below(volumes_).bytes, 200'000) << "views take no space";
  runtime_.end("c", 1);
  ASSERT_TRUE(
      world_.run_until([&] { return runtime_.configs().at("c").attempt > 0; }, seconds(60)));
  EXPECT_EQ(runtime_.configs().at("c").mounts.at(0).host_path, old);
  EXPECT_EQ(mounts_below(dir_).size(), 2u);
  mark_deleted("a", 1);
  ASSERT_TRUE(goes("a"));
  EXPECT_FALSE(exists(volumes_));
  EXPECT_EQ(read_or_empty(data_ + "/file"), "data");
}

TEST_F(KubeletViews, MountsThatACrashHasLeftKeepTheirFiles) {
  start();
  ASSERT_TRUE(shows("data"));
  kubelet_.reset();
  std::string elsewhere = volumes_ + "/../unknown";
  ASSERT_TRUE(show_directory(data_, elsewhere));
  store_.erase(pod("a"));
  start();
  EXPECT_TRUE(
      world_.run_until([&] { return std::filesystem::is_empty(dir_ + "/pods"); }, seconds(120)));
  EXPECT_EQ(read_or_empty(data_ + "/file"), "data");
}

TEST_F(KubeletViews, FollowADirectoryThatWasReplaced) {
  start();
  ASSERT_TRUE(shows("data"));
  std::filesystem::remove_all(data_);
  runtime_.end("c", 1);
  ASSERT_TRUE(waits_for("a", "is gone"));
  ASSERT_TRUE(make_directories(data_));
  ASSERT_TRUE(write_file(data_ + "/file", "copy"));
  EXPECT_TRUE(shows("copy"));
}

}  // namespace
}  // namespace kubus::kubelet
