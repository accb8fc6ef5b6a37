#include "agents/machine/supervisor/title.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

namespace kubus::machine {
namespace {

constexpr const char* kTitleRoom = "KUBUS_TITLE_ROOM";

char** first_argument = nullptr;
char* title_start = nullptr;
size_t title_size = 0;

// Copies the environment, because the title overwrites it. The copies live as long as the process.
void move_environment() {
  std::vector<std::string> copies;
  for (char** entry = environ; entry && *entry; ++entry) copies.emplace_back(*entry);
  ::clearenv();
  for (const std::string& entry : copies) {
    size_t equals = entry.find('=');
    if (equals != std::string::npos)
      ::setenv(entry.substr(0, equals).c_str(), entry.c_str() + equals + 1, 1);
  }
}

}  // namespace

void reserve_title() {
  constexpr size_t kBytes = 1024;
  ::setenv(kTitleRoom, std::string(kBytes, ' ').c_str(), 1);
}

// Arguments and environment follow each other in memory.
void note_title(int argc, char** argv) {
  first_argument = argv;
  title_start = argv[0];
  char* end = title_start;
  auto extend = [&end](char* text) {
    if (text == end) end = text + std::strlen(text) + 1;
  };
  for (int i = 0; i < argc; ++i) extend(argv[i]);
  for (char** entry = environ; entry && *entry; ++entry) extend(*entry);
  title_size = static_cast<size_t>(end - title_start);
  ::unsetenv(kTitleRoom);
}

// The kernel reads the arguments' memory, and beyond it up to the first zero if it doesn't end with
// one: words are separated by spaces.
void set_title(const std::vector<std::string>& arguments) {
  if (title_size == 0 || arguments.empty()) return;
  const std::string& program = arguments[0];
  ::prctl(PR_SET_NAME, program.substr(program.rfind('/') + 1).c_str());
  std::string title;
  for (const std::string& a : arguments) title += (title.empty() ? "" : " ") + a;
  move_environment();
  // The C library names the program by this in each line of a stack.
  *first_argument = ::strdup(program.c_str());
  title.resize(std::min(title.size(), title_size - 1));
  std::memset(title_start, 0, title_size);
  std::memcpy(title_start, title.data(), title.size());
}

}  // namespace kubus::machine
