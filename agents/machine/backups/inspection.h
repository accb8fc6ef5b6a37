// Checks the backups of this cluster at a destination, as a part of each new backup.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/repositories.h"

namespace kubus::machine {

// Records damage in the ledger, and collects a sentence for each that is new. What can't be read is
// unchecked, and leaves the ledger as it is. An error means that the backup can't go on.
class Inspection {
 public:
  // `shares`: of the data to read. Both references outlive it.
  Inspection(const BackupDestination& destination, BackupLedger* ledger,
             std::vector<int64_t> shares)
      : destination_(destination), ledger_(*ledger), shares_(std::move(shares)) {}

  // Compares the listing with the ledger, and reads the archives whose share is due.
  Status check_archives(const std::map<std::string, int64_t>& files);
  // Returns the manifests of these archives. One that is damaged or unchecked is left out.
  Result<BackupManifests> read_manifests(const std::vector<std::string>& archives);
  // Checks that the snapshots of earlier backups are listed.
  void check_snapshots(const Repositories& repositories, const BackupManifests& earlier);
  // Checks the repositories of a new backup, and gives its claims an error if they don't pass.
  Status check_new(const Repositories& repositories, const BackupKey& key,
                   BackupManifest* manifest);
  // Reads the due share of the repositories that only earlier backups use.
  Status check_earlier(const Repositories& repositories, const BackupKeys& keys,
                       const BackupManifests& earlier);

  // Whether none of the earlier backups is there.
  bool has_lost_all() const { return lost_all_; }
  // Whether everything that was due could be read, and no new damage was found.
  bool has_passed() const { return found_.empty() && unchecked_.empty(); }
  bool is_unchecked(const std::string& path) const { return unchecked_.contains(path); }
  // Returns a sentence about what couldn't be read; "": there is nothing.
  std::string unchecked() const;
  // Returns the text of the Problem; "": there is none.
  std::string problem() const;

 private:
  void note_damage(const std::string& path, std::string sentence);
  // Returns `why` if the user has interrupted the backup, or the destination has stalled.
  Status note_unchecked(const std::string& path, const Error& why);
  Status read_archive(const std::string& name);
  Status check_repository(const Repositories& repositories, const SavedClaim& claim,
                          const BackupKey& key);

  const BackupDestination& destination_;
  BackupLedger& ledger_;
  std::vector<int64_t> shares_;
  std::set<std::string> checked_;  // repositories
  std::vector<std::string> found_;
  std::map<std::string, std::string> unchecked_;  // the reasons, by path
  bool lost_all_ = false;
};

// kInvalid: the archive is damaged.
Status read_whole_archive(const std::string& file);
// Returns the sentence about a claim's repository that is damaged.
std::string damage_of_claim(const SavedClaim& claim, const Error& why);

}  // namespace kubus::machine
