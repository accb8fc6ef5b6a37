#include "agents/machine/backups/archive.h"

#include <boost/json/serialize.hpp>
#include <optional>

#include "agents/machine/backups/machine_facts.h"
#include "agents/machine/state/settings.h"

namespace kubus::machine {

Result<archive::Fetched> fetch_archive(Session& session, const ExportOptions& options) {
  archive::FetchOptions fetch;
  fetch.from = options.from;
  fetch.to = options.to;
  fetch.with_secrets = options.with_secrets;
  fetch.paths = options.masked;
  fetch.progress = options.progress;
  fetch.disclosed = options.disclosed;
  fetch.attachments = options.attachments;
  fetch.source = session.source();
  auto config = read_config(session.layout());
  if (!config && config.error().code != Code::kNotFound) return config.error();
  fetch.create = [&](archive::FileHeader header) {
    if (options.time_ns != 0) header.time_ns = options.time_ns;
    if (options.with_secrets && config && !config->joined() && config->name == header.cluster) {
      boost::json::object settings = settings_as_json(*config, true);
      const MachineFacts backup{.with_volumes = options.with_volumes,
                                .new_schedule = options.new_schedule,
                                .saved_at = session.host().ports().clock.wall_seconds()};
      add_machine_facts(session.layout(), *config, backup, &settings);
      header.settings = boost::json::serialize(settings);
    }
    return archive::FileWriter::create(options.path, header);
  };
  std::optional<archive::Fetch> running;
  return session.await<archive::Fetched>([&](auto done) {
    running.emplace(session.host().ports(), session.client(), std::move(fetch), std::move(done));
  });
}

}  // namespace kubus::machine
