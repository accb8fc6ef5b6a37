// Who holds the API's address, on a model of a network in which every holder answers.
#include "agents/machine/members/api_address.h"

#include <gtest/gtest.h>

#include <set>

#include "bus/sim/world.h"

namespace kubus::machine {
namespace {

class ApiAddressTest : public testing::Test {
 protected:
  using Names = std::set<std::string>;

  std::unique_ptr<ApiAddress> member(const std::string& name) {
    auto lease = [this, name](const std::string&, uint32_t seconds) {
      holders_.erase(name);
      if (seconds > 0) holders_.insert(name);
      return Status();
    };
    // An answer arrives after the call that has asked.
    auto listen = [this, name](const std::string&) -> AskForHolder {
      return [this, name, answered = false]() mutable {
        return std::exchange(answered, !cut_ && holders_.size() > holders_.count(name));
      };
    };
    return std::make_unique<ApiAddress>(world_.add_host(name).ports(), lease, listen, "192.0.2.1");
  }
  void ticks_without_leader(int count) {
    for (int i = 0; i < count; ++i) {
      world_.run_for(std::chrono::milliseconds(500));
      first_->stand_in(0);
      second_->stand_in(1);
    }
  }

  bus::sim::World world_{1};
  Names holders_;
  bool cut_ = false;
  std::unique_ptr<ApiAddress> first_ = member("a"), second_ = member("b");
};

TEST_F(ApiAddressTest, NobodyTakesItWhileALeaderAnswersThere) {
  holders_ = {"leader"};
  ticks_without_leader(20);
  EXPECT_EQ(holders_, Names{"leader"});
}

TEST_F(ApiAddressTest, OneMemberStandsInAndYieldsToTheLeader) {
  ticks_without_leader(3);
  EXPECT_EQ(holders_, Names{});
  ticks_without_leader(1);
  EXPECT_EQ(holders_.count("a"), 1);
  for (int i = 0; i < 20; ++i) {
    ticks_without_leader(1);
    ASSERT_EQ(holders_, Names{"a"}) << i;
  }
  holders_.insert("leader");
  ticks_without_leader(2);
  EXPECT_EQ(holders_, Names{"leader"});
}

TEST_F(ApiAddressTest, OneOfTwoHoldersRemainsAfterAPartition) {
  cut_ = true;
  ticks_without_leader(10);
  EXPECT_EQ(holders_, (Names{"a", "b"}));
  cut_ = false;
  ticks_without_leader(10);
  EXPECT_EQ(holders_, Names{"a"});
}

TEST_F(ApiAddressTest, AFormerLeaderAsksBeforeItStandsIn) {
  first_->hold();
  first_->stand_in(0);
  EXPECT_EQ(holders_, Names{});
}

}  // namespace
}  // namespace kubus::machine
