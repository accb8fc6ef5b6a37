#include "cli/command/command_line.h"

int main(int argc, char** argv) {
  return kubus::cli::run_command_line({argv + 1, argv + argc});
}
