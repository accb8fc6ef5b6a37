#include "agents/machine/setup/usual_paths.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace fs = std::filesystem;

class UsualPathsTest : public testing::Test {
 protected:
  UsualPathsTest() {
    dir_ = testing::TempDir() + "usual-XXXXXX";
    EXPECT_NE(::mkdtemp(dir_.data()), nullptr);
    layout_ = {dir_ + "/state"};
    paths_ = {dir_ + "/log", dir_ + "/kubelet"};
  }
  ~UsualPathsTest() override { fs::remove_all(dir_); }

  static void put(const fs::path& file) {
    fs::create_directories(file.parent_path());
    ASSERT_TRUE(write_file(file, "text"));
  }

  std::string dir_;
  Layout layout_;
  UsualPaths paths_;
};

TEST_F(UsualPathsTest, AreTakenAndGivenUpWithoutLosingLogs) {
  fs::create_directories(paths_.kubelet + "/device-plugins");  // by a hostPath volume
  ASSERT_TRUE(take_usual_paths(layout_, paths_));
  EXPECT_TRUE(fs::equivalent(paths_.kubelet + "/plugins", layout_.kubelet() + "/plugins"));
  std::string shown = paths_.logs + "/pods/ns_web_u1", own = layout_.kubelet() + "/pods/u1/logs";
  put(shown + "/c/0.log");
  put(layout_.kubelet() + "/pods/u1/hosts");
  fs::create_directory_symlink(shown, own);
  fs::create_symlink(shown + "/c/0.log", paths_.logs + "/containers/web_ns_c-1.log");
  EXPECT_TRUE(take_usual_paths(layout_, paths_)) << "after a restart";
  EXPECT_TRUE(has_usual_logs(layout_, paths_));

  Layout other{dir_ + "/other"};
  EXPECT_FALSE(take_usual_paths(other, paths_));
  ASSERT_TRUE(give_up_usual_paths(other, paths_));
  EXPECT_TRUE(has_usual_logs(layout_, paths_));

  ASSERT_TRUE(give_up_usual_paths(layout_, paths_));
  EXPECT_TRUE(fs::is_empty(paths_.logs));
  EXPECT_FALSE(fs::is_symlink(paths_.kubelet));
  EXPECT_EQ(*read_file(own + "/c/0.log"), "text");
}

TEST_F(UsualPathsTest, StayWithAnotherKubelet) {
  put(paths_.kubelet + "/pki/kubelet.crt");
  EXPECT_EQ(take_usual_paths(layout_, paths_).error().code, Code::kConflict);
  EXPECT_FALSE(fs::exists(paths_.logs));
  ASSERT_TRUE(give_up_usual_paths(layout_, paths_));
  EXPECT_TRUE(fs::exists(paths_.kubelet + "/pki/kubelet.crt"));
}

TEST_F(UsualPathsTest, LogsStayWithAKubeletThatHasItsStateElsewhere) {
  put(paths_.logs + "/pods/ns_web_u1/c/0.log");
  EXPECT_EQ(take_usual_paths(layout_, paths_).error().code, Code::kConflict);
  EXPECT_FALSE(has_usual_logs(layout_, paths_));
  ASSERT_TRUE(give_up_usual_paths(layout_, paths_));
  EXPECT_TRUE(fs::exists(paths_.logs + "/pods/ns_web_u1/c/0.log"));
}

TEST_F(UsualPathsTest, AreNotForAClusterInAnotherHome) {
  EXPECT_FALSE(is_default_cluster({dir_ + "/.kubus/default"}));
}

}  // namespace
}  // namespace kubus::machine
