#include "cli/history/export.h"
#include "cli/output/safe_output.h"

#include <unistd.h>

#include <cinttypes>
#include <cstdio>

namespace kubus::cli {

void print_progress(Revision at, Revision last) {
  std::string text =
      "revision " + std::to_string(at.value()) + " of " + std::to_string(last.value());
  write_unescaped(stderr, ::isatty(STDERR_FILENO) != 0 ? "\r" + text + " " : text + "\n");
}

Status export_archive(Session& session, const ExportOptions& options) {
  auto done = fetch_archive(session, options);
  if (!done) return done.error();
  std::printf("%" PRIu64 " records, revisions %" PRIu64 " to %" PRIu64 ", written to %s\n",
              done->records, done->base.value(), done->last.value(), options.path.c_str());
  return {};
}

}  // namespace kubus::cli
