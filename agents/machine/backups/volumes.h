// Saves and restores the files of claims, on any node, from this machine of the control plane.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/backups/claims.h"
#include "agents/machine/backups/destination.h"
#include "agents/machine/backups/manifest.h"
#include "agents/machine/backups/repositories.h"
#include "agents/machine/session/session.h"
#include "services/common/kinds/backups/user_order.h"

namespace kubus::machine {

// Gets a line for each claim. `output`: see backups::Reply.
using ClaimProgress = std::function<void(const std::string& line, const std::string& output)>;

// `ns`: of the claims and Pods; "": all. `at` 0: now.
Result<ClusterStorage> read_storage(Session& session, const std::string& ns, Revision at = {});

struct SaveOptions {
  std::string folder;            // of the repositories
  std::string tag;               // of the snapshots
  Revision at;                   // the claims are those of this revision
  std::chrono::seconds timeout;  // see BackupSchedule
  ClaimProgress progress;
  std::map<std::string, std::string> damaged = {};  // see BackupLedger
  // ---- for a user's backup, which has no images ----
  std::string ns = {};
  std::string claim = {};   // with the others of its ClaimGroup; "": all
  int64_t* room = nullptr;  // see NodeJob::limit_bytes()
};
// Saves one claim after the other, and then the pushed images. Single failures are in the manifest.
Result<BackupManifest> save_claims(Session& session, const BackupDestination& destination,
                                   const BackupKey& key, Repositories& repositories,
                                   const SaveOptions& options);

// A restore that a user has ordered. It moves no volume, and fills only volumes of kubus.io/local.
struct UserRestore {
  std::string claim_uid;
  std::string kept_in = {};  // see backups::Job
};

struct RestoreOptions {
  std::string backup;                        // the archive's path, also at a remote
  std::string ns = {}, claim = {};           // "": all claims
  std::map<std::string, std::string> nodes;  // new ones by old ones; under "": for any
  bool replace = false;                      // also the files of claims that have some
  ClaimProgress progress = {};
  bool partial = false;          // see backups::Job
  bool trial = false;            // each volume becomes a directory of this cluster
  std::string lost = {};         // a removed node; claims on nodes of the cluster are refused
  backups::ClaimName from = {};  // whose files `claim` gets; empty: its own
  std::optional<UserRestore> user = {};
};
// Returns the manifest beside an archive. kNotFound: there is none.
Result<BackupManifest> fetch_manifest(const BackupDestination& destination,
                                      const std::string& archive);
// Returns all that are well-formed, by the backup's name without ".kubus".
Result<BackupManifests> manifests_at(const BackupDestination& destination);
// Returns the key of its files: from the cluster, from pki/, or from the archive itself.
Result<BackupKey> key_of_backup(Session& session, const BackupDestination& destination,
                                const std::string& archive, const BackupManifest& manifest);
// Puts these files into `options.claim`, and returns what has happened.
Result<std::string> restore_claim(Session& session, const BackupDestination& destination,
                                  const BackupKey& key, SavedClaim saved,
                                  const RestoreOptions& options);
// Continues after the failure of one claim, and returns an error at the end.
Status restore_claims(Session& session, const RestoreOptions& options);

}  // namespace kubus::machine
