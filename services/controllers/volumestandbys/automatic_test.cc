#include "services/controllers/volumestandbys/automatic.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"

namespace kubus::controllers::volumestandbys {
namespace {

using standbys::Automatic;
using ::testing::HasSubstr;

// The source is dead, and its lease has ended.
struct AutomaticFailover : ::testing::Test {
  static standbys::Standby automatic_pair() {
    const boost::json::object spec{{"source", "b"}, {"nodeName", "c"}, {"automatic", true}};
    auto bytes = codec::from_value(standbys::kind(),
                                   {{"metadata", {{"name", "data"}}}, {"spec", spec}}, nullptr);
    standbys::Standby out(Object::trusted(standbys::kind(), Payload(*std::move(bytes))));
    out.state.phase = standbys::Phase::kBehind;
    return out;
  }
  AutomaticDecision decide() const { return decide_automatic(standby, evidence, found, kNow); }

  static constexpr int64_t kNow = 100'000;
  standbys::Standby standby = automatic_pair();
  Evidence evidence{.target = standbys::Report{.lease = standbys::Lease::kEnded}};
  AutomaticFindings found{.is_target_heard = true};
};

TEST_F(AutomaticFailover, BeginsOnceAndOnlyAfterTheLease) {
  EXPECT_TRUE(decide().fails_over);
  found.fails_over = true;
  EXPECT_FALSE(decide().fails_over);
  found.fails_over = false;
  evidence.target = standbys::Report{.lease = standbys::Lease::kHeld};
  EXPECT_EQ(decide().state, Automatic::kArmed);
  EXPECT_FALSE(decide().fails_over);
}

TEST_F(AutomaticFailover, LeavesASourceWithAWaiverToAPerson) {
  standby.is_alone = true;
  EXPECT_EQ(decide().state, Automatic::kSuspended);
  EXPECT_THAT(decide().message, HasSubstr("may have later writes"));
  EXPECT_FALSE(decide().fails_over);
}

TEST_F(AutomaticFailover, GivesALivingSourceAMinuteUnlessItsPoolHasFailed) {
  found.is_source_heard = true;
  evidence.source = standbys::Report();
  EXPECT_FALSE(decide().fails_over);
  evidence.source = standbys::Report{.has_pool_failed = true};
  EXPECT_TRUE(decide().fails_over);
  evidence.source = standbys::Report();
  found.seconds_since_lease = 60;
  EXPECT_TRUE(decide().fails_over);
}

TEST_F(AutomaticFailover, WaitsForRoomAndForTenMinutesAfterTheLastOne) {
  found.obstacle = "node c is cordoned";
  EXPECT_EQ(decide().state, Automatic::kDue);
  EXPECT_EQ(decide().message, found.obstacle);
  EXPECT_FALSE(decide().fails_over);
  found.obstacle.clear();
  found.succeeded_at = kNow - 599;
  EXPECT_FALSE(decide().fails_over);
  found.succeeded_at = kNow - 600;
  EXPECT_TRUE(decide().fails_over);
}

TEST_F(AutomaticFailover, AnnouncesTheWaitWhileItIsArmed) {
  evidence.target = standbys::Report{.lease = standbys::Lease::kHeld};
  found.succeeded_at = kNow - 599;
  EXPECT_EQ(decide().state, Automatic::kArmed);
  EXPECT_THAT(decide().message, HasSubstr("waits until"));
  found.succeeded_at = kNow - 600;
  EXPECT_EQ(decide().message, "");
}

TEST_F(AutomaticFailover, PromisesNothingDuringARevert) {
  found.revert = "undo";
  EXPECT_EQ(decide().state, Automatic::kSuspended);
  EXPECT_FALSE(decide().fails_over);
}

TEST_F(AutomaticFailover, NeverHappensToAManualStandby) {
  standby.is_automatic = false;
  EXPECT_EQ(decide().state, Automatic::kOff);
  found.refusal = "pod/db uses hostNetwork";
  EXPECT_EQ(decide().state, Automatic::kRefused);
  EXPECT_FALSE(decide().fails_over);
}

}  // namespace
}  // namespace kubus::controllers::volumestandbys
