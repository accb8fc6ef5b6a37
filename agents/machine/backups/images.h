// Saves and restores the files of pushed images, in a repository of restic for each namespace.
#pragma once

#include <string>

#include "agents/machine/backups/volumes.h"

namespace kubus::machine {

// Adds to the manifest a snapshot for each namespace with images, and an entry for each with images
// that no node delivers. Needs room in the state directory for the files of one namespace that this
// machine doesn't hold.
Status save_images(Session& session, const BackupDestination& destination, const BackupKey& key,
                   Repositories& repositories, const SaveOptions& options,
                   BackupManifest* manifest);

// Gives this machine the saved files that the namespace's PushedImages name, and waits until a node
// offers them. Returns what has happened.
Result<std::string> restore_images(Session& session, const BackupDestination& destination,
                                   const BackupKey& key, const SavedClaim& saved);

}  // namespace kubus::machine
