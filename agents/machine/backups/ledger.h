// What this machine knows of a destination, in DIR/backup-ledger.json. It lies outside the store,
// so that no restore turns it back.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct BackupLedger {
  // The sizes of this cluster's archives and manifests after the last backup that found earlier
  // ones.
  std::map<std::string, int64_t> files = {};
  // A sentence for each repository, archive or manifest that is damaged, by its path.
  std::map<std::string, std::string> damaged = {};
  int64_t read_until_day = 0;  // see due_shares(); 0: nothing was read yet
  int64_t files_read_until_day =
      0;                     // the same for backups with volumes, which alone read the files
  std::string problem = {};  // what the last backup or verification has found; "": nothing
};

// By destination. A file that can't be read has none.
std::map<std::string, BackupLedger> read_ledgers(const Layout& layout);
BackupLedger read_ledger(const Layout& layout, const std::string& destination);
Status write_ledger(const Layout& layout, const std::string& destination,
                    const BackupLedger& ledger);

// The stored data has this many shares, and each day has one of them in turn.
inline constexpr int64_t kDataShares = 28;
// Returns the shares, from 1 on, of the days after `*read_until_day` up to `day`, and advances it.
std::vector<int64_t> due_shares(int64_t day, int64_t* read_until_day);

}  // namespace kubus::machine
