#include "services/history/releasing/decide.h"

#include <gtest/gtest.h>

#include <memory>

namespace kubus::releasing {
namespace {

using State = Sight::State;

// A migration, a transaction with a Guard, and a Job that follows it.
struct ReleaseDecisions : testing::Test {
  ReleaseDecisions() {
    plan.timeout_seconds = 300;
    add(Action::Write, "jobs", "migrate");
    add(Action::AwaitService, "jobs", "migrate");
    add(Action::Write, "guards", "g");
    add(Action::AwaitService, "deployments", "web");
    add(Action::Write, "jobs", "warm");
  }
  void add(Action action, const char* resource, const char* name) {
    Step& step = *plan.steps.emplace_back(std::make_unique<Step>());
    step.action = action;
    step.resource = resource;
    step.namespace_ = "shop";
    step.title = step.name = name;
  }
  Progress after(size_t steps) const {
    Progress out;
    while (out.done < steps) out = after_step(plan, out, at(0));
    return out;
  }
  static Circumstances at(int64_t seconds) { return {"shop", 1000 + seconds, 1000}; }
  Progress wait(size_t steps, State state, int64_t seconds) const {
    return decide_after_sight(plan, decide_after_sight(plan, after(steps), {state}, at(0)), {state},
                              at(seconds));
  }

  Plan plan;
};

TEST_F(ReleaseDecisions, TheGuardDecidesTheEnd) {
  const Progress last = after(5);
  EXPECT_EQ(last.phase, Phase::kWatching);
  EXPECT_EQ(last.jobs, (std::vector<std::string>{"migrate", "warm"}));
  EXPECT_EQ(decide_by_guard(last, "Watching", 1), last);
  EXPECT_EQ(decide_by_guard(last, "Kept", 1).phase, Phase::kCompleted);
  EXPECT_EQ(decide_by_guard(last, "Reverted", 1).phase, Phase::kReverted);
  EXPECT_EQ(decide_by_guard(last, "Failed", 1).reason, Reason::kGuardFailed);
}

TEST_F(ReleaseDecisions, ARunningJobKeepsItsTurnUntilTheTimeIsOver) {
  EXPECT_FALSE(wait(1, State::kWorking, 300).yields);
  EXPECT_EQ(wait(1, State::kWorking, 301).reason, Reason::kTimedOut);
  EXPECT_EQ(wait(1, State::kFailed, 0).reason, Reason::kNotReady);
}

TEST_F(ReleaseDecisions, ARepairNeedNotWaitForWhatIsStuckOrWatched) {
  EXPECT_FALSE(wait(1, State::kWaiting, 9).yields);
  EXPECT_TRUE(wait(1, State::kWaiting, 10).yields);
  EXPECT_TRUE(wait(3, State::kWaiting, 0).yields);
}

TEST_F(ReleaseDecisions, NoJobFollowsARevertASuccessorOrARestore) {
  Circumstances reverts = at(0), follows = at(0), restored = at(0);
  reverts.guard_reverts = restored.restored = true;
  follows.successor = "next";
  EXPECT_EQ(decide_before_step(plan, after(3), at(0)), std::nullopt);
  EXPECT_EQ(decide_before_step(plan, after(3), reverts).value().phase, Phase::kWatching);
  EXPECT_EQ(decide_before_step(plan, after(3), follows).value().reason, Reason::kSuperseded);
  EXPECT_EQ(decide_before_step(plan, after(0), restored).value().reason, Reason::kRestored);
  Circumstances guarded = at(0);
  guarded.reverted_by = "release-7";
  EXPECT_EQ(decide_before_step(plan, after(1), guarded).value().phase, Phase::kFailed);
  plan.steps.pop_back();
  EXPECT_EQ(decide_before_step(plan, after(3), follows).value().phase, Phase::kWatching);
}

TEST_F(ReleaseDecisions, AWebhookThatFailsIsTriedAgain) {
  const Error down(Code::kInternal, "secret reason");
  EXPECT_EQ(decide_after_error(plan, after(2), down, at(300)), std::nullopt);
  const Progress end = decide_after_error(plan, after(2), down, at(301)).value();
  EXPECT_EQ(end.reason, Reason::kRefused);
  EXPECT_FALSE(end.message.contains("secret reason"));
}

TEST(ReleasePlans, AreReadOnlyIfTheyAreWhole) {
  Plan plan;
  Step& step = *plan.steps.emplace_back(std::make_unique<Step>());
  wire::OperationT& op = *step.operations.emplace_back(std::make_unique<wire::OperationT>());
  op.verb = wire::Verb::Apply;
  op.patch.assign(kPartBytes + 1, 'x');
  const std::vector<Buffer> parts = parts_of(plan);
  ASSERT_EQ(parts.size(), 2U);
  Buffer whole = parts[0];
  EXPECT_FALSE(read_plan(whole));
  whole.insert(whole.end(), parts[1].begin(), parts[1].end());
  EXPECT_EQ(read_plan(whole).value().steps.at(0)->operations.at(0)->patch, op.patch);
  op.patch.clear();
  op.verb = wire::Verb::Purge;
  EXPECT_FALSE(read_plan(parts_of(plan).at(0)));
}

}  // namespace
}  // namespace kubus::releasing
