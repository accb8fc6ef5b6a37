#include "agents/cni/addresses.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::cni {
namespace {

class PodAddresses : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(folder_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // The subnet has five addresses for Pods.
  std::string reserve(const std::string& sandbox, const std::string& pod = "") {
    auto addresses = reserve_addresses(folder_, subnets_, {sandbox, "eth0", pod}, recorded_);
    if (!addresses) return addresses.error().message;
    std::string out;
    for (const ip::Address& address : *addresses)
      out += (out.empty() ? "" : " ") + ip::text_of(address);
    return out;
  }
  void record(const char* json) { recorded_ = pod_network::decode_addressed_pods(json).value(); }

  std::vector<ip::Range> subnets_{ip::parse_range("10.0.0.0/29").value()};
  pod_network::AddressedPods recorded_;
  std::string folder_ = ::testing::TempDir() + "addresses-XXXXXX";
};

TEST_F(PodAddresses, AreReusedAsLateAsPossible) {
  EXPECT_EQ(reserve("a"), "10.0.0.2");
  EXPECT_EQ(reserve("b"), "10.0.0.3");
  ASSERT_TRUE(release_addresses(folder_, {"a", "eth0"}));
  for (const char* next : {"10.0.0.4", "10.0.0.5", "10.0.0.6", "10.0.0.2"})
    EXPECT_EQ(reserve(next), next);
  EXPECT_EQ(reserve("c"), "all addresses of 10.0.0.0/29 are in use");
}

TEST_F(PodAddresses, AreReleasedOnlyByTheirOwner) {
  ASSERT_EQ(reserve("ab"), "10.0.0.2");
  for (const AddressOwner& other : {AddressOwner{"a", "eth0"}, {"ab", "eth1"}, {"", ""}})
    EXPECT_TRUE(release_addresses(folder_, other));
  EXPECT_TRUE(exists(folder_ + "/10.0.0.2"));
}

TEST_F(PodAddresses, StayInTheSubnetAfterAnotherOneWasUsed) {
  for (const char* last : {"10.0.0.0", "192.0.2.7", "fd00::1", "nonsense"}) {
    ASSERT_TRUE(write_in_place(folder_ + "/last_reserved_ip.0", last));
    EXPECT_EQ(reserve("a"), "10.0.0.2") << last;
    ASSERT_TRUE(release_addresses(folder_, {"a", "eth0"}));
  }
}

TEST_F(PodAddresses, ReturnToTheirPodInAnyOrderOfStarts) {
  subnets_.push_back(ip::parse_range("fd00::/64").value());
  record(
      R"({"db":{"addresses":["10.0.0.2","fd00::3"]},"web":{"addresses":["10.0.0.3","fd00::2"]}})");
  EXPECT_EQ(reserve("a", "new"), "10.0.0.4 fd00::4");
  EXPECT_EQ(reserve("b", "web"), "10.0.0.3 fd00::2");
  EXPECT_EQ(reserve("c", "db"), "10.0.0.2 fd00::3");
}

TEST_F(PodAddresses, AreNotReusedAtOnceAfterABoot) {
  record(R"({"db":{"addresses":["10.0.0.3"]},"web":{"addresses":["10.0.0.2"]}})");
  ASSERT_EQ(reserve("a", "db"), "10.0.0.3");
  ASSERT_EQ(reserve("b", "web"), "10.0.0.2");
  ASSERT_TRUE(release_addresses(folder_, {"a", "eth0"}));
  record("{}");
  EXPECT_EQ(reserve("c", "new"), "10.0.0.4");
}

TEST_F(PodAddresses, DoNotReturnIfTheyAreInUseOrOfAnotherSubnet) {
  ASSERT_EQ(reserve("a"), "10.0.0.2");
  record(R"({"db":{"addresses":["10.0.0.2"]},"web":{"addresses":["10.9.0.3","10.0.0.1"]}})");
  EXPECT_EQ(reserve("b", "db"), "10.0.0.3");
  EXPECT_EQ(reserve("c", "web"), "10.0.0.4");
}

TEST_F(PodAddresses, AreReservedInAllSubnetsOrInNone) {
  subnets_.push_back(ip::parse_range("fd00::/126").value());
  ASSERT_EQ(reserve("a"), "10.0.0.2 fd00::2");
  EXPECT_EQ(reserve("b"), "all addresses of fd00::/126 are in use");
  EXPECT_FALSE(exists(folder_ + "/10.0.0.3"));
}

TEST_F(PodAddresses, AreAllReleasedAfterAPowerCut) {
  ASSERT_EQ(reserve("a"), "10.0.0.2");
  ASSERT_TRUE(write_in_place(folder_ + "/10.0.0.6", ""));
  ASSERT_TRUE(release_all_addresses(folder_, [] { return false; }));
  EXPECT_TRUE(exists(folder_ + "/10.0.0.2"));
  ASSERT_TRUE(release_all_addresses(folder_, [] { return true; }));
  EXPECT_FALSE(exists(folder_ + "/10.0.0.2") || exists(folder_ + "/10.0.0.6"));
  EXPECT_EQ(reserve("b"), "10.0.0.3") << "the order goes on";
}

}  // namespace
}  // namespace kubus::cni
