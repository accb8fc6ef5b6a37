#include "agents/kubelet/devices/huge_pages.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/testing.h"
#include "schemas/core/v1/pod_generated.h"

namespace kubus::kubelet {
namespace {

TEST(HugePages, AreReadFromTheKernelsDirectories) {
  std::string dir = testing::TempDir() + "pages-XXXXXX";
  ASSERT_NE(::mkdtemp(dir.data()), nullptr);
  for (auto [size, pages] : {std::pair("hugepages-2048kB", "5"), {"hugepages-1048576kB", "0"}}) {
    std::filesystem::create_directory(dir + "/" + size);
    std::ofstream(dir + "/" + size + "/nr_hugepages") << pages << '\n';
  }
  std::filesystem::create_directory(dir + "/other");
  EXPECT_EQ(read_huge_pages(dir), (HugePages{{"2Mi", 10 << 20}, {"1Gi", 0}}));
  EXPECT_TRUE(read_huge_pages(dir + "/absent").empty());
  std::filesystem::remove_all(dir);
}

TEST(HugePages, ContainersAreLimited) {
  auto limits = [](const std::string& wanted, const HugePages& node) {
    Object pod =
        object_of("pods", R"({"metadata":{"name":"a","namespace":"d"},"spec":{"containers":)"
                          R"([{"name":"c","image":"i","resources":{"limits":{)" +
                              wanted + "}}}]}}");
    return huge_page_limits(*container_of(pod, "c"), node);
  };
  HugePages node{{"2Mi", 10 << 20}, {"1Gi", 0}};
  using Limits = std::map<std::string, int64_t>;
  EXPECT_EQ(*limits(R"("hugepages-2Mi":"4Mi")", node), (Limits{{"2MB", 4 << 20}, {"1GB", 0}}));
  EXPECT_EQ(*limits("", node), (Limits{{"2MB", 0}, {"1GB", 0}}));
  EXPECT_EQ(*limits("", {{"2Mi", 0}}), Limits());
  auto refused = limits(R"("hugepages-1Gi":"1Gi")", node);
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("requests hugepages-1Gi"), std::string::npos);
}

}  // namespace
}  // namespace kubus::kubelet
