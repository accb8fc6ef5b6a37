// The search, against a program that refuses random objects and pairs, or fails for a while.
#include "services/common/host/node/refusals/refusal_search.h"

#include <gtest/gtest.h>

#include <functional>
#include <numeric>
#include <random>

namespace kubus::refusals {
namespace {

struct NumberSearch : RefusalSearch<int> {
  using Numbers = std::set<int>;

  explicit NumberSearch(size_t count, int forms = 1) : RefusalSearch(numbers(count), forms) {}
  static std::vector<int> numbers(size_t count) {
    std::vector<int> out(count);
    std::iota(out.begin(), out.end(), 0);
    return out;
  }
  // Returns the blamed objects.
  Numbers run(const std::function<bool(const Numbers&)>& refuses) {
    for (; state() == State::kRunning; ++trials)
      record(refuses(trial()) ? Status(Error(Code::kInvalid, "no")) : Status());
    Numbers out;
    for (const auto& [object, complaint] : refused()) out.insert(object);
    return out;
  }

  int trials = 0;
};

TEST(RefusalSearch, BlamesNoMoreThanNecessaryAndTheLaterOfAPair) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const int count = static_cast<int>(random() % 40);
    std::map<int, int> bad_forms;
    std::map<int, int> rivals;  // the earlier one, by the later one
    for (int i = 0; i < count; ++i) {
      if (random() % 6 != 0) continue;
      bad_forms[i] = static_cast<int>(1 + random() % 3);
      const int other = static_cast<int>(random() % 40);
      if (other < i && !bad_forms.contains(other)) rivals[i] = other;
    }
    NumberSearch search(static_cast<size_t>(count), 3);
    search.run([&](const auto& tried) {
      return std::ranges::any_of(tried, [&](int i) {
        const bool lacks_rival = rivals.contains(i) && !tried.contains(rivals.at(i));
        return !lacks_rival && search.times_blamed(i) < value_or_empty(bad_forms, i);
      });
    });
    EXPECT_EQ(search.state(), NumberSearch::State::kComplete) << seed;
    for (int i = 0; i < count; ++i)
      EXPECT_EQ(search.times_blamed(i), value_or_empty(bad_forms, i)) << seed;
  }
}

TEST(RefusalSearch, BlamesTheLaterObjectOfAConflict) {
  auto refuses = [](const auto& tried) {
    return tried.contains(5) || (tried.contains(20) && tried.contains(900));
  };
  EXPECT_EQ(NumberSearch(1000).run(refuses), (std::set{5, 900}));
}

TEST(RefusalSearch, NeedsFewTrials) {
  NumberSearch one(1000, 3), two(1000), many(1000, 3);
  one.run([&](const auto& tried) { return tried.contains(300) && one.times_blamed(300) == 0; });
  EXPECT_LE(one.trials, 20);
  EXPECT_EQ(two.run([](const auto& tried) { return tried.contains(0) || tried.contains(777); }),
            (std::set{0, 777}));
  EXPECT_LT(two.trials, 45);
  many.run([&](const auto& tried) {
    return std::ranges::any_of(tried, [&](int i) { return i >= 980 && many.times_blamed(i) == 0; });
  });
  EXPECT_LE(many.trials, 6 * 20);
}

TEST(RefusalSearch, BlamesNoneIfAllTrialsFailForAWhile) {
  for (int failing = 0; failing < 30; ++failing) {
    for (int first = 0; first < 3; ++first) {
      int runs = 0;
      auto refuses = [&](const auto&) { return ++runs > first && runs <= first + failing; };
      EXPECT_TRUE(NumberSearch(1000).run(refuses).empty()) << first << " " << failing;
    }
  }
  NumberSearch once(20);
  EXPECT_TRUE(once.run([&](const auto&) { return once.trials == 0; }).empty());
  EXPECT_EQ(once.state(), NumberSearch::State::kComplete);
}

TEST(RefusalSearch, IsInconclusiveIfTheMachineBeginsToFail) {
  for (int healthy = 0; healthy < 4; ++healthy) {
    NumberSearch search(20, 3);
    search.run([&](const auto&) { return search.trials == 0 || search.trials >= healthy; });
    EXPECT_EQ(search.state(), NumberSearch::State::kInconclusive);
  }
}

}  // namespace
}  // namespace kubus::refusals
