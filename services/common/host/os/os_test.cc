#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"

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

TEST_F(Files, ARemovalEntersNoMountAndFollowsNoLink) {
  if (::geteuid() != 0) GTEST_SKIP() << "mounts need root";
  std::string data = dir + "/data", pod = dir + "/a pod", point = pod + "/in/view";
  for (const std::string& each : {data, point, pod + "/own/deep"}) {
    ASSERT_TRUE(make_directories(each));
    ASSERT_TRUE(write_file(each + "/file", "x"));
  }
  std::filesystem::create_symlink(data, pod + "/link");
  ASSERT_EQ(::mount(data.c_str(), point.c_str(), nullptr, MS_BIND, nullptr), 0);
  EXPECT_TRUE(is_mount_root(point));
  EXPECT_FALSE(is_mount_root(data));
  EXPECT_FALSE(remove_outside_mounts(point));
  EXPECT_FALSE(remove_outside_mounts(pod));
  EXPECT_FALSE(exists(pod + "/own") || exists(pod + "/link"));
  EXPECT_TRUE(unmount_below(pod));
  EXPECT_TRUE(remove_outside_mounts(pod));
  EXPECT_FALSE(exists(pod));
  EXPECT_TRUE(remove_outside_mounts(pod + "/absent"));
  EXPECT_EQ(read_or_empty(data + "/file"), "x");
}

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
