#include "services/history/explanation/rank/weights.h"

#include <gtest/gtest.h>

namespace kubus::explanation {
namespace {

Candidate release(uint64_t revision, Strength strength, Hints hints = {}) {
  const Change change{.revision = revision, .time_ns = static_cast<int64_t>(revision)};
  return {{{.change = change, .strength = strength}}, std::move(hints)};
}

Candidate nobody(Hints hints = {}) {
  return {{}, std::move(hints)};
}

// Returns the revision of the first candidate, or 0 for nobody.
std::pair<uint64_t, Grade> first_of(std::vector<Candidate> candidates) {
  const Grade grade = rank(&candidates);
  return {candidates[0].is_nobody() ? 0 : candidates[0].changes[0].change.revision, grade};
}

TEST(Weights, NewPodsThatFailConvictAReleaseOfAProgramWithADatabase) {
  const Candidate setting = release(7, Strength::kOpen, {Hint::kNewPodsFail, Hint::kBeganWith});
  EXPECT_EQ(first_of({setting, nobody({Hint::kUnrecordedInputs})}), std::pair(7UL, Grade::kLikely));
  EXPECT_EQ(first_of({setting, nobody({Hint::kOutsidePeer})}).second, Grade::kBestGuess);
  EXPECT_EQ(first_of({setting, nobody({Hint::kHiddenInputs})}), std::pair(7UL, Grade::kBestGuess));
  EXPECT_EQ(first_of({setting, nobody({Hint::kFault})}), std::pair(0UL, Grade::kLikely));
}

TEST(Weights, TheLatestReleaseIsNotBlamedForWhatItFoundBroken) {
  EXPECT_EQ(first_of({release(7, Strength::kOpen, {Hint::kNewPodsFail, Hint::kBeganWith}),
                      release(9, Strength::kDiffers, {Hint::kNewPodsFail, Hint::kFailedBefore}),
                      nobody()}),
            std::pair(7UL, Grade::kLikely));
}

TEST(Weights, TimeAloneDoesNotBlameAChangeThatTheCallsClear) {
  EXPECT_EQ(first_of({release(7, Strength::kNone, {Hint::kBeganWith}), nobody()}).first, 0U);
}

TEST(Weights, EqualEvidenceIsOnlyAGuess) {
  std::vector<Candidate> all{release(7, Strength::kNamed), release(9, Strength::kNamed), nobody()};
  EXPECT_EQ(first_of(all), std::pair(9UL, Grade::kBestGuess));
  rank(&all);
  EXPECT_EQ(doubt_in(all).reason, "The evidence doesn't separate it from the next candidate.");
  EXPECT_EQ(first_of({release(7, Strength::kOpen), nobody()}), std::pair(0UL, Grade::kBestGuess));
}

TEST(Weights, EachHintForNobodyExplainsItsDoubt) {
  for (const Hint hint :
       {Hint::kUnrecordedInputs, Hint::kHiddenInputs, Hint::kFewRequests, Hint::kLoadRose,
        Hint::kSlowStart, Hint::kOutsideServer, Hint::kOutsidePeer, Hint::kFault}) {
    const Doubt doubt = doubt_in({release(7, Strength::kProven), nobody({hint})});
    EXPECT_TRUE(doubt.reason.ends_with('.') && doubt.confirmation.ends_with('.'));
  }
}

}  // namespace
}  // namespace kubus::explanation
