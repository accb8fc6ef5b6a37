#include "schemas/lib/base/lifetime.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>

namespace kubus {
namespace {

TEST(Lifetime, ACallbackEndsWithItsOwner) {
  std::optional<Lifetime> owner(std::in_place);
  int sum = 0;
  std::function<void(std::unique_ptr<int>)> add =
      owner->bind([&](std::unique_ptr<int> number) { sum += *number; });
  add(std::make_unique<int>(1));
  add(std::make_unique<int>(2));
  owner.reset();
  add(std::make_unique<int>(4));
  EXPECT_EQ(sum, 3);
}

TEST(Lifetime, EndingTheCallbacksLeavesLaterOnes) {
  Lifetime attempt;
  int called = 0;
  auto earlier = attempt.bind([&] { called += 1; });
  attempt.end_callbacks();
  auto later = attempt.bind([&] { called += 2; });
  earlier();
  later();
  EXPECT_EQ(called, 2);
}

TEST(Lifetime, AWatchShowsThatACallbackHasDestroyedItsOwner) {
  std::optional<Lifetime> owner(std::in_place);
  Lifetime::Watch watch = owner->watch();
  owner->bind([&] {
    EXPECT_FALSE(watch.ended());
    owner.reset();
    EXPECT_TRUE(watch.ended());
  })();
  EXPECT_FALSE(owner);
}

}  // namespace
}  // namespace kubus
