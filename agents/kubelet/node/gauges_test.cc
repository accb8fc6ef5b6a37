#include "agents/kubelet/node/gauges.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "services/common/host/system/cgroups.h"

namespace kubus::kubelet {
namespace {

TEST(Gauges, ThisMachineHasSomeOfEverything) {
  auto gauges = make_gauges(testing::TempDir());
  Readings r = gauges->read(testing::TempDir());
  for (size_t i = 0; i < kSignals; ++i) {
    const Gauge& gauge = r.gauges[i];
    if (gauge.total == 0) continue;  // some file systems don't count inodes
    EXPECT_GT(gauge.available, 0) << i;
    EXPECT_LE(gauge.available, gauge.total) << i;
  }
  EXPECT_GT(r.of(Signal::kMemory).total, 0);
  EXPECT_GT(r.of(Signal::kPids).total, 0);
  EXPECT_TRUE(r.one_disk);
  EXPECT_EQ(gauges->read("").of(Signal::kImageDisk).total, 0);
}

TEST(Gauges, FilesAreCounted) {
  std::string dir = testing::TempDir() + "gauges-XXXXXX";
  ASSERT_NE(::mkdtemp(dir.data()), nullptr);
  std::filesystem::create_directory(dir + "/logs");
  std::ofstream(dir + "/logs/0.log") << std::string(100'000, 'x');
  std::filesystem::create_symlink("/", dir + "/root");
  auto gauges = make_gauges(dir);
  FileUse use = gauges->files_below(dir);
  EXPECT_EQ(use.inodes, 4);
  EXPECT_GE(use.bytes, 100'000);
  EXPECT_LT(use.bytes, 200'000);
  EXPECT_EQ(gauges->files_below(dir + "/absent").inodes, 0);
  std::filesystem::remove_all(dir);
}

TEST(Gauges, ContainersAreFoundInCgroups) {
  std::string id(64, 'a');
  EXPECT_EQ(container_id_in("12:pids:/k8s.io/" + id + "\n1:name=systemd:/\n"), id);
  EXPECT_EQ(container_id_in("0::/kubepods.slice/cri-containerd-" + id + ".scope\n"), id);
  EXPECT_EQ(container_id_in("0::/system.slice/cron.service\n"), "");
  EXPECT_EQ(container_id_in("0::/" + id + "a\n"), "");
}

}  // namespace
}  // namespace kubus::kubelet
