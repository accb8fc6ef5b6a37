#include "cli/command/command_line.h"
#include "cli/command/commit.h"

int main(int argc, char** argv) {
  kubus::cli::built_commit =
#include "cli/commit.inc"
      ;
  return kubus::cli::run_command_line({argv + 1, argv + argc});
}
