#include "schemas/lib/base/result.h"

#include <gtest/gtest.h>

#include <memory>

namespace kubus {
namespace {

static_assert(!std::is_copy_constructible_v<Result<std::unique_ptr<int>>>);

TEST(Result, OwnsItsValueUntilItIsReplacedOrDestroyed) {
  auto value = std::make_shared<int>(1);
  {
    Result<std::shared_ptr<int>> first = value, second = first;
    EXPECT_EQ(value.use_count(), 3);
    first = Error(Code::kNotFound, "missing");
    EXPECT_EQ(value.use_count(), 2);
    std::swap(first, second);
    EXPECT_EQ(*first, value);
    EXPECT_EQ(second.error().message, "missing");
  }
  EXPECT_EQ(value.use_count(), 1);
}

TEST(Result, RefusesAccessToWhatItDoesNotHold) {
  EXPECT_THROW(Result<int>(1).error(), std::logic_error);
  EXPECT_THROW(Result<int>(Error()).value(), std::logic_error);
}

}  // namespace
}  // namespace kubus
