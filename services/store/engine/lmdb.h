// The engine on files: one LMDB environment. The only user of lmdb.h.
#pragma once

#include <memory>
#include <string>

#include "schemas/lib/base/result.h"
#include "services/store/engine/engine.h"

namespace kubus::store {

struct LmdbOptions {
  std::string directory;  // created if it doesn't exist
  // Address space, reserved once, and halved until it fits. The file grows as needed.
  uint64_t map_size = 256ull << 30;
  unsigned readers = 1024;
  // No syncs: for tables that are still being built.
  bool bulk = false;
  // Read-only, while another process may have it open.
  bool read_only = false;
  // Keeps a file `reserve` of 16 MiB while the disk has room, and deletes it when a write needs the
  // space: erasing entries takes new pages too.
  bool reserve = false;
};

// After a scrub() all entries are copied into a new file first, without anything that was erased or
// replaced; if there is no room for that, the old file stays. Verifies all entries. kUnavailable:
// I/O; kInvalid: damaged; the message names the place. Damage found later ends the process.
Result<std::unique_ptr<Engine>> open_lmdb(const LmdbOptions& options);

}  // namespace kubus::store
