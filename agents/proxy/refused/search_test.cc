#include "agents/proxy/refused/search.h"

#include <gtest/gtest.h>

#include <functional>

namespace kubus::proxy {
namespace {

using Keys = std::set<std::string>;

struct Searched {
  Keys blamed;
  int dry_runs = 0;
};

// The objects are "0" to "999".
Searched search_among_1000(const std::function<bool(const Keys&)>& refuses) {
  std::vector<std::string> objects;
  for (int i = 0; i < 1000; ++i) objects.push_back(std::to_string(i));
  Searched out;
  Search search(objects);
  for (; search.state() == Search::State::kRunning; ++out.dry_runs)
    search.record(refuses(search.trial()) ? Status(Error(Code::kInvalid, "no")) : Status());
  for (const auto& [key, complaint] : search.refused()) out.blamed.insert(key);
  return out;
}

TEST(Search, FindsEachRefusedObjectInFewDryRuns) {
  Searched found = search_among_1000(
      [](const Keys& tried) { return tried.contains("0") || tried.contains("777"); });
  EXPECT_EQ(found.blamed, (Keys{"0", "777"}));
  EXPECT_LT(found.dry_runs, 45);
}

TEST(Search, BlamesTheLaterObjectOfAConflict) {
  Searched found = search_among_1000([](const Keys& tried) {
    return tried.contains("5") || (tried.contains("20") && tried.contains("900"));
  });
  EXPECT_EQ(found.blamed, (Keys{"5", "900"}));
}

TEST(Search, BlamesNoneIfAllDryRunsFailForAWhile) {
  for (int failing = 0; failing < 30; ++failing) {
    for (int first = 0; first < 3; ++first) {
      int runs = 0;
      auto refuses = [&](const Keys&) { return ++runs > first && runs <= first + failing; };
      EXPECT_EQ(search_among_1000(refuses).blamed, Keys()) << first << " " << failing;
    }
  }
}

}  // namespace
}  // namespace kubus::proxy
