// The command line that ps and top show. A forked process that runs no new program has its
// parent's.
#pragma once

#include <string>
#include <vector>

namespace kubus::machine {

// Call before exec(): adds a variable whose memory makes room for long titles.
void reserve_title();
// Call first in main(): the title is written over its arguments and the environment behind them.
void note_title(int argc, char** argv);
// Replaces the title. Cuts it where the noted memory ends; does nothing if none was noted.
void set_title(const std::vector<std::string>& arguments);

}  // namespace kubus::machine
