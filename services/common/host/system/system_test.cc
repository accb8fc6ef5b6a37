#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "services/common/host/system/cgroups.h"
#include "services/common/host/system/distribution.h"
#include "services/common/host/system/kernel.h"

namespace kubus {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

// A directory in place of a machine's root.
struct System : ::testing::Test {
  System() { EXPECT_NE(::mkdtemp(root.data()), nullptr); }
  ~System() override { fs::remove_all(root); }
  void write(const std::string& path, const std::string& text) const {
    fs::create_directories(fs::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  }
  // A line for each lack of the cgroups.
  std::string lacks() const {
    std::string out;
    for (const KernelLack& lack : check_cgroups(root))
      out.append(lack.stops_pods ? "stop: " : "warn: ").append(lack.what).append("\n");
    return out;
  }
  std::string root = ::testing::TempDir() + "kubus-system-XXXXXX";
};

TEST_F(System, OsReleaseValuesLoseTheirQuotes) {
  EXPECT_EQ(os_release_value("ID", root), "");
  write("/usr/lib/os-release", "NAME=\"Some OS\"\nXID=other\nID=some\nEMPTY=\nSINGLE='a b'\n");
  EXPECT_EQ(os_release_value("NAME", root), "Some OS");
  EXPECT_EQ(os_release_value("ID", root), "some");
  EXPECT_EQ(os_release_value("EMPTY", root), "");
  EXPECT_EQ(os_release_value("SINGLE", root), "a b");
  EXPECT_EQ(os_release_value("NONE", root), "");
}

TEST_F(System, RemediesFitTheDistribution) {
  EXPECT_EQ(how_to_install("rclone", root), "install this system's package of rclone");
  write("/etc/os-release", "ID=linuxmint\nID_LIKE=\"ubuntu debian\"\n");
  EXPECT_EQ(how_to_install("rclone", root), "run `apt-get install rclone`");
  EXPECT_THAT(how_to_load_module("vxlan", root), HasSubstr("install linux-modules-extra-"));
  write("/etc/os-release", "ID=\"rocky\"\nID_LIKE=\"rhel centos\"\n");
  EXPECT_EQ(how_to_install("rclone", root), "run `dnf install rclone`");
  write("/etc/os-release", "ID=opensuse-leap\nID_LIKE=\"suse opensuse\"\n");
  EXPECT_EQ(how_to_install("apparmor", root), "run `zypper install apparmor-parser`");
  write("/etc/os-release", "ID=alpine\n");
  EXPECT_EQ(how_to_install("containernetworking-plugins", root), "run `apk add cni-plugins`");
  EXPECT_THAT(how_to_mount_cgroups(root), HasSubstr("rc-service cgroups start"));
}

TEST_F(System, TheRemedyForAControllerFitsTheBootLoader) {
  write("/proc/cmdline", "quiet cgroup_disable=cpuset,memory\n");
  EXPECT_THAT(how_to_enable_controller("cpu", root), HasSubstr("a kernel that has it"));
  EXPECT_EQ(how_to_enable_controller("memory", root),
            "remove cgroup_disable=cpuset,memory from the kernel's command line, and reboot");
  write("/etc/os-release", "ID=fedora\n");
  EXPECT_THAT(how_to_enable_controller("memory", root), HasSubstr("grubby"));
  write("/etc/os-release", "ID=debian\n");
  write("/etc/default/grub", "");
  EXPECT_THAT(how_to_enable_controller("memory", root), HasSubstr("update-grub"));
  write("/boot/firmware/cmdline.txt", "");
  EXPECT_EQ(how_to_enable_controller("memory", root),
            "add cgroup_enable=memory to the line in /boot/firmware/cmdline.txt, and reboot");
}

TEST_F(System, PodsNeedTheControllerOfCpuButNotOfMemory) {
  EXPECT_EQ(lacks(), "stop: no cgroups are mounted at /sys/fs/cgroup\n");
  EXPECT_FALSE(find_controllers(root + kCgroups).lacks_memory());
  write("/sys/fs/cgroup/cpu,cpuacct/cgroup.procs", "");
  write("/sys/fs/cgroup/memory/cgroup.procs", "");
  EXPECT_EQ(lacks(), "stop: the cgroup controller devices is missing, so no container can start\n");
  write("/sys/fs/cgroup/cgroup.controllers", "cpuset memory\n");
  EXPECT_EQ(lacks(), "stop: the cgroup controller cpu is missing, so no container can start\n");
  write("/sys/fs/cgroup/cgroup.controllers", "cpu pids\n");
  EXPECT_EQ(lacks(),
            "warn: the cgroup controller memory is missing, so memory limits aren't enforced\n");
  EXPECT_TRUE(find_controllers(root + kCgroups).lacks_memory());
  write("/sys/fs/cgroup/cgroup.controllers", "cpu memory\n");
  EXPECT_EQ(lacks(), "");
}

TEST_F(System, ResidentMemoryFollowsWhatProcessesTouch) {
  constexpr uint64_t kBytes = 64 << 20;
  write("/cgroup.procs", std::to_string(::getpid()));
  ResidentMemory before = resident_memory(root);
  std::string filled(kBytes, 'x');
  ResidentMemory after = resident_memory(root);
  EXPECT_GT(after.anonymous_bytes, before.anonymous_bytes + filled.rfind('x') / 2);
  EXPECT_GT(after.bytes, after.anonymous_bytes);
}

TEST(CheckNetwork, LeavesThisNetworkAsItWas) {
  if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
  const fs::path network = fs::read_symlink("/proc/thread-self/ns/net");
  for (const KernelLack& lack : check_network({.bridge = true, .nftables = true, .vxlan = true}))
    EXPECT_FALSE(lack.stops_pods) << lack.what;
  EXPECT_EQ(fs::read_symlink("/proc/thread-self/ns/net"), network);
  EXPECT_FALSE(fs::exists("/proc/sys/net/ipv4/conf/veth0"));
}

}  // namespace
}  // namespace kubus
