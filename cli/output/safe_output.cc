#include "cli/output/safe_output.h"

#include <unistd.h>

#include <cerrno>
#include <ext/stdio_sync_filebuf.h>
#include <iostream>

#include "schemas/lib/base/printable.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

struct EscapingStream {
  int descriptor;
  PrintableLines lines = {};
};

int stdout_error = 0;  // errno of the first write that failed

ssize_t write_escaped(void* cookie, const char* bytes, size_t size) {
  auto* stream = static_cast<EscapingStream*>(cookie);
  bool written = write_all(stream->descriptor, stream->lines.add({bytes, size}));
  if (!written && stream->descriptor == STDOUT_FILENO && stdout_error == 0) stdout_error = errno;
  return written ? static_cast<ssize_t>(size) : 0;
}

// What this allocates is never freed: the C and C++ libraries flush it after all destructors.
void replace_stream(EscapingStream* target, int buffering, std::FILE** file, std::ostream* stream) {
  std::fflush(*file);
  std::FILE* escaping = ::fopencookie(target, "w", {nullptr, write_escaped, nullptr, nullptr});
  if (escaping == nullptr) return;
  std::setvbuf(escaping, nullptr, buffering, 0);
  *file = escaping;
  stream->rdbuf(new __gnu_cxx::stdio_sync_filebuf<char>(escaping));
}

}  // namespace

void escape_standard_output() {
  // A leak checker can't see the pointers in the C library's streams, but finds these.
  static EscapingStream* volatile out = nullptr, * volatile errors = nullptr;
  if (out != nullptr) return;
  out = new EscapingStream{STDOUT_FILENO};
  errors = new EscapingStream{STDERR_FILENO};
  replace_stream(out, ::isatty(STDOUT_FILENO) == 1 ? _IOLBF : _IOFBF, &stdout, &std::cout);
  replace_stream(errors, _IONBF, &stderr, &std::cerr);
}

void write_unescaped(std::FILE* to, std::string_view bytes) {
  std::fflush(to);
  // A second failure sets ferror(), as callers expect of a stream.
  if (write_all(to == stderr ? STDERR_FILENO : STDOUT_FILENO, bytes)) return;
  std::fputc('\n', to);
  std::fflush(to);
}

Status finish_standard_output() {
  std::fflush(stdout);
  if (stdout_error == 0 || stdout_error == EPIPE) return {};
  errno = stdout_error;
  return errno_error("cannot write the output");
}

std::string error_report(const Error& error) {
  std::string out = "error: ";
  for (std::string_view rest = error.message;;) {
    size_t end = rest.find("\n  ");
    out += printable(rest.substr(0, end)) + "\n";
    if (end == std::string_view::npos) break;
    rest.remove_prefix(end + 1);
  }
  if (error.causes.size() < 2) return out;
  for (const Cause& c : error.causes)
    out += "  " + printable((c.field.empty() ? "" : c.field + ": ") + c.message) + "\n";
  return out;
}

}  // namespace kubus::cli
