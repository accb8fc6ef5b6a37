// The search, against a haproxy that refuses random objects and pairs.
#include "agents/ingress/config/bisection.h"

#include <gtest/gtest.h>

#include <functional>
#include <random>

#include "schemas/lib/base/lookup.h"

namespace kubus::ingress {
namespace {

std::vector<Suspect> numbered_suspects(size_t count) {
  std::vector<Suspect> out;
  for (size_t i = 0; i < count; ++i) out.push_back({.name = std::to_string(i)});
  return out;
}

// Returns the number of trials.
int bisect(Bisection* bisection, const std::function<bool(const Exclusions&)>& accepts) {
  int trials = 0;
  for (; bisection->state() == Bisection::State::kSearching; ++trials)
    bisection->record(accepts(bisection->next_trial()));
  return trials;
}

TEST(Bisection, ExcludesNoMoreThanNecessaryAndTheLaterOfAPair) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const std::vector<Suspect> all = numbered_suspects(random() % 40);
    Exclusions needed;
    std::map<Suspect, Suspect> rivals;  // the earlier one, by the later one
    for (size_t i = 0; i < all.size(); ++i) {
      if (random() % 6 != 0) continue;
      needed[all[i]] = static_cast<Exclusion>(1 + random() % 3);
      if (size_t other = random() % all.size(); other < i && !needed.contains(all[other]))
        rivals[all[i]] = all[other];
    }
    Bisection bisection(all);
    bisect(&bisection, [&](const Exclusions& trial) {
      return std::ranges::all_of(needed, [&](const auto& bad) {
        bool lacks_rival = rivals.contains(bad.first) && trial.contains(rivals.at(bad.first));
        return lacks_rival || value_or_empty(trial, bad.first) >= bad.second;
      });
    });
    EXPECT_EQ(bisection.state(), Bisection::State::kDone) << seed;
    EXPECT_TRUE(bisection.found() == needed) << seed;
  }
}

TEST(Bisection, NeedsFewTrials) {
  const std::vector<Suspect> all = numbered_suspects(1000);
  Bisection one(all);
  EXPECT_LE(bisect(&one, [&](const Exclusions& trial) { return trial.contains(all[300]); }), 20);
  Bisection many(all);
  auto lacks_last = [&](const Exclusions& trial) {
    return std::all_of(all.end() - 20, all.end(), [&](auto& s) { return trial.contains(s); });
  };
  EXPECT_LE(bisect(&many, lacks_last), 6 * 20);
}

TEST(Bisection, BlamesNoObjectForAFaultOfTheMachine) {
  for (int healthy_trials = 0; healthy_trials < 4; ++healthy_trials) {
    Bisection bisection(numbered_suspects(20));
    int trial = 0;
    bisect(&bisection, [&](const Exclusions&) { return ++trial > 1 && trial <= healthy_trials; });
    EXPECT_EQ(bisection.state(), Bisection::State::kFailed);
  }
  Bisection once(numbered_suspects(20));
  int trial = 0;
  bisect(&once, [&](const Exclusions&) { return ++trial > 1; });
  EXPECT_EQ(once.state(), Bisection::State::kDone);
  EXPECT_TRUE(once.found().empty());
}

}  // namespace
}  // namespace kubus::ingress
