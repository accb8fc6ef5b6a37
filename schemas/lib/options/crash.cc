#include "schemas/lib/options/crash.h"

#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstring>
#include <string_view>
#include <tuple>

#include "schemas/lib/options/program.h"

// Exists only in the runtimes of sanitizers, with gcc and with clang.
extern "C" [[gnu::weak]] void __sanitizer_print_stack_trace();  // NOLINT

namespace kubus {
namespace {

std::atomic<const char*> crash_note = "";

// The heap may be damaged, so nothing here allocates or locks.
void on_fatal_signal(int number) {
  constexpr int kMaxFrames = 64;
  for (std::string_view text : {crash_note.load(), "crashed with SIG", ::sigabbrev_np(number),
                                " in Kubus ", version(), "; its stack:\n"})
    std::ignore = ::write(STDERR_FILENO, text.data(), text.size());
  std::array<void*, kMaxFrames> frames{};
  ::backtrace_symbols_fd(frames.data(), ::backtrace(frames.data(), kMaxFrames), STDERR_FILENO);
  std::ignore = ::raise(number);  // its handler is the default one again
}

}  // namespace

CrashNote::CrashNote(const char* line) {
  crash_note = line;
}

CrashNote::~CrashNote() {
  crash_note = "";
}

void log_stack_on_crash() {
  if (__sanitizer_print_stack_trace != nullptr) return;
  // The first call loads the unwinder, which allocates.
  void* frame = nullptr;
  ::backtrace(&frame, 1);
  // For an overflow of this thread's stack.
  static std::array<char, 64 << 10> room;
  stack_t spare{.ss_sp = room.data(), .ss_flags = 0, .ss_size = room.size()};
  ::sigaltstack(&spare, nullptr);
  struct sigaction action {};
  action.sa_handler = on_fatal_signal;
  action.sa_flags = SA_ONSTACK | SA_RESETHAND;
  for (int number : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT})
    ::sigaction(number, &action, nullptr);
}

}  // namespace kubus
