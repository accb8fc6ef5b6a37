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
  std::string reserve(const std::string& sandbox) {
    ip::Range subnet = ip::parse_range("10.0.0.0/29").value_or(ip::Range());
    auto address = reserve_address(folder_, subnet, {sandbox, "eth0"});
    return address ? ip::text_of(*address) : address.error().message;
  }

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

}  // namespace
}  // namespace kubus::cni
