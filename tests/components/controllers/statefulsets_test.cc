// StatefulSets and their claims with a complete store.
#include "tests/components/controllers/world.h"

namespace kubus::controllers::testing {
namespace {

// Its Pods name their node, so no scheduler is needed.
store::testing::Got create_set(World& w, const std::string& name, int replicas) {
  return w.api.create(
      "statefulsets", "default",
      R"({"metadata":{"name":")" + name + R"("},"spec":{"replicas":)" + std::to_string(replicas) +
          R"(,"podManagementPolicy":"Parallel","selector":{"matchLabels":{"a":"b"}},"template":)"
          R"({"metadata":{"labels":{"a":"b"}},"spec":{"nodeName":"n","containers":[{"name":"c",)"
          R"("image":"i"}]}},"volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":)"
          R"({"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"2Gi"}}}}]}})");
}

store::testing::Got resize_set(World& w, const std::string& size) {
  boost::json::value set = w.api.get("statefulsets", "default", "db").object;
  set.at_pointer("/spec/volumeClaimTemplates/0/spec/resources/requests/storage") = size;
  return w.api.update("statefulsets", set);
}

std::string capacity_of(World& w, const std::string& claim) {
  w.run();
  return w.api.get("persistentvolumeclaims", "default", claim).text("status.capacity.storage");
}

TEST(StatefulSetsOnAStore, HavePodsIfTheNamesOfThoseFit) {
  World w(1, {"statefulset"});
  EXPECT_EQ(create_set(w, std::string(62, 'a'), 1).code(), Code::kInvalid);
  EXPECT_EQ(create_set(w, std::string(61, 'a'), 11).code(), Code::kInvalid);
  // They differ only behind the part that names their revisions.
  ASSERT_TRUE(create_set(w, std::string(61, 'a'), 2));
  ASSERT_TRUE(create_set(w, std::string(53, 'a'), 1));
  w.run();
  EXPECT_EQ(w.names("pods", "default").size(), 3U);
}

TEST(StatefulSetsOnAStore, GrowTheirClaims) {
  World w(1, {"statefulset", "volumes"});
  ASSERT_TRUE(w.api.create_node("n"));
  ASSERT_TRUE(create_set(w, "db", 2));
  ASSERT_EQ(capacity_of(w, "data-db-1"), "2Gi");
  EXPECT_EQ(resize_set(w, "1Gi").code(), Code::kInvalid);
  ASSERT_TRUE(resize_set(w, "3Gi"));
  EXPECT_EQ(capacity_of(w, "data-db-0"), "3Gi");
  EXPECT_EQ(capacity_of(w, "data-db-1"), "3Gi");

  ASSERT_TRUE(w.api.patch("storageclasses", "", "local", R"({"allowVolumeExpansion":false})"));
  w.run();
  ASSERT_TRUE(resize_set(w, "4Gi"));
  EXPECT_EQ(capacity_of(w, "data-db-0"), "3Gi");
  EXPECT_FALSE(w.api.list("events", "default", "", "reason=FailedResize").items.empty());
  ASSERT_TRUE(w.api.patch("storageclasses", "", "local", R"({"allowVolumeExpansion":true})"));
  EXPECT_EQ(capacity_of(w, "data-db-0"), "4Gi");
}

}  // namespace
}  // namespace kubus::controllers::testing
