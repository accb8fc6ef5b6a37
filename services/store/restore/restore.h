// Creates a state directory from an archive file. It gets its name once it is complete, even if the
// process dies.
#pragma once

#include <string>

#include "services/store/restore/load.h"

namespace kubus::store {

struct RestoreOptions {
  std::string file;
  std::string directory;  // the store's; its parent must exist
  int64_t now_ns = 0;     // unix ns; revisions continue at a number that comes from it
  uint64_t to_revision = 0;
  int64_t to_time_ns = 0;
  bool replace = false;      // rename an existing state
  std::string secrets_keys;  // file of the encryption keys, which is checked; "" : not checked
  uint64_t map_bytes = 256ull << 30;
  std::function<void(Revision at, Revision last)> progress;
  bool without_secrets = false;  // Secrets that these keys don't decrypt lose their values
};

struct RestoredState {
  Loaded loaded;
  std::string aside;  // new name of the former state; "" : there was none
};

// kConflict: a state exists or is in use; kBadRequest: the keys don't decrypt the archive's
// Secrets; otherwise load_archive's errors. Blocks.
Result<RestoredState> restore(const RestoreOptions& options);

}  // namespace kubus::store
