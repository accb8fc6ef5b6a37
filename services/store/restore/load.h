// Loads an archive file into tables: reads, unpacks and hashes it on worker threads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/ports/ports.h"
#include "services/history/records/file/file.h"
#include "services/store/engine/engine.h"
#include "services/store/state/loader.h"

namespace kubus::store {

struct LoadOptions {
  // Where to stop, if set: a revision, or the last one written at or before a time (unix ns). Later
  // records are still verified.
  uint64_t to_revision = 0;
  int64_t to_time_ns = 0;
  IndexedOf indexed_of;  // not set: only the history will be read
  const schema::Registry* kinds = &schema::builtin_registry();
  // Called with the progress now and then, on the caller's thread.
  std::function<void(Revision at, Revision last)> progress;
  // For a state that will be written: the present time (unix ns). Its revisions then jump.
  int64_t jump_at_ns = 0;
  // Bodies of Secrets under a key for which it returns false are left out. Any thread.
  std::function<bool(uint64_t key_id)> has_key = {};
};

struct Loaded {
  archive::FileHeader header;
  uint64_t records = 0;
  Revision last;
  int64_t time_ns = 0;      // of the last
  std::set<uint64_t> keys;  // that encrypt the bodies of Secrets
  uint64_t left_out = 0;    // bodies that are not in the archive
  // Objects that were deleted because their values had been pruned, by resource.
  std::map<std::string, uint64_t> lost;
};

// Fills the empty engine. kInvalid: the file is damaged or altered, names file and offset or
// revision; kExpired, kBadRequest: the file lacks that point; kUnavailable: I/O. After an error the
// engine's content is unusable. Blocks.
Result<Loaded> load_archive(const std::string& file, Engine* engine, LoadOptions options = {});

}  // namespace kubus::store
