#include <gtest/gtest.h>

#include <algorithm>

#include "cli/command/verb.h"

namespace kubus::cli {
namespace {

const Verb& verb(std::string_view name) {
  const auto& all = all_verbs();
  auto found = std::find_if(all.begin(), all.end(), [&](const Verb* v) { return v->name == name; });
  EXPECT_NE(found, all.end()) << name;
  return **found;
}

TEST(Verbs, GracePeriodsCanBeLeftToEachPod) {
  for (const char* name : {"delete", "drain"}) {
    for (const char* good : {"-1", "0", "30"})
      EXPECT_TRUE(options_of(verb(name)).parse({"--grace-period", good})) << name << " " << good;
    EXPECT_FALSE(options_of(verb(name)).parse({"--grace-period", "-2"})) << name;
  }
}

}  // namespace
}  // namespace kubus::cli
