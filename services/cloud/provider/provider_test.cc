// An outside provider on the simulated bus.
#include "services/cloud/provider/provider.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "bus/provider_subjects.h"
#include "services/cloud/testing/world.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;
using std::chrono::seconds;

struct ProviderTest : ::testing::Test {
  ProviderTest() : w({.provider = "metal"}) { w.node("a", "10.0.0.1"); }

  // Answers requests as `answers` says, by operation.
  void connect() {
    requests_ =
        w.c.host("provider")
            .ports()
            .bus.subscribe(
                bus::provider_requests(bus::Subjects(w.c.client_options("").cluster), "metal"),
                [this](const bus::Message& m) {
                  std::string operation = m.subject.substr(m.subject.rfind('.') + 1);
                  json::object request = json::parse(as_text(m.payload.view())).as_object();
                  seen.emplace_back(operation, request);
                  std::string answer = answers.contains(operation) ? answers[operation] : "{}";
                  if (answer == "silence") return;
                  bus::Subject reply = bus::Subject::received(m.reply);
                  w.c.host("provider").ports().bus.publish(reply, as_bytes(answer));
                });
  }
  size_t count(std::string_view operation) const {
    return static_cast<size_t>(std::count_if(seen.begin(), seen.end(),
                                             [&](const auto& s) { return s.first == operation; }));
  }
  json::value node(const char* name = "a") { return w.c.get("nodes", "", name); }

  testing::World w;
  std::map<std::string, std::string> answers{
      {"ensure-load-balancer", R"({"ingress":[{"ip":"192.0.2.1"}]})"},
      {"instance", R"({"providerID":"metal://a","zone":"z","addresses":[{"type":"ExternalIP",)"
                   R"("address":"192.0.2.7"}]})"}};
  std::vector<std::pair<std::string, json::object>> seen;

 private:
  std::unique_ptr<bus::Subscription> requests_;
};

TEST_F(ProviderTest, CreatesAndDeletesLoadBalancers) {
  connect();
  w.service("web");
  w.run(seconds(5));
  EXPECT_EQ(w.ingress("web"), "192.0.2.1");
  const json::object& request = std::find_if(seen.begin(), seen.end(), [](const auto& s) {
                                  return s.first == "ensure-load-balancer";
                                })->second;
  EXPECT_EQ(request.at("version"), 1);
  EXPECT_EQ(request.at("service").at("spec").at("ports").at(0).at("port"), 80);
  EXPECT_EQ(request.at("nodes").at(0).at("metadata").at("name"), "a");
  w.remove_service("web");
  w.run();
  EXPECT_EQ(count("delete-load-balancer"), 1u);
  EXPECT_TRUE(w.at(w.get("web"), "/metadata/finalizers").is_null());
}

TEST_F(ProviderTest, AsksAgainWhenNodesChange) {
  connect();
  w.service("web");
  w.run(seconds(5));
  size_t before = count("ensure-load-balancer");
  w.run(seconds(60));
  EXPECT_EQ(count("ensure-load-balancer"), before);
  w.node("b", "10.0.0.2");
  w.run(seconds(5));
  EXPECT_GT(count("ensure-load-balancer"), before);
  EXPECT_EQ(w.ingress("web"), "192.0.2.1");
}

TEST_F(ProviderTest, WaitsForAProviderThatIsAwayOrFails) {
  w.service("web");
  w.run(seconds(60));
  EXPECT_EQ(w.ingress("web"), "");
  EXPECT_TRUE(w.events().contains("SyncLoadBalancerFailed"));
  answers["ensure-load-balancer"] = R"({"error":"no quota left"})";
  connect();
  w.run(std::chrono::minutes(3));
  EXPECT_EQ(w.ingress("web"), "");
  answers["ensure-load-balancer"] = R"({"retryAfterSeconds":20})";
  w.run(std::chrono::minutes(6));
  answers["ensure-load-balancer"] = R"({"ingress":[{"hostname":"web.example.org"}]})";
  w.run(seconds(21));
  EXPECT_EQ(w.ingress("web"), "web.example.org");
}

TEST_F(ProviderTest, DescribesMachines) {
  connect();
  w.put("nodes", "", "",
        R"({"metadata":{"name":"a"},"spec":{"taints":[{"key":)"
        R"("node.cloudprovider.kubernetes.io/uninitialized","effect":"NoSchedule"}]},)"
        R"("status":{"addresses":[{"type":"InternalIP","address":"10.0.0.1"}]}})");
  w.run(seconds(10));
  EXPECT_EQ(w.at(node(), "/spec/providerID"), "metal://a");
  EXPECT_TRUE(w.at(node(), "/spec/taints").is_null() ||
              w.at(node(), "/spec/taints").as_array().empty());
  EXPECT_EQ(w.at(node(), "/metadata/labels/topology.kubernetes.io~1zone"), "z");
  EXPECT_EQ(w.at(node(), "/status/addresses/0/address"), "10.0.0.1");
  EXPECT_EQ(w.at(node(), "/status/addresses/1/address"), "192.0.2.7");
  answers["instance"] = R"({"exists":false})";
  w.run(seconds(10));
  EXPECT_TRUE(w.events().contains("DeletingNode"));
  EXPECT_FALSE(w.c.store.find({&kit::testing::kind("nodes"), "", "a"}));
}

TEST_F(ProviderTest, KeepsNodesThatAreReadyOrUnknown) {
  answers["instance"] = R"({"exists":false})";
  connect();
  w.run(seconds(20));
  EXPECT_TRUE(w.c.store.find({&kit::testing::kind("nodes"), "", "a"}));
}

TEST_F(ProviderTest, StopsAskingForUnsupportedOperations) {
  answers["routes"] = R"({"unsupported":true})";
  connect();
  w.run(seconds(5));
  w.node("b", "10.0.0.2");
  w.run(seconds(30));
  EXPECT_EQ(count("routes"), 1u);
}

struct ProviderVolumesTest : ProviderTest {
  ProviderVolumesTest() {
    connect();
    answers["create-volume"] = kCreated;
    w.put("storageclasses", "storage.k8s.io", "",
          R"({"metadata":{"name":"fast"},"provisioner":"kubus.io/metal","mountOptions":["hard"]})");
    w.c.put("persistentvolumeclaims", "d", R"({"metadata":{"name":"data","annotations":{
        "volume.kubernetes.io/storage-provisioner":"kubus.io/metal",
        "volume.kubernetes.io/selected-node":"a"}},"spec":{"storageClassName":"fast",
        "accessModes":["ReadWriteMany"],"resources":{"requests":{"storage":"1Ki"}}}})");
    name =
        "pvc-" +
        std::string(w.c.store.find(kit::testing::key("persistentvolumeclaims", "d", "data")).uid());
  }
  json::value volume(const char* pointer) {
    return w.at(w.c.get("persistentvolumes", "", name), pointer);
  }
  void terminate(const json::array& finalizers) {
    json::value v = volume("");
    v.at("metadata").as_object()["deletionTimestamp"] = "2026-01-01T00:00:00Z";
    v.at("metadata").as_object()["finalizers"] = finalizers;
    w.c.put("persistentvolumes", "", json::serialize(v));
    w.run();
  }

  static constexpr const char* kCreated =
      R"({"nfs":{"server":"s","path":"/p"},"capacityBytes":4096})";
  std::string name;
};

TEST_F(ProviderVolumesTest, CreatesAVolumeOnce) {
  w.run(seconds(60));
  ASSERT_EQ(count("create-volume"), 1u);
  json::object request = std::map(seen.begin(), seen.end()).at("create-volume");
  EXPECT_EQ(request.at("name"), json::value(name));
  EXPECT_EQ(request.at("capacityBytes"), 1024);
  EXPECT_EQ(w.at(request, "/node/metadata/name"), "a");
  EXPECT_EQ(volume("/spec/nfs/path"), "/p");
  EXPECT_EQ(volume("/spec/capacity/storage"), "4096");
  EXPECT_EQ(volume("/spec/claimRef/name"), "data");
  EXPECT_EQ(volume("/spec/mountOptions/0"), "hard");
}

TEST_F(ProviderVolumesTest, RejectsInvalidAnswers) {
  for (const char* answer :
       {"{}", R"({"nfs":7})", R"({"nfs":{},"local":{}})", R"({"nfs":{},"capacityBytes":1})"}) {
    answers["create-volume"] = answer;
    w.run(std::chrono::minutes(6));
    EXPECT_TRUE(volume("/spec").is_null()) << answer;
  }
  EXPECT_TRUE(w.events().contains("ProvisioningFailed"));
  EXPECT_LT(count("create-volume"), 15u);
}

TEST_F(ProviderVolumesTest, CompletesTheVolumeOfADeletedClaim) {
  answers["create-volume"] = R"({"retryAfterSeconds":20})";
  w.run(seconds(5));
  w.c.erase("persistentvolumeclaims", "d", "data");
  answers["create-volume"] = kCreated;
  w.run(seconds(30));
  EXPECT_EQ(volume("/spec/claimRef/name"), "data");
}

TEST_F(ProviderVolumesTest, KeepsAVolumeUntilItIsUnusedAndItsDataIsDeleted) {
  w.run(seconds(5));
  terminate(volume("/metadata/finalizers").as_array());
  EXPECT_EQ(count("delete-volume"), 0u);
  answers["delete-volume"] = R"({"error":"busy"})";
  terminate(json::array{"kubus.io/cloud-volume"});
  EXPECT_TRUE(w.events().contains("VolumeFailedDelete"));
  EXPECT_EQ(volume("/metadata/finalizers/0"), "kubus.io/cloud-volume");
  answers.erase("delete-volume");
  w.run(seconds(10));
  EXPECT_TRUE(volume("/metadata/finalizers/0").is_null());
}

}  // namespace
}  // namespace kubus::cloud
