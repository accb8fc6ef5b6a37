#include "schemas/lib/base/check.h"

#include <fmt/format.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <stdexcept>

namespace kubus {
namespace {

struct FailedCheck : std::logic_error {
  using std::logic_error::logic_error;
};

std::atomic<bool> survives = false;
thread_local int containments = 0;

[[noreturn]] void abort_with(const std::string& message) {
  std::fprintf(stderr, "%s\n", message.c_str());
  std::abort();
}

}  // namespace

void survive_broken_invariants(bool survive) {
  survives = survive;
}

std::string broken_invariant(const char* file, int line, const char* condition) {
  std::string message = fmt::format("{}:{}: invariant broken: {}", file, line, condition);
  if (!survives) abort_with(message);
  return message;
}

void fail_check(const char* file, int line, const char* condition) {
  std::string message = broken_invariant(file, line, condition);
  if (containments == 0) abort_with(message);
  throw FailedCheck(message);
}

Status contain(const std::function<void()>& work) {
  if (!survives) {
    work();
    return {};
  }
  Status status;
  ++containments;
  try {
    work();
  } catch (const FailedCheck& failed) {
    status = Error(Code::kInternal, failed.what());
  } catch (const std::exception& thrown) {
    status = Error(Code::kInternal, fmt::format("invariant broken: {}", thrown.what()));
  }
  --containments;
  return status;
}

}  // namespace kubus
