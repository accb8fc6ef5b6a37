// The repositories of restic at a destination: one for each claim, with a password of its own.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/machine/backups/destination.h"
#include "agents/machine/backups/failed_check.h"
#include "agents/machine/backups/keys.h"
#include "agents/machine/backups/manifest.h"
#include "agents/machine/session/session.h"

namespace kubus::machine {

// Manages them with this machine's restic. Repositories are named by their paths from the
// destination.
class Repositories {
 public:
  // Lists those in `folder`. Both references outlive it.
  static Result<Repositories> list(Session& session, const BackupDestination& destination,
                                   const std::string& folder);

  using OnOutput = std::function<void(std::string_view)>;
  // Runs a command of restic that only reads. It takes no lock, so it delays no backup.
  static Status read(Session& session, const BackupDestination& destination,
                     const std::string& repository, const BackupKey& key,
                     std::vector<std::string> words, const OnOutput& on_output);

  // Returns the repository for a claim's next snapshot: `first`, or after damage "FIRST.2" and so
  // on. A new one needs no repair, whatever the damage was, and leaves the old one as it is.
  std::string successor(const std::string& first,
                        const std::map<std::string, std::string>& damaged) const;
  // Creates it if needed, and removes the locks of processes that have ended.
  Status prepare(const std::string& repository, const BackupKey& key);
  // Saves a directory of this machine, and returns the snapshot.
  Result<std::string> save(const std::string& repository, const BackupKey& key,
                           const std::string& tag, const std::string& directory);
  // Writes such a snapshot below `directory`, with its entire path.
  Status restore(const SavedClaim& saved, const BackupKey& key, const std::string& directory) const;
  // Deletes the snapshots without one of these tags, and their data.
  Status keep_only(const std::string& repository, const BackupKey& key,
                   const std::vector<std::string>& tags);
  Status remove(const std::string& repository);
  std::vector<std::string> all() const;

  // ---- These return kInvalid for damage. Any other error says nothing about the repository. ----
  // Checks that the listing had the claim's snapshot.
  Status check_listed(const SavedClaim& claim) const;
  // Checks that all snapshots are complete. `reading`: an option with which restic also reads
  // data; "": none.
  Status check(const std::string& repository, const BackupKey& key,
               const std::string& reading) const;

  // Returns the size of the claim's files.
  Result<uint64_t> restored_bytes(const SavedClaim& claim, const BackupKey& key) const;

 private:
  struct Listed {
    bool has_config = false, locked = false;
    std::set<std::string> snapshots = {};
  };

  Repositories(Session& session, const BackupDestination& destination)
      : session_(session), destination_(destination) {}
  // kInternal: restic has failed. Returns the snapshot that it has saved, or else its last line.
  // `failure` gets its output and exit code.
  Result<std::string> run_restic(const std::string& repository, const BackupKey& key,
                                 std::vector<std::string> words, FailedCheck* failure = nullptr,
                                 const OnOutput& on_output = {}) const;

  Session& session_;
  const BackupDestination& destination_;
  std::map<std::string, Listed> listed_;
};

}  // namespace kubus::machine
