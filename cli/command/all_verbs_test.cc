#include <gtest/gtest.h>

#include <algorithm>

#include "cli/command/help.h"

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

TEST(Verbs, HelpOfUpStartsWithTenOptionsAndShowsEachOnce) {
  std::string help = help_of(verb("up"));
  help.erase(0, help.find(":\n", help.find(verb("up").option_groups[0].title + ":\n")));
  size_t common = 0;
  Options options = options_of(verb("up"));
  for (const Option& o : options.all()) {
    Options one;
    one.flag(o.name, "") = o;
    size_t at = help.find(one.help());
    ASSERT_NE(at, std::string::npos) << o.name;
    EXPECT_EQ(at, help.rfind(one.help())) << o.name;
    if (at < help.find("\n\n")) ++common;
  }
  EXPECT_EQ(common, 10U);
}

}  // namespace
}  // namespace kubus::cli
