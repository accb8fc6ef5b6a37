#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>

#include "services/common/os/files.h"
#include "services/common/os/programs.h"

namespace kubus {
namespace {

struct Files : ::testing::Test {
  Files() { EXPECT_NE(::mkdtemp(dir.data()), nullptr); }
  ~Files() override {
    ::umask(old_umask);
    std::filesystem::remove_all(dir);
  }
  static struct stat info(const std::string& path) {
    struct stat out {};
    EXPECT_EQ(::stat(path.c_str(), &out), 0);
    return out;
  }
  std::string dir = ::testing::TempDir() + "kubus-os-XXXXXX";
  mode_t old_umask = ::umask(077);
};

TEST_F(Files, OnlyAnAtomicWriteReplacesTheInodeAndOnlyAnExactModeIgnoresTheUmask) {
  std::string path = dir + "/a";
  ASSERT_TRUE(write_in_place(path, "a long first text"));
  EXPECT_EQ(info(path).st_mode & 0777, 0600U);
  ino_t first = info(path).st_ino;
  ASSERT_TRUE(write_in_place(path, "one\n\ntwo"));
  EXPECT_EQ(info(path).st_ino, first);
  EXPECT_EQ(read_lines(path), (std::vector<std::string>{"one", "", "two"}));
  ASSERT_TRUE(write_file(path, std::string("a\0b", 3)));
  EXPECT_NE(info(path).st_ino, first);
  EXPECT_EQ(info(path).st_mode & 0777, 0644U);
  EXPECT_EQ(read_or_empty(path), std::string("a\0b", 3));
  EXPECT_FALSE(exists(path + ".new"));
}

TEST_F(Files, AFailureNamesThePathAndKeepsTheOldContent) {
  std::string path = dir + "/a";
  EXPECT_EQ(read_file(path).error().message, "cannot read " + path + ": No such file or directory");
  EXPECT_EQ(read_or_empty(path), "");
  EXPECT_EQ(sync_file(path).error().code, Code::kUnavailable);
  ASSERT_TRUE(write_file(path, "old"));
  ASSERT_TRUE(make_durable_directory(path + ".new"));
  EXPECT_EQ(write_file(path, "new").error().message,
            "cannot write " + path + ".new: Is a directory");
  EXPECT_EQ(read_or_empty(path), "old");
}

TEST(Programs, ReturnsTheStatusAndTheChosenOutput) {
  std::vector<std::string> argv{"sh", "-c", "echo out; echo err >&2; exit 3"};
  EXPECT_EQ(WEXITSTATUS(run_program(argv)->status), 3);
  EXPECT_EQ(run_program(argv)->output, "out\nerr");
  EXPECT_EQ(run_program(argv, Capture::kStdout)->output, "out");
  EXPECT_EQ(run_program(argv, Capture::kNothing)->output, "");
  std::string more_than_a_pipe_holds(1 << 20, 'x');
  EXPECT_EQ(run_program({"cat"}, Capture::kBoth, more_than_a_pipe_holds)->output,
            more_than_a_pipe_holds);
  EXPECT_EQ(run_program({"/no/program"}).error().code, Code::kUnavailable);
  EXPECT_EQ(exec_program({"/no/program"}).message,
            "cannot start /no/program: No such file or directory");
}

}  // namespace
}  // namespace kubus
