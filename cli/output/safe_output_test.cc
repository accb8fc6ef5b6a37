#include "cli/output/safe_output.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>

#include "cli/objects/printer.h"

namespace kubus::cli {
namespace {

[[noreturn]] void print_in_all_ways() {
  escape_standard_output();
  std::fprintf(stderr, "%s", "a\x1b\r");
  std::cerr << "b\xc2\x9b";
  write_unescaped(stderr, "c\x1b");
  std::_Exit(0);
}

TEST(SafeOutput, StreamsEscapeAllButOwnSequences) {
  EXPECT_EXIT(print_in_all_ways(), testing::ExitedWithCode(0), "a.u001b.rb.u009bc\x1b");
}

TEST(SafeOutput, ErrorsAndCellsStayOnTheirLines) {
  Error error(Code::kInvalid, "a\nerror: b\n  remedy", {{"", "c\nd", "e"}, {"", "f", ""}});
  EXPECT_EQ(error_report(error), "error: a\\nerror: b\n  remedy\n  e: c\\nd\n  f\n");
  EXPECT_EQ(align({{"a\nb", "c"}, {"d", "e"}}), "a\\nb   c\nd      e\n");
}

}  // namespace
}  // namespace kubus::cli
