// Pod ranges that are added to a running store.
#include <gtest/gtest.h>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

StoreOptions with_pods(const char* pods, const char* services = "10.96.0.0/16") {
  StoreOptions out;
  out.ranges = {.service_cidr = services, .pod_cidr = pods};
  return out;
}

Got annotate(StoreWorld& w, const char* resource, const char* name, const char* key,
             const std::string& value) {
  boost::json::object annotations{{key, value}};
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  Got got = w.patch(resource, "", name, boost::json::serialize(patch));
  w.world.run_for(std::chrono::milliseconds(100));
  return got;
}

Got set_added(StoreWorld& w, const std::string& list) {
  return annotate(w, "namespaces", "kube-system", pod_network::kAddedRangesAnnotation, list);
}

std::string ranges_of(StoreWorld& w, const char* node) {
  return boost::json::serialize(w.get("nodes", "", node).at("spec.podCIDRs"));
}

std::string list_on(StoreWorld& w, const char* node) {
  boost::json::value all = w.get("nodes", "", node).at("metadata.annotations");
  const auto* list =
      all.is_object() ? all.get_object().if_contains(pod_network::kAddedRangesAnnotation) : nullptr;
  return list ? std::string(list->as_string()) : "";
}

TEST(AddedRanges, WaitingNodesGetARangeAndAllNodesTheList) {
  StoreWorld w(1, with_pods("10.244.0.0/24"));
  for (const char* name : {"a", "b", "c", "d"}) ASSERT_TRUE(w.create_node(name));
  EXPECT_EQ(ranges_of(w, "b"), "null");
  ASSERT_TRUE(set_added(w, "10.9.0.0/23"));
  EXPECT_EQ(ranges_of(w, "b"), R"(["10.9.0.0/24"])");
  EXPECT_EQ(ranges_of(w, "c"), R"(["10.9.1.0/24"])");
  EXPECT_EQ(ranges_of(w, "d"), "null");
  EXPECT_EQ(list_on(w, "a"), "10.9.0.0/23");
  w.restart();
  EXPECT_EQ(w.create_node("e").text("spec.podCIDR"), "");
  ASSERT_TRUE(w.remove("nodes", "", "b"));
  ASSERT_TRUE(annotate(w, "nodes", "a", pod_network::kAddedRangesAnnotation, "0.0.0.0/0"));
  w.world.run_for(std::chrono::seconds(3));
  EXPECT_EQ(ranges_of(w, "d"), R"(["10.9.0.0/24"])");
  for (const char* name : {"a", "e"}) EXPECT_EQ(list_on(w, name), "10.9.0.0/23");
  Revision before = w.store().state().committed().revision();
  w.world.run_for(std::chrono::seconds(10));
  EXPECT_EQ(w.store().state().committed().revision(), before);
}

TEST(AddedRanges, ANodeWaitsForBothFamilies) {
  StoreWorld w(1, with_pods("10.244.0.0/24,fd44::/64", "10.96.0.0/16,fd96::/112"));
  for (const char* name : {"a", "b"}) ASSERT_TRUE(w.create_node(name));
  ASSERT_TRUE(set_added(w, "10.9.0.0/24"));
  EXPECT_EQ(ranges_of(w, "b"), "null");
  ASSERT_TRUE(set_added(w, "10.9.0.0/24,fd45::/56"));
  EXPECT_EQ(ranges_of(w, "b"), R"(["10.9.0.0/24","fd45::/64"])");
}

TEST(AddedRanges, ARangeThatAnOperatorAssignedStaysTaken) {
  StoreWorld w(1, with_pods("10.244.0.0/24"));
  ASSERT_TRUE(
      w.create("nodes", "", R"({"metadata":{"name":"x"},"spec":{"podCIDR":"10.9.0.0/24"}})"));
  for (const char* name : {"a", "b"}) ASSERT_TRUE(w.create_node(name));
  ASSERT_TRUE(set_added(w, "10.9.0.0/16"));
  EXPECT_EQ(ranges_of(w, "b"), R"(["10.9.1.0/24"])");
}

TEST(AddedRanges, AdmissionDoesntKeepTheListFromNodes) {
  StoreWorld w;
  ASSERT_TRUE(w.create_node("a"));
  ASSERT_TRUE(w.create("validatingadmissionpolicies", "", R"({"metadata":{"name":"p"},"spec":{
      "matchConstraints":{"resourceRules":[{"apiGroups":[""],"apiVersions":["v1"],
      "operations":["UPDATE"],"resources":["nodes"]}]},"validations":[{"expression":"false"}]}})"));
  ASSERT_TRUE(w.create("validatingadmissionpolicybindings", "", R"({"metadata":{"name":"p"},
      "spec":{"policyName":"p","validationActions":["Deny"]}})"));
  ASSERT_FALSE(annotate(w, "nodes", "a", "other", "x"));
  ASSERT_TRUE(set_added(w, "10.9.0.0/16"));
  EXPECT_EQ(list_on(w, "a"), "10.9.0.0/16");
}

TEST(AddedRanges, AllMembersMustBeUpgraded) {
  StoreWorld w;
  w.store().executor().set_members_outdated([](uint32_t) { return std::vector<std::string>{"b"}; });
  EXPECT_NE(set_added(w, "10.9.0.0/16").message().find("kubus upgrade"), std::string::npos);
}

TEST(AddedRanges, BadListsAreRefused) {
  StoreWorld w;
  ASSERT_TRUE(w.create("nodes", "", R"({"metadata":{"name":"a"},"spec":{"podCIDR":"10.7.0.0/22"},
      "status":{"addresses":[{"type":"InternalIP","address":"10.5.0.1"}]}})"));
  ASSERT_TRUE(annotate(w, "nodes", "a", pod_network::kNetworksAnnotation, "10.6.0.0/24"));
  const std::string first = "10.9.0.0/16";
  ASSERT_TRUE(set_added(w, first));
  std::string many = first;
  for (int i = 10; i < 26; ++i) many += ",10." + std::to_string(i) + ".0.0/16";
  const std::pair<std::string, const char*> cases[] = {
      {"", "can't be changed or removed"},
      {"10.8.0.0/16", "can't be changed or removed"},
      {many, "up to 16"},
      {first + ",", "must be networks"},
      {first + ",10.8.0.1/16", "must be networks"},
      {first + ",10.8.0.0/25", "must be a /8 to /24"},
      {first + ",fd45::/56", "isn't dual-stack"},
      {first + ",10.9.4.0/24", "overlaps 10.9.0.0/16, a Pod range"},
      {first + ",10.240.0.0/12", "overlaps 10.244.0.0/16, a Pod range"},
      {first + ",10.8.0.0/16,10.8.1.0/24", "overlaps 10.8.0.0/16, a Pod range"},
      {first + ",10.96.7.0/24", "the Service range"},
      {first + ",127.0.0.0/16", "reserved"},
      {first + ",10.5.0.0/16", "a network of the node a"},
      {first + ",10.6.0.0/16", "overlaps 10.6.0.0/24, a network of the node a"},
      {first + ",10.7.0.0/16", "the Pod range of the node a"}};
  for (const auto& [list, why] : cases) {
    Got got = set_added(w, list);
    EXPECT_EQ(got.code(), Code::kInvalid) << list;
    EXPECT_NE(got.message().find(why), std::string::npos) << got.message();
  }
  EXPECT_EQ(list_on(w, "a"), first);
}

}  // namespace
}  // namespace kubus::store::testing
