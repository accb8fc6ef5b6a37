// Proves that a backup can be restored, without restoring it. Needs no cluster.
#pragma once

#include <string>

#include "agents/machine/backups/volumes.h"

namespace kubus::machine {

struct VerifyOptions {
  std::string backup;  // an archive, or a destination for its newest one; absolute, or at a remote
  std::string keys;    // see find_saved_keys()
  ClaimProgress progress;
};

// Loads the objects into a temporary store, decrypts the Secrets, and reads all files of the
// claims. Returns the archive's path. If the state directory has a cluster, its ledger and
// Problems get the result.
Result<std::string> verify_backup(const Layout& layout, const VerifyOptions& options);

// Returns the path of the newest archive if `backup` names a destination, and else `backup`. This
// machine's own archives come first.
Result<std::string> resolve_backup(Session& session, const std::string& backup);

}  // namespace kubus::machine
