#include "agents/machine/supervisor/contained.h"

namespace kubus::machine {

std::vector<ContainedProgram>& contained_programs() {
  static std::vector<ContainedProgram> all;
  return all;
}

MainFunction find_contained(std::string_view path) {
  std::string_view name = path.substr(path.rfind('/') + 1);
  for (const ContainedProgram& program : contained_programs()) {
    if (program.name == name) return program.main;
  }
  return nullptr;
}

}  // namespace kubus::machine
