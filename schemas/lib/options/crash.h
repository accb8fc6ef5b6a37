// What a program leaves behind when it crashes.
#pragma once

namespace kubus {

// From now on, a fatal signal writes the stack of its thread to standard error before it ends the
// process. Each line has a file and an offset, which addr2line turns into a function's name. Does
// nothing under a sanitizer, which has reports of its own.
void log_stack_on_crash();

// While it lives, such a report begins with this line, which names the likely cause. `line` must
// outlive the process' threads. Of several notes, only the newest counts.
class CrashNote {
 public:
  explicit CrashNote(const char* line);
  ~CrashNote();
  CrashNote(const CrashNote&) = delete;
  CrashNote& operator=(const CrashNote&) = delete;
};

}  // namespace kubus
