#include "agents/machine/state/history_limits.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "services/common/os/files.h"

namespace kubus::machine {
namespace {

TEST(HistoryLimits, AreReadAsWritten) {
  std::string pattern = testing::TempDir() + "kept-XXXXXX";
  Layout layout = layout_of(::mkdtemp(pattern.data()));
  auto none = read_history_limits(layout);
  ASSERT_TRUE(none);
  EXPECT_EQ(none->hours, std::nullopt);
  ASSERT_TRUE(write_history_limits(
      layout, {.hours = 0, .revisions = {}, .mib = 100, .kinds = {{"pods", "6h"}}}));
  auto some = read_history_limits(layout);
  ASSERT_TRUE(some) << some.error().message;
  EXPECT_EQ(some->hours, 0u);
  EXPECT_EQ(some->revisions, std::nullopt);
  EXPECT_EQ(some->mib, 100u);
  EXPECT_EQ(some->kinds.at("pods"), "6h");
  ASSERT_TRUE(write_file(layout.dir + "/keep.json", R"({"mib": -1})"));
  EXPECT_EQ(read_history_limits(layout).error().code, Code::kBadRequest);
  ASSERT_TRUE(write_file(layout.dir + "/keep.json", R"({"kinds": {"gnomes": "6h"}})"));
  EXPECT_EQ(read_history_limits(layout).error().code, Code::kBadRequest);
  std::filesystem::remove_all(layout.dir);
}

}  // namespace
}  // namespace kubus::machine
