#include "schemas/lib/base/ip.h"

#include <gtest/gtest.h>
#include "schemas/lib/base/range_list.h"

namespace kubus::ip {
namespace {

std::string text(const std::vector<Range>& ranges) {
  std::string out;
  for (const Range& r : ranges)
    out += (out.empty() ? "" : " ") + text_of(r.first) + "-" + text_of(r.last);
  return out;
}

Range span(uint32_t first, uint32_t last) {
  return {{Family::kV4, first}, {Family::kV4, last}};
}

TEST(Ip, ReadsAndWritesRanges) {
  for (const char* cidr :
       {"0.0.0.0/0", "10.0.0.0/8", "10.1.2.3/32", "::/0", "fd00:0:0:100::/56", "fd00::1/128"}) {
    auto range = parse_range(cidr);
    ASSERT_TRUE(range) << cidr;
    EXPECT_EQ(cidr_of(*range), cidr);
  }
  EXPECT_EQ(cidr_of(*parse_range("10.1.2.3/8")), "10.0.0.0/8");
  for (const char* bad : {"", "/8", "10.0.0.0", "10.0.0/8", "10.0.0.0/33", "10.0.0.0/8x", "::/129"})
    EXPECT_FALSE(parse_range(bad)) << bad;
  EXPECT_FALSE(parse_address(std::string_view("10.0.0.1\0 }", 11)));
}

TEST(Ip, SetsOfAddresses) {
  std::vector<Range> parts = {span(10, 20), span(0, 3), span(4, 5), span(15, 30)};
  EXPECT_EQ(text(merged(parts)), "0.0.0.0-0.0.0.5 0.0.0.10-0.0.0.30");
  EXPECT_EQ(text(without(span(2, 40), parts)), "0.0.0.6-0.0.0.9 0.0.0.31-0.0.0.40");
  EXPECT_EQ(text(without(span(0, UINT32_MAX), {span(1, UINT32_MAX)})), "0.0.0.0-0.0.0.0");
  EXPECT_EQ(text(without(span(0, 5), parts)), "");
}

TEST(Ip, FamiliesStayApart) {
  Range v4 = *parse_range("0.0.0.0/0"), v6 = *parse_range("::/0");
  EXPECT_FALSE(v6.overlaps(v4));
  EXPECT_EQ(merged({v6, v4, v6}), (std::vector{v4, v6}));
  EXPECT_EQ(without(v6, {v4, *parse_range("8000::/1")}), std::vector{*parse_range("::/1")});
  EXPECT_FALSE(parse_range_list("10.0.0.1-fd00::1"));
  EXPECT_EQ(canonical("FD00:0::1", Family::kV6), "fd00::1");
  EXPECT_EQ(canonical("fd00::1", Family::kV4), "");
  EXPECT_EQ(with_port("fd00::1", 80), "[fd00::1]:80");
}

TEST(Ip, RangesOfClusters) {
  for (const char* good : {"10.0.0.0/16", "10.0.0.0/16,fd00::/56"})
    EXPECT_EQ(check_pod_ranges(good), "");
  for (const char* bad :
       {"", "fd00::/56", "fd00::/56,10.0.0.0/16", "10.0.0.0/16,", "10.0.0.0/16,10.1.0.0/16",
        "10.0.0.0/16,fd00::/112", "10.0.0.0/16,fd00::1/56", "10.0.0.0/16,fd00::/56,fd01::/56"})
    EXPECT_NE(check_pod_ranges(bad), "") << bad;
  EXPECT_NE(check_service_ranges("10.0.0.0/16,fd00::/56"), "");
}

}  // namespace
}  // namespace kubus::ip
