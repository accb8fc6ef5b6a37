// The ConfigMaps and Secrets of Pods, while they change.
#include <fstream>

#include "agents/kubelet/kubelet_fixture.h"
#include "agents/kubelet/volumes/ownership.h"
#include "agents/kubelet/volumes/volumes.h"
#include "services/common/host/os/mounts.h"

namespace kubus::kubelet {
namespace {

class KubeletSources : public KubeletTest {
 protected:
  ~KubeletSources() override { EXPECT_TRUE(unmount_below(dir_)); }

  void put(const char* resource, const char* value) {
    store_.put(kind(resource), "default",
               json::object{{"metadata", {{"name", "s"}}}, {"data", {{"X", value}}}});
  }
  std::string volume(const std::string& name) const {
    Object found = store_.find(pod(name));
    return volume_directory(dir_ + "/pods/" + std::string(found.uid()) + "/volumes",
                            *volume_named(found, "v"));
  }
  std::string file(const std::string& name) const {
    std::string text;
    std::ifstream(volume(name) + "/X") >> text;
    return text;
  }
  bool file_becomes(const std::string& name, const std::string& text) {
    return world_.run_until([&] { return file(name) == text; }, seconds(60));
  }

  static constexpr const char* kWithConfig = R"({"volumes":[{"name":"v","configMap":{"name":"s"}}],
      "containers":[{"name":"c","image":"web:1","envFrom":[{"configMapRef":{"name":"s"}}]}]})";
  static constexpr const char* kWithSecret = R"({"containers":[{"name":"c","image":"web:1"}],
      "volumes":[{"name":"v","secret":{"secretName":"s"}}]})";
};

TEST_F(KubeletSources, AChangeWhileNoPodRefersToItReachesTheNextPod) {
  for (const char* value : {"one", "two"}) {
    put("configmaps", value);
    create(value, kWithConfig);
    ASSERT_TRUE(becomes(value, "Running"));
    EXPECT_EQ(file(value), value);
    EXPECT_EQ(runtime_.configs().at("c").environment.at(0).second, value);
    mark_deleted(value, 1);
    ASSERT_TRUE(goes(value));
  }
}

TEST_F(KubeletSources, ADeletedSecretIsNotUsedAgain) {
  put("secrets", "b25l");
  create("a", kWithSecret);
  ASSERT_TRUE(becomes("a", "Running"));
  store_.erase(pod("a"));
  store_.erase({&kind("secrets"), "default", "s"});
  create("b", kWithSecret);
  EXPECT_TRUE(waits_for("b", "doesn't exist"));
}

TEST_F(KubeletSources, ANoticeThatOvertakesAReadCounts) {
  put("configmaps", "one");
  create("a", kWithConfig);
  ASSERT_TRUE(becomes("a", "Running"));
  store_.refer("n1", {&kind("configmaps"), "default", "s"});
  store_.answer_after(std::chrono::milliseconds(500));
  put("configmaps", "two");
  world_.run_for(std::chrono::milliseconds(200));
  put("configmaps", "three");
  EXPECT_TRUE(file_becomes("a", "three"));
}

TEST_F(KubeletSources, NoticesThatWereCompactedAreMadeUpFor) {
  put("configmaps", "one");
  create("a", kWithConfig);
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(5));
  store_.refer("n1", {&kind("configmaps"), "default", "s"});
  host_.set_connected(false);
  put("configmaps", "two");
  store_.compact(store_.revision());
  world_.run_for(seconds(5));
  host_.set_connected(true);
  EXPECT_TRUE(file_becomes("a", "two"));
}

TEST_F(KubeletSources, AReadThatFailsAfterANoticeIsRepeated) {
  put("configmaps", "one");
  create("a", kWithConfig);
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(5));
  store_.refer("n1", {&kind("configmaps"), "default", "s"});
  store_.refuse(true);
  put("configmaps", "two");
  world_.run_for(seconds(120));
  EXPECT_EQ(file("a"), "one");
  store_.refuse(false);
  EXPECT_TRUE(file_becomes("a", "two"));
}

TEST_F(KubeletSources, NewSecretVolumesAreInMemoryAndReturnAfterARebootWithoutABus) {
  if (::geteuid() != 0) GTEST_SKIP() << "mounts need root";
  put("secrets", "b25l");
  store_.refer("n1", {&kind("secrets"), "default", "s"});
  create("old", kWithSecret);
  ASSERT_TRUE(becomes("old", "Running"));
  kubelet_.reset();
  may_mount_ = true;
  start();
  create("new", kWithSecret);
  ASSERT_TRUE(becomes("new", "Running"));
  put("secrets", "dHdv");
  ASSERT_TRUE(file_becomes("old", "two") && file_becomes("new", "two"));
  EXPECT_TRUE(is_mounted(volume("new")));
  EXPECT_FALSE(is_mounted(volume("old"))) << "its container would miss all later changes";
  world_.run_for(seconds(2));
  kubelet_.reset();
  ASSERT_TRUE(unmount_below(dir_));
  runtime_.wipe();
  EXPECT_EQ(file("new"), "");
  host_.set_connected(false);
  start();
  ASSERT_TRUE(world_.run_until([&] { return runtime_.running() == 2; }, seconds(60)));
  EXPECT_EQ(file("new"), "two");
  EXPECT_TRUE(is_mounted(volume("new")));
}

TEST_F(KubeletSources, WithoutAStoreTheEncryptedCopyOfATokenIsUsed) {
  create("a", R"({"containers":[{"name":"c","image":"web:1"}],"volumes":[{"name":"v",
      "projected":{"sources":[{"serviceAccountToken":{"path":"X"}}]}}]})");
  ASSERT_TRUE(waits_for("a", "no service account token"));
  world_.run_for(seconds(1));
  kubelet_.reset();
  std::string copy =
      dir_ + "/pods/" + std::string(store_.find(pod("a")).uid()) + "/volumes/.tokens/0";
  ASSERT_TRUE(LastKnown(host_.ports(), dir_ + "/known").write_secret(copy, "t1"));
  host_.set_connected(false);
  start();
  EXPECT_TRUE(file_becomes("a", "t1"));
}

}  // namespace
}  // namespace kubus::kubelet
