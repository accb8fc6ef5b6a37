#include "agents/kubelet/node/usage.h"

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/pods/units.h"
#include "bus/kit/reports.h"

namespace kubus::kubelet {
namespace {

Usage usage(const std::string& id, const std::string& name, int64_t at, uint64_t cpu) {
  return {id, {{kPodNamespace, "shop"}, {kPodName, "web"}, {kContainerName, name}}, at, cpu, 1000};
}

std::string received(const std::vector<UsageSample>& past, const UsageSample& now) {
  Buffer message = kit::encode_report(kit::Report::kUsage, usage_report(past, now));
  return boost::json::serialize(*kit::decode_report(kit::Report::kUsage, message));
}

TEST(Usage, IsTheDifferenceOfTwoMeasurements) {
  UsageSample a{.at = 10 * kSecond, .node_cpu_ns = 5, .node_memory_bytes = 7};
  a.containers = {usage("x", "c", 10 * kSecond, 100'000'000)};
  UsageSample b{.at = 12 * kSecond, .node_cpu_ns = 5 + 3'000'000'000, .node_memory_bytes = 9};
  b.containers = {usage("x", "c", 12 * kSecond, 600'000'000),
                  usage("y", "new", 12 * kSecond, 900'000'000)};
  EXPECT_EQ(
      received({a}, b),
      R"({"atMs":12000,"node":{"cpuMilli":1500,"memoryBytes":9,"windowMs":2000},"pods":[)"
      R"({"namespace":"shop","name":"web","windowMs":2000,"containers":[)"
      R"({"name":"c","memoryBytes":1000,"cpuMilli":250},{"name":"new","memoryBytes":1000}]}]})")
      << "a container that was measured once has no CPU usage yet";
}

TEST(Usage, NewContainersAreComparedWithTheirFirstMeasurement) {
  UsageSample a{.at = 10 * kSecond}, b{.at = 15 * kSecond}, c{.at = 20 * kSecond};
  b.containers = {usage("x", "c", 15 * kSecond, 0)};
  c.containers = {usage("x", "c", 20 * kSecond, 5'000'000'000)};
  EXPECT_NE(received({a, b}, c).find(R"("cpuMilli":1000)"), std::string::npos);
}

TEST(Usage, IsAveragedOverTenSecondsIfItIsRequestedOften) {
  std::vector<UsageSample> past;
  for (int64_t t : {0, 5, 10, 15}) past.push_back({.at = t * kSecond});
  drop_unneeded(19 * kSecond, &past);
  EXPECT_EQ(past.front().at, 5 * kSecond);
  drop_unneeded(20 * kSecond, &past);
  EXPECT_EQ(past.front().at, 10 * kSecond);
  drop_unneeded(90 * kSecond, &past);
  EXPECT_TRUE(past.empty()) << "an average over the pause would be wrong";
}

TEST(Usage, NothingIsNegative) {
  UsageSample a{.at = 10, .node_cpu_ns = 50}, b{.at = 10, .node_cpu_ns = 20};
  EXPECT_EQ(received({a}, b),
            R"({"atMs":0,"node":{"cpuMilli":0,"memoryBytes":0,"windowMs":0},"pods":[]})");
}

TEST(Usage, ThisMachineUsesSomething) {
  UsageSample s = read_node_usage(1);
  EXPECT_GT(s.node_cpu_ns, 0u);
  EXPECT_GT(s.node_memory_bytes, 0u);
}

}  // namespace
}  // namespace kubus::kubelet
