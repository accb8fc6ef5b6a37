#include "cli/history/export.h"
#include "cli/output/safe_output.h"
#include "services/history/recording/excerpt.h"

#include <unistd.h>

#include <cinttypes>
#include <cstdio>

namespace kubus::cli {
namespace {

template <class Written>
Status print_written(const Result<Written>& done, const std::string& path) {
  if (!done) return done.error();
  std::printf("%" PRIu64 " records, revisions %" PRIu64 " to %" PRIu64 ", written to %s\n",
              done->records, done->base.value(), done->last.value(), path.c_str());
  return {};
}

}  // namespace

void print_progress(Revision at, Revision last) {
  std::string text =
      "revision " + std::to_string(at.value()) + " of " + std::to_string(last.value());
  write_unescaped(stderr, ::isatty(STDERR_FILENO) != 0 ? "\r" + text + " " : text + "\n");
}

Status export_archive(Session& session, const ExportOptions& options) {
  return print_written(fetch_archive(session, options), options.path);
}

Status export_namespace(Session& session, const std::string& ns, ExportOptions options) {
  const archive::FileHeader header{.cluster = session.client().options().cluster.value(),
                                   .to = options.to,
                                   .from = options.from,
                                   .time_ns = options.time_ns,
                                   .with_attachments = options.attachments.has_value(),
                                   .ns = ns};
  return print_written(
      recording::write_excerpt(session,
                               {options.path, header, options.masked, std::move(options.disclosed),
                                std::move(options.attachments).value_or(archive::Attachments())}),
      options.path);
}

}  // namespace kubus::cli
