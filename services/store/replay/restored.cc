#include "services/store/replay/restored.h"

#include "services/store/engine/lmdb.h"
#include "services/store/journal/memory.h"
#include "services/store/restore/excerpt.h"
#include "services/store/restore/load.h"

namespace kubus::store {

Result<std::unique_ptr<State>> open_restored(bus::Ports ports, std::unique_ptr<Engine> engine) {
  StateOptions options;
  options.keep_revisions = options.keep_revisions_max = options.keep_bytes = UINT64_MAX;
  options.keep_changes_bytes = UINT64_MAX;
  options.keep_least_bytes = uint64_t{1} << 62;  // a full disk must not shorten the history
  options.closed_secrets = true;
  return State::open(ports, std::move(engine),
                     open_memory_journal(std::make_shared<MemoryLog>(), ports.workers), options);
}

Result<std::unique_ptr<State>> restored(bus::Ports ports, const std::string& file,
                                        const std::string& directory) {
  auto engine = open_lmdb({.directory = directory + "/tables", .bulk = true});
  if (!engine) return engine.error();
  auto reader = archive::FileReader::open(file);
  if (!reader) return reader.error();
  if (!(*reader)->header().ns.empty()) {
    if (Status s = load_excerpt(**reader, engine->get(), ports.kinds); !s) return s.error();
  } else if (auto loaded = load_archive(file, engine->get(), {.kinds = &ports.kinds}); !loaded) {
    return loaded.error();
  }
  return open_restored(ports, *std::move(engine));
}

}  // namespace kubus::store
