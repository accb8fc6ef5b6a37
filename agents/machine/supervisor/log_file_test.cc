#include "agents/machine/supervisor/log_file.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

struct LogFileTest : testing::Test {
  void SetUp() override {
    char name[] = "/tmp/kubus-log-XXXXXX";
    dir = mkdtemp(name);
  }
  void TearDown() override { std::filesystem::remove_all(dir); }
  // The content of the file; "none" if there is none.
  std::string text(const std::string& suffix = "") const {
    auto out = read_file(dir + "/a.log" + suffix);
    return out ? *out : "none";
  }

  std::string dir;
};

TEST_F(LogFileTest, TheOldestFileIsDropped) {
  LogFile log(dir + "/a.log", {.max_bytes = 4, .files = 3});
  for (const char* line : {"one\n", "two\n", "three\n", "four\n"}) log.write(line);
  EXPECT_EQ(text(), "four\n");
  EXPECT_EQ(text(".1"), "three\n");
  EXPECT_EQ(text(".2"), "two\n");
  EXPECT_EQ(text(".3"), "none");
}

TEST_F(LogFileTest, ALineInPartsStaysInOneFile) {
  LogFile log(dir + "/a.log", {.max_bytes = 4, .files = 3});
  for (const char* part : {"long ", "li", "ne\nnext", " line", "\n", "last\n"}) log.write(part);
  EXPECT_EQ(text(".2"), "long line\n");
  EXPECT_EQ(text(".1"), "next line\n");
  EXPECT_EQ(text(), "last\n");
}

TEST_F(LogFileTest, OutputWithoutLineEndsIsRotatedToo) {
  LogFile log(dir + "/a.log", {.max_bytes = 4, .files = 2});
  for (int i = 0; i < 50; ++i) log.write(std::string(100'000, '.'));
  EXPECT_LT(text().size() + text(".1").size(), 2'300'000u);
}

TEST_F(LogFileTest, ARemovedFileIsCreatedAgain) {
  LogFile log(dir + "/a.log", {});
  log.write("one\n");
  std::filesystem::remove(dir + "/a.log");
  log.write("two\n");
  EXPECT_EQ(text(), "two\n");
}

}  // namespace
}  // namespace kubus::machine
