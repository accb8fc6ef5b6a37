#include "agents/machine/backups/archive.h"

#include <optional>

namespace kubus::machine {

Result<archive::Fetched> fetch_archive(Session& session, const ExportOptions& options) {
  archive::FetchOptions fetch;
  fetch.from = options.from;
  fetch.to = options.to;
  fetch.with_secrets = options.with_secrets;
  fetch.paths = options.masked;
  fetch.progress = options.progress;
  fetch.source = session.source();
  fetch.create = [path = options.path](const archive::FileHeader& header) {
    return archive::FileWriter::create(path, header);
  };
  std::optional<archive::Fetch> running;
  return session.await<archive::Fetched>([&](auto done) {
    running.emplace(session.host().ports(), session.client(), std::move(fetch), std::move(done));
  });
}

}  // namespace kubus::machine
