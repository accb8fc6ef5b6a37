#include "agents/kubelet/cri/unified.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

namespace kubus::kubelet::cri {
namespace {

TEST(UnifiedSettings, DependOnTheKernel) {
  std::string root = testing::TempDir() + "cgroups-XXXXXX";
  ASSERT_TRUE(::mkdtemp(root.data()));
  EXPECT_EQ(unified_settings(root), Labels());
  std::ofstream(root + "/cgroup.controllers") << "cpu memory";
  std::filesystem::create_directory(root + "/init.scope");
  EXPECT_EQ(unified_settings(root), Labels({{"memory.oom.group", "1"}}));
  std::ofstream(root + "/init.scope/memory.swap.max") << "max";
  EXPECT_EQ(unified_settings(root), Labels({{"memory.oom.group", "1"}, {"memory.swap.max", "0"}}));
  std::ofstream(root + "/cgroup.controllers") << "cpu pids";
  EXPECT_EQ(unified_settings(root), Labels());
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace kubus::kubelet::cri
