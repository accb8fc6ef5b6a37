#include "bus/metrics/scrape.h"

#include <gtest/gtest.h>

#include <sstream>
#include "bus/metrics/metrics.h"

namespace kubus::metrics {
namespace {

// The figures of the process change with each scrape.
std::string own_lines(const std::string& text) {
  std::istringstream in(text);
  std::string out;
  for (std::string line; std::getline(in, line);) {
    if (!line.starts_with("process_")) out += line + "\n";
  }
  return out;
}

TEST(Scrape, BothFormsGiveTheSameTextUpToALimit) {
  counter("a_total", "A.", {{"b", "\"c\""}, {"d", ""}}).Increment(3);
  gauge("e", "E.").Set(-0.5);
  durations("f_seconds", "F.", {{"b", "g"}}).Observe(100);
  Buffer table = scrape_answer(scrape_request()), earlier = scrape_answer({});
  EXPECT_NE(table[0], '#');
  EXPECT_EQ(scraped_text(earlier), as_text(earlier));
  EXPECT_EQ(own_lines(scraped_text(table)), own_lines(text()));
  table.resize(table.size() / 2);
  EXPECT_EQ(scraped_text(table), "");

  durations("f_seconds", "F.", {{"b", std::string(3 << 20, 'x')}});
  EXPECT_TRUE(scraped_text(scrape_answer(scrape_request())).empty());
}

}  // namespace
}  // namespace kubus::metrics
