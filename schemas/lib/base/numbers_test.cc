#include "schemas/lib/base/numbers.h"

#include <gtest/gtest.h>

namespace kubus {
namespace {

TEST(Numbers, ParsesOnlyEntireTexts) {
  EXPECT_EQ(parse_integer<int>("-12"), -12);
  EXPECT_EQ(parse_integer<int>("ff", 16), 255);
  for (const char* bad : {"", " 1", "+1", "-1", "1x", "256"})
    EXPECT_FALSE(parse_integer<uint8_t>(bad)) << bad;
  EXPECT_EQ(parse_real("1.5"), 1.5);
  EXPECT_FALSE(parse_real("1.5s"));
}

TEST(Numbers, ReadsTheStartOfAText) {
  EXPECT_EQ(leading_integer<int>("25%"), 25);
  EXPECT_EQ(leading_integer<int>("max"), 0);
  EXPECT_EQ(leading_integer("99999999999", 7), 7);
}

}  // namespace
}  // namespace kubus
