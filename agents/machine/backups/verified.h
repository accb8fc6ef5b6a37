// Writes the record of verified backups, which services/history/inquiry/only_copies.h describes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/backups/keys.h"
#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/manifest.h"

namespace kubus::machine {

// The claims of a backup whose repositories were checked, and the key of their files.
struct CheckedClaims {
  std::vector<SavedClaim> claims;
  std::optional<BackupKey> key;
};

// Records the backup at `path` for these claims, unless they have a later one there. Drops the
// entries of its series that are damaged, or whose archive `is_gone`.
Status record_verified(const Layout& layout, const std::string& path, const CheckedClaims& checked,
                       const BackupLedger& ledger,
                       const std::function<bool(const std::string&)>& is_gone);

}  // namespace kubus::machine
