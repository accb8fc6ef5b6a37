#include "agents/kubelet/options.h"

#include <gtest/gtest.h>

namespace kubus::kubelet {
namespace {

Result<ProgramOptions> read(std::vector<std::string> more) {
  Options options;
  declare_options(&options);
  more.insert(more.end(),
              {"--node", "n", "--state", testing::TempDir(), "--runtime-endpoint", "unix:///x"});
  auto values = options.parse(more);
  return values ? read_options(*values) : Result<ProgramOptions>(values.error());
}

TEST(KubeletOptions, ThresholdsHaveTheDefaultsOfKubernetes) {
  auto options = read({});
  ASSERT_TRUE(options) << options.error().message;
  const ReclaimOptions& reclaim = options->kubelet.reclaim;
  EXPECT_EQ(reclaim.thresholds.size(), kSignals);
  EXPECT_EQ(reclaim.hold_pressure, std::chrono::minutes(5));
  EXPECT_EQ(reclaim.first_hold, std::chrono::seconds(20));
  EXPECT_EQ(reclaim.min_image_age, std::chrono::minutes(2));
  EXPECT_EQ(reclaim.image_high, 85);
  EXPECT_EQ(reclaim.image_low, 80);
  EXPECT_TRUE(read({"--eviction-hard", ""})->kubelet.reclaim.thresholds.empty());
}

TEST(KubeletOptions, SoftThresholds) {
  auto options = read({"--eviction-soft=memory.available<10%",
                       "--eviction-soft-grace-period=memory.available=1m30s",
                       "--eviction-max-pod-grace-period=-1",
                       "--eviction-minimum-reclaim=memory.available=100Mi"});
  ASSERT_TRUE(options) << options.error().message;
  const ReclaimOptions& reclaim = options->kubelet.reclaim;
  ASSERT_EQ(reclaim.thresholds.size(), kSignals + 1);
  EXPECT_EQ(reclaim.thresholds.back().grace, std::chrono::seconds(90));
  EXPECT_EQ(reclaim.thresholds.back().minimum_reclaim.of(0), 100 << 20);
  EXPECT_EQ(reclaim.max_pod_grace, -1);
}

TEST(KubeletOptions, ErrorsNameTheOption) {
  auto message = [](const char* option) { return read({option}).error().message; };
  EXPECT_NE(message("--eviction-hard=memory<1Gi").find("--eviction-hard"), std::string::npos);
  EXPECT_NE(message("--eviction-soft=memory.available<1Gi").find("--eviction-soft-grace-period"),
            std::string::npos);
  EXPECT_NE(message("--eviction-pressure-transition-period=5").find("must be a duration"),
            std::string::npos);
  EXPECT_NE(message("--image-gc-high-threshold=80").find("must be below"), std::string::npos);
}

TEST(KubeletOptions, LogLimits) {
  EXPECT_EQ(read({})->kubelet.logs.file_bytes, LogLimits().file_bytes);
  auto options = read({"--container-log-max-size=1Mi", "--container-log-max-files=3"});
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->kubelet.logs.file_bytes, 1u << 20);
  EXPECT_EQ(options->kubelet.logs.files, 3u);
  for (const char* bad : {"--container-log-max-size=big", "--container-log-max-size=0",
                          "--container-log-max-files=1"})
    EXPECT_NE(read({bad}).error().message.find("container-log-max"), std::string::npos) << bad;
}

TEST(KubeletOptions, OnlySysctlsOfNamespacesCanBeAllowed) {
  EXPECT_EQ(
      read({"--allowed-unsafe-sysctls=net/core/*,kernel.msgmax"})->kubelet.sysctls.allowed_unsafe,
      (std::vector<std::string>{"net.core.*", "kernel.msgmax"}));
  for (const char* name : {"*", "kernel.*", "vm.swappiness"})
    EXPECT_FALSE(read({"--allowed-unsafe-sysctls", name})) << name;
}

}  // namespace
}  // namespace kubus::kubelet
