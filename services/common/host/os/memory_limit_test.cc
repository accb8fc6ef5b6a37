#include "services/common/host/os/memory_limit.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus {
namespace {

struct MemoryLimit : testing::Test {
  void SetUp() override {
    char name[] = "/tmp/kubus-memory-XXXXXX";
    root = mkdtemp(name);
  }
  void TearDown() override { std::filesystem::remove_all(root); }
  void put(const std::string& path, std::string_view text) const {
    ASSERT_TRUE(make_directories(std::filesystem::path(root + path).parent_path()));
    ASSERT_TRUE(write_file(root + path, text));
  }

  std::string root;
};

TEST_F(MemoryLimit, IsTheMachinesMemoryWithoutALowerOne) {
  uint64_t machine = memory_limit(root);
  EXPECT_GT(machine, uint64_t{100} << 20);
  put("/proc/self/cgroup", "4:memory:/a\n0::/a\n");
  put("/sys/fs/cgroup/a/memory.max", "max\n");
  put("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(memory_limit(root), machine);
}

TEST_F(MemoryLimit, IsTheLowestOfACgroupAndItsAncestors) {
  put("/proc/self/cgroup", "0::/a/b/c\n");
  put("/sys/fs/cgroup/a/memory.max", "4096\n");
  put("/sys/fs/cgroup/a/b/memory.max", "max\n");
  put("/sys/fs/cgroup/a/b/c/memory.max", "8192\n");
  EXPECT_EQ(memory_limit(root), 4096u);
}

TEST_F(MemoryLimit, IsFoundInAContainerWithCgroupsV1) {
  put("/proc/self/cgroup", "5:devices:/other\n4:memory:/containers/x\n");
  put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "4096\n");
  EXPECT_EQ(memory_limit(root), 4096u);
}

}  // namespace
}  // namespace kubus
