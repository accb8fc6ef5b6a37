#include "services/common/host/node/kept_file.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <fstream>

namespace kubus::agents {
namespace {

TEST(KeptFile, IsReadOnlyIfItIsUndamaged) {
  std::string path = testing::TempDir() + "kept/file";
  std::filesystem::remove_all(testing::TempDir() + "kept");
  EXPECT_FALSE(read_kept_file(path, 100));
  ASSERT_TRUE(write_kept_file(path, "one"));
  ASSERT_TRUE(write_kept_file(path, "other"));
  EXPECT_EQ(read_kept_file(path, 5), "other");
  EXPECT_FALSE(read_kept_file(path, 4)) << "too large";
  std::fstream(path, std::ios::in | std::ios::out | std::ios::binary).seekp(16).put('x');
  EXPECT_FALSE(read_kept_file(path, 100)) << "damaged";
  std::filesystem::remove_all(testing::TempDir() + "kept");
}

}  // namespace
}  // namespace kubus::agents
