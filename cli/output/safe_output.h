// Keeps users' text from controlling the terminal.
#pragma once

#include <cstdio>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

// Makes stdout, stderr, std::cout and std::cerr escape all control characters but newline and tab.
// JSON and YAML keep their meaning. Only the caller knows where its lines end, so it must pass text
// within a line through printable(). StandardStream (logs, exec) isn't affected.
void escape_standard_output();

// Writes the CLI's own colors and cursor movements to stdout or stderr. Users' text in `bytes` must
// be printable().
void write_unescaped(std::FILE* to, std::string_view bytes);

// Flushes stdout, and returns why some of it couldn't be written. A reader that has left is no
// error.
Status finish_standard_output();

// Returns the lines that report an error. In its message only "\n  " starts a new line.
std::string error_report(const Error& error);

}  // namespace kubus::cli
