// Runs a program whose failure is an error.
#pragma once

#include <string>
#include <vector>

#include "services/common/os/programs.h"

namespace kubus {

// Runs a program to its end. Returns its output, which is the error's message if it fails.
inline Result<std::string> output_of_program(const std::vector<std::string>& argv) {
  auto ended = run_program(argv);
  if (!ended) return ended.error();
  if (ended->succeeded()) return ended->output;
  return Error(Code::kInternal, ended->output.empty() ? argv[0] + " failed" : ended->output);
}

}  // namespace kubus
