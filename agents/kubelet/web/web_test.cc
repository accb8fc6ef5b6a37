#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/testing.h"
#include "agents/kubelet/web/reports.h"
#include "bus/sim/world.h"

namespace kubus::kubelet {
namespace {

using testing::HasSubstr;
using testing::Not;

class CgroupFiles : public testing::Test {
 protected:
  CgroupFiles() { EXPECT_NE(::mkdtemp(root_.data()), nullptr); }
  ~CgroupFiles() override { std::filesystem::remove_all(root_); }

  void put(const std::string& dir, const std::map<std::string, std::string>& files) {
    std::filesystem::path path = root_ + dir;
    std::filesystem::create_directories(path);
    for (const auto& [name, text] : files) std::ofstream(path / name) << text;
  }

  std::string root_ = testing::TempDir() + "cgroups-XXXXXX";
  std::string id_ = std::string(64, 'a');
};

TEST_F(CgroupFiles, OfVersion2AreFoundBesideTheMonitorOfCrio) {
  put("", {{"cgroup.controllers", "cpu memory"}});
  put("/pods.slice/crio-conmon-" + id_ + ".scope", {{"cpu.stat", "usage_usec 1\n"}});
  put("/pods.slice/crio-" + id_ + ".scope",
      {{"cpu.stat", "usage_usec 1500\nnr_throttled 3\n"},
       {"cpu.max", "50000 100000\n"},
       {"memory.current", "1000\n"},
       {"memory.max", "max\n"},
       {"memory.stat", "anon 600\ninactive_file 300\n"},
       {"memory.events", "max 4\noom_kill 1\n"},
       {"cgroup.procs", "7\n8\n"},
       {"io.stat", "8:0 rbytes=1 wbytes=2\n8:16 rbytes=3 wbytes=4\n"}});
  auto found = read_cgroups(root_, {id_, std::string(64, 'b')});
  ASSERT_EQ(found.size(), 1U);
  CgroupStats& s = found[id_];
  EXPECT_EQ(s.cpu_ns, 1'500'000U);
  EXPECT_EQ(s.throttled_periods, 3U);
  EXPECT_EQ(s.quota_us, 50'000U);
  EXPECT_EQ(s.working_set, 700U);
  EXPECT_EQ(s.memory_limit, 0U);
  EXPECT_EQ(s.oom_kills, 1U);
  EXPECT_EQ(s.pid, 7);
  EXPECT_EQ(s.processes, 2U);
  EXPECT_EQ(s.disks["8:16"]["wbytes"], 4U);
}

TEST_F(CgroupFiles, OfVersion1HaveNoLimitsByDefault) {
  put("/memory/k8s.io/" + id_, {{"memory.usage_in_bytes", "1000\n"},
                                {"memory.limit_in_bytes", "9223372036854771712\n"},
                                {"memory.stat", "total_inactive_file 2000\n"}});
  put("/cpuacct/k8s.io/" + id_, {{"cpuacct.usage", "5\n"}});
  put("/cpu/k8s.io/" + id_, {{"cpu.cfs_quota_us", "-1\n"}});
  put("/blkio/k8s.io/" + id_, {{"blkio.throttle.io_serviced", "8:0 Read 6\nTotal 6\n"}});
  CgroupStats s = read_cgroups(root_, {id_}).at(id_);
  EXPECT_EQ(s.path, "/k8s.io/" + id_);
  EXPECT_EQ(s.cpu_ns, 5U);
  EXPECT_EQ(s.working_set + s.memory_limit + s.quota_us, 0U);
  EXPECT_EQ(s.disks["8:0"]["rios"], 6U);
}

TEST_F(CgroupFiles, InterfacesNeedPrintableNames) {
  put("", {{"dev",
            "Inter-| Receive\n lo: 1 2 3 4 0 0 0 0 5 6 7 8\n\xff: 1 2 3 4 0 0 0 0 5 6 7 8\n"
            "  eth0:1 2 3 4 0 0 0 0 5 6 7 8 0 0 0 0\n"}});
  Interfaces found = read_interfaces(root_ + "/dev");
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found["eth0"].received.dropped, 4U);
  EXPECT_EQ(found["eth0"].sent.bytes, 5U);
}

// A sandbox that has used a second, and a container that started at second 100.
NodeSnapshot snapshot_at(int64_t second, const std::string& id, uint64_t cpu_seconds) {
  NodeSnapshot node;
  node.at = second * kSecond;
  PodSnapshot& pod = node.pods.emplace_back(PodSnapshot{"shop", "web", "u1"});
  pod.containers = {{"s", "", "pause"}, {id, "main", "a\"b\n", 100 * kSecond}};
  pod.containers[0].cgroup = {.path = "/s", .cpu_ns = kSecond};
  pod.containers[1].cgroup = {.path = "/c", .cpu_ns = cpu_seconds * kSecond, .working_set = 700};
  pod.interfaces["eth0"].sent.bytes = 9;
  return node;
}

TEST_F(CgroupFiles, PressureIsReportedOnlyWhereTheKernelMeasuresIt) {
  put("", {{"cgroup.controllers", "cpu memory"}});
  put("/k8s.io/" + id_, {{"cpu.stat", "usage_usec 1\n"},
                         {"io.pressure",
                          "some avg10=0.00 avg60=1.00 avg300=0.00 total=2500000\n"
                          "full avg10=0.00 avg60=0.00 avg300=0.00 total=500000\n"}});
  NodeSnapshot node = snapshot_at(110, "c1", 5);
  node.pods[0].containers[1].cgroup = read_cgroups(root_, {id_}).at(id_);
  std::string text = cadvisor_metrics(node);
  EXPECT_THAT(text, testing::ContainsRegex("_io_waiting_seconds_total[^ ]* 2.5\n"));
  EXPECT_THAT(text, testing::ContainsRegex("_io_stalled_seconds_total[^ ]* 0.5\n"));
  EXPECT_THAT(text, Not(HasSubstr("container_pressure_cpu")));
}

TEST(CpuHistory, GivesRatesAndATotalThatSurvivesRestarts) {
  CpuHistory history;
  auto pod_at = [&](int64_t second, const char* id, uint64_t cpu_seconds) {
    NodeSnapshot node = snapshot_at(second, id, cpu_seconds);
    history.complete(&node);
    return node.pods[0];
  };
  EXPECT_EQ(pod_at(110, "c1", 5).containers[1].nano_cores, 500'000'000U) << "since its start";
  EXPECT_EQ(pod_at(120, "c1", 25).nano_cores, 2'000'000'000U);
  EXPECT_EQ(pod_at(121, "c1", 27).nano_cores, 2'000'000'000U) << "since second 110";
  EXPECT_EQ(pod_at(130, "c2", 2).total.cpu_ns, 30'000'000'000U);
}

TEST(Reports, HaveTheLabelsAndFieldsThatClientsSelect) {
  NodeSnapshot node = snapshot_at(110, "c1", 5);
  CpuHistory().complete(&node);
  std::string cadvisor = cadvisor_metrics(node);
  EXPECT_THAT(cadvisor, HasSubstr(R"(container_memory_working_set_bytes{container="main",id="/c",)"
                                  R"(image="a\"b\n",name="c1",namespace="shop",pod="web"} 700)"));
  EXPECT_THAT(cadvisor, HasSubstr(R"(_transmit_bytes_total{container="",id="/s",image="pause",)"
                                  R"(name="s",namespace="shop",pod="web",interface="eth0"} 9)"));
  EXPECT_THAT(cadvisor, Not(HasSubstr("container_spec_cpu_quota")));
  EXPECT_THAT(resource_metrics(node),
              HasSubstr("pod_cpu_usage_seconds_total{namespace=\"shop\",pod=\"web\"} 6 110000\n"));
  auto summary = boost::json::parse(stats_summary(node));
  EXPECT_EQ(summary.at_pointer("/pods/0/podRef/uid"), "u1");
  EXPECT_EQ(summary.at_pointer("/pods/0/containers/0/memory/workingSetBytes"), 700);
  EXPECT_EQ(summary.at_pointer("/pods/0/network/txBytes"), 9);
}

TEST(VolumeMeter, ASilentVolumeIsLeftOutAndNotReadAgain) {
  bus::sim::World world(1);
  std::map<std::string, std::vector<std::promise<std::optional<VolumeUse>>>> reads;  // by path
  VolumeMeter meter(
      world.add_host("kubelet").ports().clock,
      [](const Object&, const auto& found) {
        found({{"near", "/disk"}, {"far", "/nfs"}});
      },
      [&](const std::string& path) { return reads[path].emplace_back().get_future().share(); });
  Object pod = object_of("pods", R"({"metadata":{"namespace":"shop","name":"db"}})");
  std::vector<std::string> answers;
  auto measure = [&] {
    meter.measure({pod, pod}, [&](const VolumeUses& uses) {
      std::string& text = answers.emplace_back();
      for (const auto& [claim, use] : uses) text += claim.second + std::to_string(use.used);
    });
  };
  measure();
  measure();
  reads["/disk"].at(0).set_value(VolumeUse{.used = 1});
  world.run_for(std::chrono::milliseconds(1100));
  EXPECT_THAT(answers, testing::ElementsAre("near1", "near1"));
  measure();
  EXPECT_EQ(reads["/nfs"].size(), 1U);
  reads["/disk"].at(1).set_value(VolumeUse{.used = 2});
  reads["/nfs"].at(0).set_value(VolumeUse{.used = 3});
  world.run_for(std::chrono::milliseconds(20));
  EXPECT_THAT(answers, testing::ElementsAre("near1", "near1", "far3near2"));
}

}  // namespace
}  // namespace kubus::kubelet
