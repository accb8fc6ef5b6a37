#include "agents/machine/setup/system_checks.h"

#include <gtest/gtest.h>

namespace kubus::machine {
namespace {

TEST(SystemChecks, WarnOfARuncWithoutTheFixesForEscapes) {
  auto warns = [](const std::string& release) {
    return check_runc_version("runc version " + release + "\nspec: 1.2.1\n").has_value();
  };
  for (const char* old : {"1.1.5+ds1", "1.2.7", "1.3.2"}) EXPECT_TRUE(warns(old)) << old;
  for (const char* fixed : {"1.2.8", "1.3.3+ds1", "1.4.0", "1.10.0", "unknown"})
    EXPECT_FALSE(warns(fixed)) << fixed;
}

}  // namespace
}  // namespace kubus::machine
