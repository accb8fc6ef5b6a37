// Finds and runs programs.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus {

// The path of an executable: in this program's directory, else on PATH; "" if it isn't found.
std::string find_program(const std::string& name);

struct Ended {
  int status = 0;      // as waitpid() returns it
  std::string output;  // without the newlines at its end
  bool succeeded() const { return status == 0; }
};
// What goes to Ended::output. The rest goes where this process writes.
enum class Capture { kNothing, kStdout, kBoth };

// Blocks until the program has ended. `argv[0]` is looked up in PATH. Without `input` it reads
// this process's standard input. `variables` are set in addition to this process's environment.
// kUnavailable: it can't be started.
Result<Ended> run_program(const std::vector<std::string>& argv, Capture capture = Capture::kBoth,
                          const std::optional<std::string>& input = {},
                          const std::map<std::string, std::string>& variables = {});
// Runs a program to its end. Returns its output, which is the error's message if it fails.
Result<std::string> output_of_program(const std::vector<std::string>& argv);

// Replaces this process by the program at the path `argv[0]`. Returns only if that fails.
Error exec_program(const std::vector<std::string>& argv);

// Returns the array that exec() takes. It points into `argv`.
std::vector<char*> argument_pointers(const std::vector<std::string>& argv);

}  // namespace kubus
