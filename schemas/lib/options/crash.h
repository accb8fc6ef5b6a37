// What a program leaves behind when it crashes.
#pragma once

namespace kubus {

// From now on, a fatal signal writes the stack of its thread to standard error before it ends the
// process. Each line has a file and an offset, which addr2line turns into a function's name. Does
// nothing under a sanitizer, which has reports of its own.
void log_stack_on_crash();

}  // namespace kubus
