#include "services/history/releases/release.h"

#include <gtest/gtest.h>

namespace kubus::releases {
namespace {

Outcome outcome_with(std::optional<GuardResult> guard, Part::State job = Part::State::kDone) {
  Release release;
  release.guard = std::move(guard);
  release.parts = {{.role = Part::Role::kJob, .state = job},
                   {.role = Part::Role::kWorkload, .state = Part::State::kDone}};
  return outcome_of(release);
}

TEST(ReleaseOutcome, FollowsTheGuard) {
  const std::pair<GuardResult, Outcome> cases[] = {
      {{"Pending", ""}, Outcome::kWatching},
      {{"Reverting", "Problem"}, Outcome::kReverting},
      {{"Reverted", "Problem"}, Outcome::kReverted},
      {{"Reverted", "Problem", true}, Outcome::kPartlyReverted},
      {{"Kept", "NoProblem"}, Outcome::kKept},
      {{"Kept", "Deleted"}, Outcome::kRolledOut},
      {{"Failed", "OtherCause"}, Outcome::kUnproven},
      {{"Failed", "Forbidden"}, Outcome::kNotReverted},
      {{}, Outcome::kUnknown}};
  for (const auto& [guard, outcome] : cases)
    EXPECT_EQ(outcome_with(guard), outcome) << guard.state << " " << guard.reason;
}

TEST(ReleaseOutcome, IncludesTheJobs) {
  EXPECT_EQ(outcome_with(GuardResult{"Kept", "NoProblem"}, Part::State::kFailed),
            Outcome::kJobFailed);
  EXPECT_EQ(outcome_with(std::nullopt, Part::State::kRunning), Outcome::kRollingOut);
}

TEST(ReleaseCommit, IsOnlyEverAHash) {
  EXPECT_EQ(commit_in("g" + Commit{"3f2a9c1e", true}.mark() + "+1").short_text(), "3f2a9c1-dirty");
  for (const char* id : {"", "g+1", "g@+1", "g@-dirty+1", "g@not a hash+1", "g+1@3f2a9c1e"})
    EXPECT_EQ(commit_in(id).short_text(), "") << id;
}

}  // namespace
}  // namespace kubus::releases
