// Tests what a VolumeRevert ends, with a complete store. The test plays the kubelet.
#include "bus/kit/requests.h"
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

struct Reverts : ::testing::Test {
  Reverts() {
    must(w.api.create("nodes", "", R"({"metadata":{"name":"a"}})"));
    must(w.api.create("persistentvolumes", "", R"({"metadata":{"name":"v",
        "labels":{"kubernetes.io/hostname":"a"},
        "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}},
        "spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
        "local":{"path":"/pool/volumes/v"},"nodeAffinity":{"required":{"nodeSelectorTerms":[{
        "matchExpressions":[{"key":"kubernetes.io/hostname","operator":"Exists"}]}]}}}})"));
    must(w.api.create("persistentvolumeclaims", "default", R"({"metadata":{"name":"data"},
        "spec":{"storageClassName":"","accessModes":["ReadWriteOnce"],
        "resources":{"requests":{"storage":"1Gi"}}}})"));
    must(w.api.create("localsnapshots", "default",
                      R"({"metadata":{"name":"s"},"spec":{"claim":"data"}})"));
    must(w.api.patch("localsnapshots", "default", "s",
                     R"({"status":{"phase":"Ready","volumes":[{"claim":"data","name":"v"}]}})",
                     "status", "kubelet:a"));
  }
  void must(const store::testing::Got& got) {
    EXPECT_TRUE(got) << got.message();
    w.run(std::chrono::seconds(2));
  }
  void workload(const char* resource, const std::string& spec, const std::string& pod = "") {
    must(w.api.create(resource, "default",
                      R"({"metadata":{"name":"w"},"spec":{)" + spec +
                          R"("selector":{"matchLabels":{"a":"b"}},"template":{
                          "metadata":{"labels":{"a":"b"}},"spec":{)" +
                          pod + R"("nodeName":"a","containers":[{"name":"c","image":"bad"}]}}}})"));
  }
  void undo(const std::string& resource) {
    must(w.api.patch(
        resource, "default", "w",
        R"({"spec":{"template":{"spec":{"containers":[{"name":"c","image":"good"}]}}}})"));
    start(resource);
  }
  void start(const std::string& resource = "pods") {
    must(w.api.create(
        "volumereverts", "default",
        R"({"metadata":{"name":"r","generateName":"r"},"spec":{"snapshot":"s","workloads":[")" +
            resource + R"(/w"]}})"));
  }
  // Removes the terminating Pods, and returns the images of the others.
  std::string images() {
    for (const std::string& name : w.names("pods", "default")) {
      if (w.api.get("pods", "default", name).text("metadata.deletionTimestamp").empty()) continue;
      must(w.api.call(
          kit::delete_request({&schema::builtin_kind("", "pods"), "default", name}, 0, {})));
    }
    std::string out;
    for (const auto& pod : w.api.list("pods", "default").items)
      out += pod.at("spec").at("containers").at(0).at("image").as_string().c_str();
    return out;
  }
  std::string status(const std::string& field) {
    return w.api.get("volumereverts", "default", "r").text("status." + field);
  }

  World w{1, {"volumes", "volumereverts", "deployment", "replicaset", "statefulset"}};
};

TEST_F(Reverts, OutdatedPodsEndAlthoughTheNewOnesArentReady) {
  workload("deployments", "");
  undo("deployments");
  EXPECT_TRUE(status("message").starts_with("waiting for pod/w-"));
  EXPECT_EQ(images(), "good");
  EXPECT_EQ(status("phase"), "Stopped");
  const uint64_t before = w.revision();
  w.run();
  EXPECT_EQ(w.revision(), before);
}

TEST_F(Reverts, AStatefulSetLosesItsOutdatedPod) {
  workload("statefulsets", R"("updateStrategy":{"type":"OnDelete"},)");
  undo("statefulsets");
  EXPECT_EQ(images(), "good");
  EXPECT_EQ(status("phase"), "Stopped");
}

TEST_F(Reverts, APausedDeploymentFailsIt) {
  workload("deployments", "");
  must(w.api.patch("deployments", "default", "w", R"({"spec":{"paused":true}})"));
  undo("deployments");
  EXPECT_EQ(status("message"), "deployment/w is paused");
}

TEST_F(Reverts, AReplacementWithANodeNameEndsOnlyIfItRuns) {
  workload("statefulsets", "",
           R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}],)");
  start();
  EXPECT_EQ(status("phase"), "Stopping");
  images();
  EXPECT_EQ(status("message"), "waiting for node a");
  must(w.api.patch("pods", "default", "w-0",
                   R"({"status":{"containerStatuses":[{"name":"c","state":{"running":{}}}]}})",
                   "status"));
  EXPECT_EQ(status("message"), "waiting for pod/w-0 to end");
  images();
  EXPECT_EQ(status("message"), "waiting for node a");
}

TEST_F(Reverts, FailsIfAnOutdatedPodStaysOnADeadNode) {
  must(w.api.create("nodes", "", R"({"metadata":{"name":"b"}})"));
  must(w.api.create("pods", "default", R"({"metadata":{"name":"w"},
      "spec":{"nodeName":"b","containers":[{"name":"c","image":"bad"}]}})"));
  start();
  w.run(std::chrono::minutes(1));
  EXPECT_EQ(status("phase"), "Stopping");
  w.run(std::chrono::minutes(2));
  EXPECT_EQ(status("phase"), "Failed");
  EXPECT_NE(status("message").find("kubus node remove b --lost"), std::string::npos);
}

TEST_F(Reverts, WaitsForItsOwnNode) {
  workload("deployments", "");
  undo("deployments");
  w.run(std::chrono::minutes(3));
  EXPECT_EQ(status("phase"), "Stopping");
}

TEST_F(Reverts, FailsAfterARestore) {
  start();
  must(w.api.patch(
      "namespaces", "", "kube-system",
      R"({"metadata":{"annotations":{"kubus.io/restored-at":"2026-01-01T00:00:00Z"}}})"));
  EXPECT_EQ(status("phase"), "Failed");
}

TEST_F(Reverts, FailsWithoutItsNode) {
  start();
  must(w.api.create("localsnapshots", "default",
                    R"({"metadata":{"name":"h"},"spec":{"claim":"data","reason":"Hourly"}})"));
  must(w.api.remove("nodes", "", "a"));
  EXPECT_EQ(status("phase"), "Failed");
  w.run(std::chrono::minutes(1));
  EXPECT_EQ(w.names("localsnapshots", "default"), Names{"s"});
}

TEST_F(Reverts, FailsWithoutItsClaim) {
  start();
  must(w.api.remove("persistentvolumeclaims", "default", "data"));
  EXPECT_EQ(status("phase"), "Failed");
}

}  // namespace
}  // namespace kubus::controllers::testing
