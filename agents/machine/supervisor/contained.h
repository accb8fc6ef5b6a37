// The programs that are part of this one (compose/program). The CLI contains none.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kubus::machine {

using MainFunction = int (*)(int argc, char** argv);

struct ContainedProgram {
  std::string_view name;
  MainFunction main;
};

// main() fills it once, before anything reads it.
std::vector<ContainedProgram>& contained_programs();
// Returns the program with the file name of this path, or nullptr.
MainFunction find_contained(std::string_view path);

}  // namespace kubus::machine
