#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "bus/kit/testing/cluster.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/controllers/testing/process.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;
using kit::testing::key;
using std::chrono::seconds;

const std::string kClass =
    R"({"metadata":{"name":"local"},"provisioner":"kubus.io/local","reclaimPolicy":"Delete",)"
    R"("volumeBindingMode":"WaitForFirstConsumer","allowVolumeExpansion":true})";

struct VolumesTest : ::testing::Test {
  VolumesTest() {
    start();
    c.store.put(kit::testing::kind("storageclasses", "storage.k8s.io"), "",
                kit::testing::parse(kClass));
    c.put("nodes", "",
          R"({"metadata":{"name":"n","labels":{"kubernetes.io/hostname":"n"}},"status":)"
          R"({"conditions":[{"type":"Ready","status":"True"}]}})");
  }
  void start() {
    process = std::make_unique<testing::Process>(c.host("controllers").ports(),
                                                 c.client_options("controllers"),
                                                 std::vector<std::string_view>{"volumes"});
  }
  void claim(const std::string& name, const std::string& node = "",
             const std::string& storage_class = "local") {
    json::object annotations;
    if (!node.empty()) annotations["volume.kubernetes.io/selected-node"] = node;
    put("persistentvolumeclaims", "d",
        {{"metadata",
          {{"name", name},
           {"finalizers", json::array{"kubernetes.io/pvc-protection"}},
           {"annotations", std::move(annotations)}}},
         {"spec",
          {{"accessModes", json::array{"ReadWriteOnce"}},
           {"resources", {{"requests", {{"storage", "1Gi"}}}}},
           {"storageClassName", storage_class}}},
         {"status", {{"phase", "Pending"}}}});
  }
  void volume(const std::string& name, json::object more = {}) {
    more["capacity"] = {{"storage", "1Gi"}};
    more["accessModes"] = json::array{"ReadWriteOnce"};
    more["persistentVolumeReclaimPolicy"] = "Retain";
    put("persistentvolumes", "", {{"metadata", {{"name", name}}}, {"spec", std::move(more)}});
  }
  void pod(const std::string& name, json::object volume, const std::string& node = "n") {
    volume["name"] = "v";
    put("pods", "d",
        {{"metadata", {{"name", name}}},
         {"spec",
          {{"nodeName", node},
           {"containers", json::array{json::object{{"name", "c"}, {"image", "i"}}}},
           {"volumes", json::array{std::move(volume)}}}}});
  }
  void put(std::string_view resource, std::string_view ns, const json::object& value) {
    c.store.put(kit::testing::kind(resource), ns, value);
  }
  // Deletes as a user does: finalizers hold the object back.
  void remove(std::string_view resource, std::string_view ns, std::string_view name) {
    Object o = c.store.find(key(resource, ns, name));
    boost::json::value v = c.get(resource, ns, name);
    v.at("metadata").as_object()["deletionTimestamp"] = "2026-01-01T00:00:00Z";
    c.store.put(o.kind(), ns, v);
  }
  std::string field(std::string_view resource, const std::string& name, std::string_view path) {
    bool claims = resource == "persistentvolumeclaims";
    Object o = c.store.find(key(resource, claims ? "d" : "", name));
    return o ? o.field(path).value_or("") : "deleted";
  }
  std::string claim_phase(const std::string& name) {
    return field("persistentvolumeclaims", name, "status.phase");
  }
  std::string volume_phase(const std::string& name) {
    return field("persistentvolumes", name, "status.phase");
  }
  std::vector<std::string> finalizers(std::string_view resource, std::string_view ns,
                                      std::string_view name) {
    std::vector<std::string> out;
    boost::json::value v = c.get(resource, ns, name);
    const auto* list =
        v.is_object() ? v.at("metadata").as_object().if_contains("finalizers") : nullptr;
    for (size_t i = 0; list && i < list->as_array().size(); ++i)
      out.emplace_back(list->as_array()[i].as_string());
    return out;
  }
  std::vector<std::string> events() {
    std::vector<std::string> out;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == "events") out.push_back(object.field("reason").value_or(""));
    }
    return out;
  }

  kit::testing::Cluster c;
  std::unique_ptr<testing::Process> process;
};

struct PoolsTest : VolumesTest {
  void set_pool(int64_t gib) {
    json::value node = c.get("nodes", "", "n");
    node.at("metadata").as_object()["annotations"].emplace_object()["kubus.io/pool-bytes"] =
        std::to_string(gib << 30);
    put("nodes", "", node.as_object());
    c.world.run_for(seconds(10));
  }
  Object built_in_class() {
    return c.store.find({&kit::testing::kind("storageclasses", "storage.k8s.io"), "", "snapshots"});
  }
  int64_t provisioned_gib() {
    int64_t out = 0;
    for (const auto& [key, object] : c.store.state().objects()) {
      if (key.kind->resource == "persistentvolumes" && storage::is_pooled(object))
        out += storage::capacity_of(object).units() >> 30;
    }
    return out;
  }
};

TEST_F(PoolsTest, AUsersClassOfTheSameNameStays) {
  set_pool(0);
  EXPECT_FALSE(built_in_class());
  c.store.put(kit::testing::kind("storageclasses", "storage.k8s.io"), "",
              kit::testing::parse(R"({"metadata":{"name":"snapshots"},"provisioner":"other"})"));
  set_pool(9);
  EXPECT_EQ(storage::provisioner_of(built_in_class()), "other");
}

TEST_F(PoolsTest, SimultaneousClaimsAndExpansionsKeepToThePool) {
  set_pool(9);
  for (int i = 0; i < 10; ++i) claim("c" + std::to_string(i), "n", "snapshots");
  c.world.run_for(seconds(10));
  EXPECT_EQ(provisioned_gib(), 3);
  set_pool(14);
  for (int i = 0; i < 10; ++i) {
    json::value grown = c.get("persistentvolumeclaims", "d", "c" + std::to_string(i));
    grown.at("spec").at("resources").at("requests").at("storage") = "2Gi";
    put("persistentvolumeclaims", "d", grown.as_object());
  }
  c.world.run_for(seconds(10));
  EXPECT_EQ(provisioned_gib(), 4);
  set_pool(18);
  EXPECT_EQ(provisioned_gib(), 6);
}

TEST_F(PoolsTest, AReleasedVolumeKeepsItsShare) {
  set_pool(5);
  c.put("persistentvolumes", "",
        R"({"metadata":{"name":"old","labels":{"kubernetes.io/hostname":"n"},
    "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}},
    "spec":{"capacity":{"storage":"1Gi"},"local":{"path":"/pool/volumes/old"},
    "persistentVolumeReclaimPolicy":"Retain","claimRef":{"namespace":"d","name":"x","uid":"x"}}})");
  c.world.run_for(seconds(10));
  claim("data", "", "snapshots");
  pod("p", {{"persistentVolumeClaim", {{"claimName", "data"}}}});
  c.world.run_for(seconds(10));
  EXPECT_EQ(volume_phase("old"), "Released");
  EXPECT_EQ(claim_phase("data"), "Pending");
  set_pool(6);
  EXPECT_EQ(claim_phase("data"), "Bound");
}

TEST(PoolRisks, OverwrittenExtentsCountOnlyNearTheQuota) {
  EXPECT_EQ(storage::risk_of({180, 100}, 100), nullptr);
  EXPECT_EQ(storage::risk_of({101, 101}, 100)->reason, "LargerThanRequest");
  EXPECT_EQ(storage::risk_of({182, 50}, 100)->reason, "NearQuota");
  EXPECT_EQ(storage::risk_of({182, 182, true}, 100)->reason, "NestedSubvolume");
}

TEST_F(VolumesTest, ManyClaimsTakeDifferentVolumes) {
  for (int i = 0; i < 20; ++i) claim("c" + std::to_string(i), "", "");
  for (int i = 0; i < 20; ++i) volume("v" + std::to_string(i));
  c.world.run_for(seconds(5));
  std::set<std::string> taken;
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(claim_phase("c" + std::to_string(i)), "Bound");
    EXPECT_EQ(volume_phase("v" + std::to_string(i)), "Bound");
    taken.insert(field("persistentvolumeclaims", "c" + std::to_string(i), "spec.volumeName"));
  }
  EXPECT_EQ(taken.size(), 20u);
}

TEST_F(VolumesTest, TheLifeOfALocalVolume) {
  claim("data");
  c.world.run_for(seconds(3));
  EXPECT_EQ(claim_phase("data"), "Pending");
  EXPECT_EQ(events(), std::vector<std::string>{"WaitForFirstConsumer"});
  claim("data", "n");
  c.world.run_for(seconds(3));
  EXPECT_EQ(claim_phase("data"), "Bound");
  std::string name = field("persistentvolumeclaims", "data", "spec.volumeName");
  EXPECT_EQ(volume_phase(name), "Bound");

  pod("p", {{"persistentVolumeClaim", {{"claimName", "data"}}}});
  c.world.run_for(seconds(1));
  remove("persistentvolumeclaims", "d", "data");
  c.world.run_for(seconds(3));
  EXPECT_EQ(finalizers("persistentvolumeclaims", "d", "data").size(), 1u) << "a Pod uses it";
  c.erase("pods", "d", "p");
  c.world.run_for(seconds(3));
  EXPECT_EQ(finalizers("persistentvolumeclaims", "d", "data").size(), 0u);
  c.erase("persistentvolumeclaims", "d", "data");
  c.world.run_for(seconds(5));
  EXPECT_EQ(finalizers("persistentvolumes", "", name),
            std::vector<std::string>{"kubus.io/directory"})
      << "the kubelet deletes the directory";
}

TEST_F(VolumesTest, ARetainedVolumeIsReleased) {
  volume("v");
  claim("data", "", "");
  c.world.run_for(seconds(3));
  ASSERT_EQ(claim_phase("data"), "Bound");
  c.erase("persistentvolumeclaims", "d", "data");
  c.world.run_for(seconds(3));
  EXPECT_EQ(volume_phase("v"), "Released");
}

TEST_F(VolumesTest, ALostEventReleasesNothing) {
  volume("v");
  claim("data", "", "");
  c.world.run_for(seconds(3));
  // The cache of claims never sees this claim, the volume refers to it.
  c.store.lose_events(1);
  claim("new", "", "");
  std::string uid(c.store.find(key("persistentvolumeclaims", "d", "new")).uid());
  volume("w", {{"claimRef", {{"namespace", "d"}, {"name", "new"}, {"uid", uid}}}});
  c.world.run_for(seconds(20));
  EXPECT_EQ(volume_phase("w"), "Bound");
}

TEST_F(VolumesTest, EphemeralVolumesGetTheirClaim) {
  json::object spec{{"storageClassName", "local"}};
  pod("p", {{"ephemeral", {{"volumeClaimTemplate", {{"spec", std::move(spec)}}}}}}, "");
  c.world.run_for(seconds(3));
  EXPECT_EQ(field("persistentvolumeclaims", "p-v", "spec.storageClassName"), "local");
}

TEST_F(VolumesTest, APodThatNamesItsNodeGetsAVolumeThere) {
  volume("existing", {{"storageClassName", "local"}});
  for (const char* name : {"a", "b", "c"}) claim(name);
  c.world.run_for(seconds(5));
  for (const char* name : {"a", "b", "c"}) {
    pod(name, {{"persistentVolumeClaim", json::object{{"claimName", name}}}},
        name[0] == 'c' ? "absent" : "n");
  }
  c.world.run_for(seconds(5));
  EXPECT_EQ(claim_phase("a"), "Bound");
  EXPECT_EQ(claim_phase("b"), "Bound");
  EXPECT_EQ(claim_phase("c"), "Pending");
  EXPECT_EQ(volume_phase("existing"), "Bound");
}

struct KeptVolumes : VolumesTest {
  // Creates the claim "data" with files, deletes it, and returns its volume.
  std::string delete_claim_with_files() {
    claim("data", "n");
    c.world.run_for(seconds(2));
    std::string name = field("persistentvolumeclaims", "data", "spec.volumeName");
    json::value v = c.get("persistentvolumes", "", name);
    v.at("metadata").at("annotations").as_object()["kubus.io/directory-created"] = "yes";
    put("persistentvolumes", "", v.as_object());
    c.store.erase(key("persistentvolumeclaims", "d", "data"));
    c.world.run_for(seconds(2));
    return name;
  }
  void claim_of(const std::string& ns, const std::string& volume, bool restores) {
    json::value v = kit::testing::parse(R"({"metadata":{"name":"data","annotations":{}},"spec":{
      "accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}},
      "storageClassName":"local"}})");
    v.at("spec").as_object()["volumeName"] = volume;
    if (restores) v.at("metadata").at("annotations").as_object()["kubus.io/restores-claim"] = "yes";
    put("persistentvolumeclaims", ns, v.as_object());
    c.world.run_for(seconds(2));
  }
  void restart_controller() {
    process = std::make_unique<testing::Process>(c.host("controllers").ports(),
                                                 c.client_options("controllers"),
                                                 std::vector<std::string_view>{"volumes"});
  }
  bool stays(const std::string& volume) {
    Object o = c.store.find(key("persistentvolumes", "", volume));
    return o && !o.terminating();
  }
};

TEST_F(KeptVolumes, StayForADayAndForNoOtherClaim) {
  std::string volume = delete_claim_with_files();
  claim_of("d", volume, false);
  claim_of("other", volume, true);
  EXPECT_EQ(volume_phase(volume), "Released");
  size_t writes = c.store.writes().size();
  c.world.run_for(std::chrono::hours(23));
  EXPECT_TRUE(stays(volume));
  EXPECT_EQ(c.store.writes().size(), writes);
  c.world.run_for(std::chrono::minutes(61));
  EXPECT_FALSE(stays(volume));
}

TEST_F(KeptVolumes, ReturnWithAnUndo) {
  std::string volume = delete_claim_with_files();
  claim_of("d", volume, true);
  EXPECT_EQ(claim_phase("data"), "Bound");
  EXPECT_EQ(volume_phase(volume), "Bound");
  EXPECT_EQ(field("persistentvolumes", volume, "status.message"), "");
  EXPECT_FALSE(c.store.find(key("persistentvolumeclaims", "d", "data"))
                   .annotation("kubus.io/restores-claim"));
}

TEST_F(KeptVolumes, StayForADayIfTheClockWasBehind) {
  c.world.jump_wall_clock(std::chrono::hours(-48));
  std::string volume = delete_claim_with_files();
  c.world.jump_wall_clock(std::chrono::hours(48));
  c.world.run_for(std::chrono::minutes(2));
  restart_controller();
  c.world.run_for(std::chrono::hours(23));
  EXPECT_TRUE(stays(volume));
  c.world.run_for(std::chrono::minutes(61));
  EXPECT_FALSE(stays(volume));
}

TEST_F(KeptVolumes, StayForADayIfTheControllerStartedWithAClockAhead) {
  std::string volume = delete_claim_with_files();
  c.world.jump_wall_clock(std::chrono::hours(9));
  restart_controller();
  c.world.run_for(seconds(5));
  c.world.jump_wall_clock(std::chrono::hours(-9));
  c.world.run_for(std::chrono::hours(23));
  EXPECT_TRUE(stays(volume));
  c.world.run_for(std::chrono::minutes(61));
  EXPECT_FALSE(stays(volume));
}

}  // namespace
}  // namespace kubus::controllers::volumes
