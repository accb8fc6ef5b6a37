#include "services/common/kinds/guests/limits.h"

#include <gtest/gtest.h>

#include <map>

#include "schemas/lib/codec/codec.h"

namespace kubus::guests {
namespace {

struct GuestLimitsTest : ::testing::Test {
  Object put(std::string_view group, std::string_view resource, const std::string& text) {
    const schema::KindInfo& of = schema::builtin_kind(group, resource);
    Object out = Object::trusted(of, Payload(*codec::from_json(of, text, nullptr)));
    caches[of.number][{out.key().ns, out.key().name}] = out;
    return out;
  }
  // Returns the name of the obstacle for a Pod that tolerates guests.
  std::string obstacle(const std::string& spec) {
    const Object pod = put("", "pods",
                           R"({"metadata":{"namespace":"d","name":"p"},
        "spec":{"tolerations":[{"key":"kubus.io/guest"}],)" +
                               spec + "}}");
    auto cache_of = [&](const schema::KindInfo& of) -> auto& {
      return caches[of.number];
    };
    const auto found = obstacle_of(Needs::of(pod), Cluster::in_caches(cache_of));
    return found ? found->name : "";
  }
  void SetUp() override {
    put("storage.k8s.io", "storageclasses", R"({"provisioner":"kubus.io/local","metadata":{
        "name":"local","annotations":{"storageclass.kubernetes.io/is-default-class":"true"}}})");
  }

  std::map<uint16_t, storage::Objects> caches;
};

TEST_F(GuestLimitsTest, JudgesAClaimByItsVolumeOrElseItsClass) {
  const char* uses = R"("volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"c"}}])";
  EXPECT_EQ(obstacle(uses), "");
  put("", "persistentvolumeclaims", R"({"metadata":{"namespace":"d","name":"c"},
      "spec":{"storageClassName":"local","volumeName":"pv"}})");
  EXPECT_EQ(obstacle(uses), "c");
  put("", "persistentvolumes", R"({"metadata":{"name":"pv"}})");
  EXPECT_EQ(obstacle(uses), "") << "created by hand";
  put("", "persistentvolumes", R"({"metadata":{"name":"pv",
      "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local"}}})");
  EXPECT_EQ(obstacle(uses), "c");
}

TEST_F(GuestLimitsTest, JudgesAnEphemeralVolumeBeforeItsClaimExists) {
  const std::string start = R"("volumes":[{"name":"v","ephemeral":{"volumeClaimTemplate":{"spec":)";
  EXPECT_EQ(obstacle(start + "{}}}}]"), "p-v");
  EXPECT_EQ(obstacle(start + R"({"storageClassName":"nfs"}}}}])"), "");
}

TEST_F(GuestLimitsTest, CountsOnlyPoliciesThatANodeWouldApply) {
  put("networking.k8s.io", "networkpolicies", R"({"metadata":{"namespace":"e","name":"other"}})");
  EXPECT_EQ(obstacle(R"("hostNetwork":false)"), "");
  put("networking.k8s.io", "networkpolicies", R"({"metadata":{"namespace":"d","name":"deny"}})");
  EXPECT_EQ(obstacle(R"("hostNetwork":false)"), "deny");
  EXPECT_EQ(obstacle(R"("hostNetwork":true)"), "");
}

}  // namespace
}  // namespace kubus::guests
