#include "schemas/lib/options/program.h"

#include <cstdio>

#include "schemas/lib/options/crash.h"

namespace kubus {

const char* version() {
  return KUBUS_VERSION;
}

Program::Program(std::string name, std::string summary)
    : name_(std::move(name)), summary_(std::move(summary)) {
  options.flag("help,h", "Show this help");
  options.flag("version", "Show the version");
}

std::optional<int> Program::parse(int argc, const char* const* argv) {
  log_stack_on_crash();
  auto values = options.parse({argv + 1, argv + argc});
  if (!values) return fail(values.error(), 2);
  values_ = *std::move(values);
  if (values_.flag("help")) {
    std::printf("%s\n\nUsage: %s [options]\n\nOptions:\n%s", summary_.c_str(), name_.c_str(),
                options.help().c_str());
    return 0;
  }
  if (!values_.flag("version")) return std::nullopt;
  std::printf("%s %s\n", name_.c_str(), version());
  return 0;
}

int Program::fail(const Error& error, int exit_code) const {
  std::fprintf(stderr, "%s: %s\n", name_.c_str(), error.message.c_str());
  return exit_code;
}

}  // namespace kubus
