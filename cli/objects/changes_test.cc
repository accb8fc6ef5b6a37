#include "cli/objects/changes.h"

#include <gtest/gtest.h>

namespace kubus::cli {
namespace {

TEST(RetryOnConflict, RetriesUntilNobodyElseWasFaster) {
  int attempts = 0;
  Status s = retry_on_conflict([&]() -> Status {
    if (++attempts < 4) return Error(Code::kConflict, "the object has been modified");
    return {};
  });
  EXPECT_TRUE(s);
  EXPECT_EQ(attempts, 4);
}

TEST(RetryOnConflict, ReturnsOtherErrorsAtOnceAndGivesUpInTheEnd) {
  int attempts = 0;
  auto failing = [&](Code code) {
    attempts = 0;
    return retry_on_conflict([&]() -> Status {
      ++attempts;
      return Error(code, "no");
    });
  };
  EXPECT_EQ(failing(Code::kNotFound).error().code, Code::kNotFound);
  EXPECT_EQ(attempts, 1);
  EXPECT_EQ(failing(Code::kConflict).error().code, Code::kConflict);
  EXPECT_EQ(attempts, 10);
}

TEST(KeyChange, SetsOrRemoves) {
  EXPECT_EQ(parse_key_change("a=b=c")->value, "b=c");
  EXPECT_EQ(parse_key_change("a=")->value, "");
  EXPECT_EQ(parse_key_change("a-")->value, std::nullopt);
  EXPECT_FALSE(parse_key_change("a"));
  EXPECT_FALSE(parse_key_change("=b"));
  EXPECT_FALSE(parse_key_change("-"));
}

}  // namespace
}  // namespace kubus::cli
