// The output of a container, as `kubus why` reads it. What it takes for errors and addresses
// must stand in the output.
#include "schemas/lib/base/strings.h"
#include "services/history/explanation/record/clues.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus::explanation;
  const std::string output(reinterpret_cast<const char*>(data), size);
  auto is_quoted = [&](const std::string& part) { return output.find(part) != output.npos; };
  for (const std::string& line : kubus::split(failure_lines(output), '\n'))
    KUBUS_CHECK(is_quoted(line));
  KUBUS_CHECK(last_error_in(output).find('\n') == output.npos);
  Clues clues = clues_of({.aspect = kCrash, .clues = output});
  KUBUS_CHECK(is_quoted(clues.address));
  KUBUS_CHECK(clues.port >= 0 && clues.port <= UINT16_MAX);
  return 0;
}
