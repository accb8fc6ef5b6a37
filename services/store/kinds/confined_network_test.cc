#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

using ::testing::HasSubstr;

class ConfinedNetwork : public testing::Test {
 protected:
  ConfinedNetwork() {
    confine("");
    put("Node", "", "n1", R"({"spec":{"podCIDR":"10.244.0.0/24","podCIDRs":["10.244.0.0/24"]},
        "status":{"addresses":[{"type":"InternalIP","address":"192.0.2.1"}]}})");
    put("Pod", "golden", "own",
        R"({"status":{"phase":"Running","podIP":"10.244.0.5","podIPs":[{"ip":"10.244.0.5"}]}})");
  }
  void put(const char* kind, const char* ns, const char* name, const std::string& text) {
    world.lookup.put(kind, ns, name, json::parse(text).as_object());
  }
  void confine(const std::string& lifted) {
    put("Namespace", "", "golden",
        R"({"metadata":{"labels":{"kubus.io/confined":"true"},
            "annotations":{"kubus.io/confined-except":")" +
            lifted + R"("}}})");
  }
  std::string refusal_of(const char* group, const char* kind, const std::string& fields) {
    return refusal(world.create(World::kind(group, kind),
                                json::parse(R"({"metadata":{"name":"x"},)" + fields + "}")));
  }

  World world;
};

constexpr const char* kLiftNetwork = "`kubus confine golden --except network`";

TEST_F(ConfinedNetwork, EndpointsLeadOnlyToItsPodsAndTheOutside) {
  auto endpoints = [&](const std::string& ip) {
    return refusal_of("", "Endpoints", R"("subsets":[{"addresses":[{"ip":")" + ip + R"("}]}])");
  };
  auto slice = [&](const std::string& ip) {
    return refusal_of("discovery.k8s.io", "EndpointSlice",
                      R"("addressType":"IPv4","endpoints":[{"addresses":[")" + ip + R"("]}])");
  };
  for (const char* ip : {"10.244.0.6", "10.96.0.7", "192.0.2.1", "127.0.0.1"}) {
    EXPECT_THAT(endpoints(ip), HasSubstr(kLiftNetwork)) << ip;
    EXPECT_THAT(slice(ip), HasSubstr(kLiftNetwork)) << ip;
  }
  for (const char* ip : {"10.244.0.5", "192.0.2.2"}) EXPECT_EQ(endpoints(ip) + slice(ip), "");
  confine("network");
  EXPECT_EQ(endpoints("10.244.0.6"), "");
}

TEST_F(ConfinedNetwork, AnObjectKeepsWhatItHadBefore) {
  confine("network");
  const KindInfo& kind = World::kind("", "Endpoints");
  const auto before = world.create(kind, json::parse(R"({"metadata":{"name":"x"},
      "subsets":[{"addresses":[{"ip":"10.244.0.6"}]}]})"));
  ASSERT_TRUE(before);
  confine("");
  Context ctx = world.context(kind, "golden", "x");
  json::object after = *before;
  EXPECT_TRUE(admit_update(ctx, *before, after));
  after = with(*before, "/subsets/0/addresses/0/ip", "10.244.0.7").as_object();
  EXPECT_FALSE(admit_update(ctx, *before, after));
}

}  // namespace
}  // namespace kubus::store::kinds
