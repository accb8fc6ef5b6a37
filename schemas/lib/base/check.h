// Checks of invariants, which stay on in releases. Bad input is an Error, never a check.
//
// A failed KUBUS_CHECK ends the process, except inside contain(). Tests, fuzzers and the simulator
// don't call survive_broken_invariants(), so they always end at the place of the fault.
#pragma once

#include <functional>

#include "schemas/lib/base/result.h"

#define KUBUS_CHECK(condition)                                                  \
  do {                                                                          \
    if (!(condition)) ::kubus::fail_check(__FILE_NAME__, __LINE__, #condition); \
  } while (false)

// Returns the condition, for callers that can go on without it. A false one is logged as an error.
#define KUBUS_HOLDS(log, condition) \
  ((condition) ||                   \
   ((log).error(::kubus::broken_invariant(__FILE_NAME__, __LINE__, #condition)), false))

namespace kubus {

// Returns kInternal if a check fails in `work`, or if it throws. The caller logs that, and must be
// able to discard all that `work` has changed. For any thread.
Status contain(const std::function<void()>& work);
void survive_broken_invariants(bool survive);

// For the macros.
[[noreturn]] void fail_check(const char* file, int line, const char* condition);
std::string broken_invariant(const char* file, int line, const char* condition);

}  // namespace kubus
