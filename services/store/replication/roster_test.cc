#include "services/store/replication/roster.h"

#include <gtest/gtest.h>

namespace kubus::store {
namespace {

class RosterTest : public ::testing::Test {
 protected:
  RosterFacts facts() {
    RosterFacts out{.members = members_, .leader = 1, .generation = 5};
    for (const MemberStatus& status : statuses_) out.statuses.push_back(&status);
    out.responds = [this](uint64_t id) { return !silent_.contains(id); };
    out.has_caught_up = [this](uint64_t) { return caught_up_; };
    return out;
  }

  Roster roster_;
  Members members_{{1, "a", true}, {2, "b", true}, {3, "c", true}};
  std::vector<MemberStatus> statuses_;
  std::set<uint64_t> silent_;
  bool caught_up_ = false;
};

TEST_F(RosterTest, ANewMemberVotesOnceItHasCaughtUp) {
  statuses_ = {{.name = "d", .id = 4}};
  members_ = roster_.next(facts()).value();
  EXPECT_EQ(members_.back(), (ListedMember{4, "d", false}));
  EXPECT_FALSE(roster_.next(facts()));
  caught_up_ = true;
  EXPECT_TRUE(roster_.next(facts()).value().back().votes);
}

TEST_F(RosterTest, ReplacesAMemberOfTheSameNameOnlyIfThatIsGone) {
  statuses_ = {{.name = "c", .id = 4}, {.name = "c", .id = 3, .role = wire::MemberRole::Follower}};
  EXPECT_FALSE(roster_.next(facts()));
  statuses_.pop_back();
  members_ = roster_.next(facts()).value();
  EXPECT_EQ(members_.size(), 2U);
  EXPECT_EQ(roster_.next(facts()).value().back().id, 4U);
}

TEST_F(RosterTest, AddsNobodyOfAnotherGenerationOrBeyondTheLimit) {
  statuses_ = {{.name = "d", .id = 40, .generation = 4}};
  EXPECT_FALSE(roster_.next(facts()));
  statuses_[0].generation = 0;
  while (members_.size() < kMaxMembers)
    members_.push_back({members_.size() + 1, std::to_string(members_.size()), true});
  EXPECT_FALSE(roster_.next(facts()));
}

TEST_F(RosterTest, KeepsAMemberThatTheMajorityNeeds) {
  silent_ = {3};
  EXPECT_FALSE(roster_.remove(facts(), "b"));
  EXPECT_FALSE(roster_.remove(facts(), "nobody"));
  members_ = roster_.remove(facts(), "c").value();
  statuses_ = {{.name = "c", .id = 3}};
  EXPECT_FALSE(roster_.next(facts()));
  members_ = roster_.remove(facts(), "b").value();
  EXPECT_FALSE(roster_.remove(facts(), "a"));
}

}  // namespace
}  // namespace kubus::store
