#include "services/history/explanation/rank/weights.h"

#include <algorithm>
#include <array>

#include "schemas/lib/base/check.h"

namespace kubus::explanation {
namespace {

// A candidate is likely if it leads by this much. tests/applications/README.md has the method by
// which the numbers in this file are set.
constexpr int kLead = 4;

constexpr std::array<std::pair<Strength, int>, 9> kStrengths{{{Strength::kNone, -4},
                                                              {Strength::kOpen, 0},
                                                              {Strength::kPlausible, 1},
                                                              {Strength::kDiffers, 4},
                                                              {Strength::kFits, 12},
                                                              {Strength::kNamed, 16},
                                                              {Strength::kValueNamed, 20},
                                                              {Strength::kSeparates, 24},
                                                              {Strength::kProven, 28}}};

struct HintWeight {
  Hint hint;
  int points;
  // Only of nobody's hints: what a release needs to be likely in spite of it, and what to tell.
  Strength needs = Strength::kNone;
  Doubt doubt = {};
};

// clang-format off
constexpr HintWeight kHints[] = {
    {Hint::kNewPodsFail, 3},
    {Hint::kBeganWith, 3},
    {Hint::kRanJob, 3},
    {Hint::kWorkedAtFirst, -4},
    {Hint::kFailedBefore, -6},
    {Hint::kUnrecordedInputs, 2, Strength::kNone,
     {"The program has data or peers, whose state the history doesn't show.",
      "Check that its peers and its data are sound."}},
    {Hint::kHiddenInputs, 0, Strength::kFits,
     {"An input that you may not read can have changed too.",
      "Ask somebody who may read all inputs to run `kubus why`."}},
    {Hint::kFewRequests, 3, Strength::kNone,
     {"There were too few requests to tell when it began.",
      "Check whether the errors in the log begin with it."}},
    {Hint::kByTheMinute, 0, Strength::kFits,
     {"Metrics of that age are kept only by the minute.",
      "Check whether the errors in the log begin with it."}},
    {Hint::kSlowStart, 0, Strength::kFits,
     {"The Pod may only be slow to start.", "Ask again in a few minutes."}},
    {Hint::kLoadRose, 5, Strength::kSeparates,
     {"The load rose at the same time.", "Check whether the failures outlast the load."}},
    {Hint::kOutsideServer, 0, Strength::kFits,
     {"The program uses a server outside the cluster, whose faults only a start may meet.",
      "Check that this server works for other clients."}},
    {Hint::kOutsidePeer, 5, Strength::kFits,
     {"The error is about a peer outside the cluster, which no change names.",
      "Check that this peer works for other clients."}},
    {Hint::kFault, 22, Strength::kNone,
     {"A fault explains it without a change.", "Repair that fault first."}},
};
// clang-format on

template <class Row, class Key, class Member>
const auto& row_of(const Row& table, Key key, Member member) {
  const auto found = std::ranges::find(table, key, member);
  KUBUS_CHECK(found != std::ranges::end(table));
  return *found;
}

const HintWeight& weight_for(Hint hint) {
  return row_of(kHints, hint, &HintWeight::hint);
}

// Returns nobody's weightiest hint, or with `first` only one that demands more than that has.
const HintWeight* objection_of(const std::vector<Candidate>& ranked, const Candidate* first) {
  const HintWeight* out = nullptr;
  for (const Hint hint : std::ranges::find_if(ranked, &Candidate::is_nobody)->hints) {
    const HintWeight& one = weight_for(hint);
    if (first != nullptr && (first->is_nobody() || first->changes[0].strength >= one.needs))
      continue;
    if (out == nullptr || one.points > out->points) out = &one;
  }
  return out;
}

}  // namespace

int Candidate::score() const {
  int out = 0;
  if (!is_nobody())
    out = row_of(kStrengths, changes[0].strength, &std::pair<Strength, int>::first).second;
  for (const Hint hint : hints) out += weight_for(hint).points;
  return out;
}

Grade rank(std::vector<Candidate>* candidates) {
  KUBUS_CHECK(std::ranges::count_if(*candidates, &Candidate::is_nobody) == 1);
  // At a tie, nobody comes first, and then the newest release.
  std::ranges::stable_sort(*candidates, std::greater<>(), [](const Candidate& one) {
    return std::pair(one.score(), one.is_nobody() ? INT64_MAX : one.changes[0].change.time_ns);
  });
  const bool leads =
      candidates->size() == 1 || (*candidates)[0].score() >= (*candidates)[1].score() + kLead;
  return leads && objection_of(*candidates, candidates->data()) == nullptr ? Grade::kLikely
                                                                           : Grade::kBestGuess;
}

Doubt doubt_in(const std::vector<Candidate>& ranked) {
  KUBUS_CHECK(ranked.size() > 1);
  if (ranked[0].is_nobody())
    return {"No change is linked to the failure by more than its time.",
            "It is confirmed if the failures outlast the way back of each candidate."};
  if (const HintWeight* demand = objection_of(ranked, ranked.data())) return demand->doubt;
  if (!ranked[1].is_nobody())
    return {"The evidence doesn't separate it from the next candidate.",
            "If the failures outlast its way back, try that of the next candidate."};
  if (const HintWeight* weightiest = objection_of(ranked, nullptr)) return weightiest->doubt;
  return {"Little links it to the failure.", "It is the cause if its way back ends the failures."};
}

}  // namespace kubus::explanation
