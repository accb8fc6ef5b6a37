#include "agents/kubelet/pods/pod_cgroup.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

// Directories in place of the kernel's.
class PodCgroup : public testing::Test {
 protected:
  PodCgroup() {
    root_ = testing::TempDir() + "cgroups-XXXXXX";
    ::mkdtemp(root_.data());
  }
  ~PodCgroup() override { fs::remove_all(root_); }
  std::string read(const std::string& file) const {
    std::string line;
    std::getline(std::ifstream(root_ + file) >> std::ws, line);
    return line;
  }

  std::string root_;
  Resources half_ = {100'000, 50'000, 512, 1 << 20};
};

TEST_F(PodCgroup, WithOneHierarchyForEachController) {
  ASSERT_TRUE(create_pod_cgroup("u", half_, root_));
  EXPECT_EQ(read("/cpu/kubus/u/cpu.shares"), "512");
  EXPECT_EQ(read("/cpu/kubus/u/cpu.cfs_quota_us"), "50000");
  EXPECT_EQ(read("/memory/kubus/u/memory.limit_in_bytes"), "1048576");
  fs::remove_all(root_ + "/cpu/kubus/u");
  fs::create_directories(root_ + "/cpu/kubus/u");
  remove_pod_cgroup("u", root_);
  EXPECT_FALSE(fs::exists(root_ + "/cpu/kubus"));
}

TEST_F(PodCgroup, WithTheUnifiedHierarchy) {
  std::ofstream(root_ + "/cgroup.controllers") << "cpu memory";
  ASSERT_TRUE(create_pod_cgroup("u", half_, root_));
  EXPECT_EQ(read("/kubus/cgroup.subtree_control"), "+cpu +memory");
  EXPECT_EQ(read("/kubus/u/cpu.max"), "50000 100000");
  EXPECT_EQ(read("/kubus/u/cpu.weight"), "20");
  EXPECT_EQ(read("/kubus/u/memory.max"), "1048576");
}

TEST_F(PodCgroup, WithoutTheMemoryController) {
  std::ofstream(root_ + "/cgroup.controllers") << "cpu pids";
  ASSERT_TRUE(create_pod_cgroup("u", half_, root_));
  EXPECT_EQ(read("/kubus/cgroup.subtree_control"), "+cpu");
  EXPECT_EQ(read("/kubus/u/cpu.max"), "50000 100000");
  EXPECT_FALSE(fs::exists(root_ + "/kubus/u/memory.max"));
}

}  // namespace
}  // namespace kubus::kubelet
