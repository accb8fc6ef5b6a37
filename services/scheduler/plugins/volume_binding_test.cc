#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "bus/kit/testing/cluster.h"
#include "services/scheduler/scheduler.h"
#include "services/scheduler/testing/build.h"

namespace kubus::scheduler {
namespace {

using std::chrono::seconds;
using testing::PodText;
using testing::text;

std::string uses(const std::string& claim) {
  return R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":")" + claim + R"("}}])";
}

struct VolumeBindingTest : ::testing::Test {
  VolumeBindingTest() {
    for (const char* n : {"a", "b"})
      c.put("nodes", "",
            text(testing::NodeText{
                .name = n, .labels = R"("kubernetes.io/hostname":")" + std::string(n) + "\""}));
    storage_class("wait", "WaitForFirstConsumer", "kubus.io/local");
    storage_class("static", "WaitForFirstConsumer", "kubernetes.io/no-provisioner");
    storage_class("now", "Immediate", "kubus.io/local");
    scheduler = std::make_unique<Scheduler>(
        c.host("scheduler").ports(),
        SchedulerOptions{.client = c.client_options("scheduler"), .identity = "scheduler"});
  }
  void storage_class(const std::string& name, const std::string& mode,
                     const std::string& provisioner) {
    c.store.put(kit::testing::kind("storageclasses", "storage.k8s.io"), "",
                kit::testing::parse(R"({"metadata":{"name":")" + name + R"("},"provisioner":")" +
                                    provisioner + R"(","volumeBindingMode":")" + mode + "\"}"));
  }
  void claim(const std::string& name, const std::string& spec, const std::string& annotations = "",
             const std::string& mode = "ReadWriteOnce") {
    c.put("persistentvolumeclaims", "d",
          R"({"metadata":{"name":")" + name + R"(","annotations":{)" + annotations +
              R"(}},"spec":{"accessModes":[")" + mode +
              R"("],"resources":{"requests":{"storage":"1Gi"}},)" + spec + "}}");
  }
  // As the volume controller does.
  void bind(const std::string& name, const std::string& volume,
            const std::string& mode = "ReadWriteOnce") {
    claim(name, R"("volumeName":")" + volume + "\"", R"("pv.kubernetes.io/bind-completed":"yes")",
          mode);
  }
  void volume(const std::string& name, const std::string& node, const std::string& spec = "") {
    c.put("persistentvolumes", "",
          R"({"metadata":{"name":")" + name +
              R"("},"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],)"
              R"("nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":)"
              R"("kubernetes.io/hostname","operator":"In","values":[")" +
              node + R"("]}]}]}})" + spec + "}}");
  }
  void pod(const std::string& name, const std::string& claim, const std::string& more = "") {
    c.put("pods", "d", text(PodText{.name = name, .spec = uses(claim) + more}));
  }
  // Returns the Pod's node, or why it has none.
  std::string where(const std::string& name) {
    Object o = c.store.find(kit::testing::key("pods", "d", name));
    std::string node = o.field("spec.nodeName").value_or("");
    if (!node.empty()) return node;
    boost::json::value v = c.get("pods", "d", name);
    const auto* status = v.as_object().if_contains("status");
    const auto* list = status ? status->as_object().if_contains("conditions") : nullptr;
    if (!list) return "";
    const auto* message = list->at(0).as_object().if_contains("message");
    return message ? std::string(message->as_string()) : boost::json::serialize(list->at(0));
  }
  std::string annotation(const std::string& claim, std::string_view key) {
    Object o = c.store.find(kit::testing::key("persistentvolumeclaims", "d", claim));
    return std::string(o.annotation(key).value_or(""));
  }

  kit::testing::Cluster c;
  std::unique_ptr<Scheduler> scheduler;
};

const char kSelected[] = "volume.kubernetes.io/selected-node";

TEST_F(VolumeBindingTest, SaysWhatIsMissing) {
  pod("p", "data");
  c.world.run_for(seconds(2));
  EXPECT_EQ(where("p").substr(0, where("p").find('.')),
            R"(0/2 nodes are available: persistentvolumeclaim "data" not found)");
  claim("data", R"("storageClassName":"now")");
  c.world.run_for(seconds(3));
  EXPECT_EQ(where("p").substr(0, where("p").find('.')),
            "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims");
  volume("v", "b");
  bind("data", "v");
  c.world.run_for(seconds(12));
  EXPECT_EQ(where("p"), "b");
}

TEST_F(VolumeBindingTest, ClaimsWithSnapshotsNeedAShareOfAPool) {
  c.store.put(kit::testing::kind("storageclasses", "storage.k8s.io"), "",
              kit::testing::parse(R"({"metadata":{"name":"pooled"},"provisioner":"kubus.io/local",
      "volumeBindingMode":"WaitForFirstConsumer","parameters":{"snapshots":"true"}})"));
  for (const char* name : {"x", "y", "z"}) {
    claim(name, R"("storageClassName":"pooled")");
    pod(name, name);
  }
  c.world.run_for(seconds(2));
  EXPECT_NE(where("x").find("2 node(s) had no pool"), std::string::npos) << where("x");
  boost::json::value node = c.get("nodes", "", "b");
  node.at("metadata").as_object()["annotations"].emplace_object()["kubus.io/pool-bytes"] =
      std::to_string(int64_t{6} << 30);
  c.put("nodes", "", boost::json::serialize(node));
  c.world.run_for(seconds(12));
  EXPECT_EQ(annotation("x", kSelected) + annotation("y", kSelected) + annotation("z", kSelected),
            "bb");
}

TEST_F(VolumeBindingTest, AnUnreachableVolumeIsAConflict) {
  volume("v", "gone");
  bind("data", "v");
  pod("p", "data");
  c.world.run_for(seconds(2));
  EXPECT_EQ(where("p").substr(0, where("p").find('.')),
            "0/2 nodes are available: 2 node(s) had volume node affinity conflict");
}

TEST_F(VolumeBindingTest, SelectsTheNodeAndWaitsForTheBinding) {
  claim("data", R"("storageClassName":"wait")");
  pod("p", "data", R"(,"nodeSelector":{"kubernetes.io/hostname":"b"})");
  c.world.run_for(seconds(5));
  EXPECT_EQ(annotation("data", kSelected), "b");
  EXPECT_EQ(where("p"), "") << "the claim isn't bound";
  volume("v", "b");
  bind("data", "v");
  c.world.run_for(seconds(1));
  EXPECT_EQ(where("p"), "b");
}

TEST_F(VolumeBindingTest, ANodeGetsNoMoreVolumesThanItsDriverAllows) {
  c.store.put(kit::testing::kind("csinodes", "storage.k8s.io"), "",
              kit::testing::parse(R"({"metadata":{"name":"a"},"spec":{"drivers":[{"name":"d",)"
                                  R"("nodeID":"1","allocatable":{"count":1}}]}})"));
  volume("v", "a", R"(,"csi":{"driver":"d","volumeHandle":"v"})");
  volume("w", "a", R"(,"csi":{"driver":"d","volumeHandle":"w"})");
  bind("first", "v");
  bind("second", "w");
  pod("p", "first");
  c.world.run_for(seconds(2));
  pod("q", "second");
  pod("same", "first");
  c.world.run_for(seconds(2));
  EXPECT_EQ(where("same"), "a");
  EXPECT_NE(where("q").find("1 node(s) exceed max volume count"), std::string::npos) << where("q");
  for (const char* name : {"p", "same"}) c.store.erase(kit::testing::key("pods", "d", name));
  c.world.run_for(seconds(12));
  EXPECT_EQ(where("q"), "a");
}

TEST_F(VolumeBindingTest, ANewVolumeGoesWhereItsDriverReportsRoom) {
  auto room = [&](const std::string& node, const std::string& size) {
    c.store.put(kit::testing::kind("csistoragecapacities", "storage.k8s.io"), "d",
                {{"metadata", {{"name", node}}},
                 {"storageClassName", "disks"},
                 {"capacity", size},
                 {"nodeTopology", {{"matchLabels", {{"kubernetes.io/hostname", node}}}}}});
    c.world.run_for(seconds(12));
  };
  storage_class("disks", "WaitForFirstConsumer", "d");
  c.store.put(kit::testing::kind("csidrivers", "storage.k8s.io"), "",
              kit::testing::parse(R"({"metadata":{"name":"d"},"spec":{"storageCapacity":true}})"));
  claim("data", R"("storageClassName":"disks")");
  pod("p", "data");
  room("a", "1Mi");
  EXPECT_NE(where("p").find("2 node(s) did not have enough free storage"), std::string::npos);
  room("b", "1Gi");
  EXPECT_EQ(annotation("data", kSelected), "b");
}

TEST_F(VolumeBindingTest, PodsOfOneClaimGoToOneNode) {
  claim("data", R"("storageClassName":"wait")");
  pod("p", "data");
  pod("q", "data");
  c.world.run_for(seconds(3));
  std::string node = annotation("data", kSelected);
  volume("v", node);
  bind("data", "v");
  c.world.run_for(seconds(3));
  EXPECT_EQ(where("p"), node);
  EXPECT_EQ(where("q"), node);
}

TEST_F(VolumeBindingTest, AResetNodeIsChosenAgain) {
  claim("data", R"("storageClassName":"wait")");
  pod("p", "data");
  c.world.run_for(seconds(2));
  ASSERT_NE(annotation("data", kSelected), "");
  claim("data", R"("storageClassName":"wait")");
  c.world.run_for(seconds(5));
  EXPECT_NE(annotation("data", kSelected), "");
}

TEST_F(VolumeBindingTest, ReservesAnExistingVolume) {
  claim("data", R"("storageClassName":"static")");
  pod("p", "data");
  c.world.run_for(seconds(2));
  EXPECT_EQ(where("p").substr(0, where("p").find('.')),
            "0/2 nodes are available: 2 node(s) didn't find available persistent volumes to bind");
  volume("v", "b", R"(,"storageClassName":"static")");
  c.world.run_for(seconds(5));
  boost::json::value v = c.get("persistentvolumes", "", "v");
  EXPECT_EQ(v.at("spec").at("claimRef").at("name"), "data");
  bind("data", "v");
  c.world.run_for(seconds(1));
  EXPECT_EQ(where("p"), "b");
}

TEST_F(VolumeBindingTest, ReadWriteOncePodHasOneUser) {
  volume("v", "a");
  bind("data", "v", "ReadWriteOncePod");
  pod("p", "data");
  c.world.run_for(seconds(2));
  ASSERT_EQ(where("p"), "a");
  pod("q", "data");
  c.world.run_for(seconds(2));
  EXPECT_EQ(
      where("q").substr(0, where("q").find('.')),
      "0/2 nodes are available: 2 node has pod using PersistentVolumeClaim with the same name "
      "and ReadWriteOncePod access mode");
  c.erase("pods", "d", "p");
  c.world.run_for(seconds(12));
  EXPECT_EQ(where("q"), "a");
}

}  // namespace
}  // namespace kubus::scheduler
