// The file beside a backup with volumes: which snapshot of which repository of restic has the files
// of each claim. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/backups/consistency.h"

namespace kubus::machine {

// Without a name, it stands for the pushed images of its namespace, which are checked and kept
// like the files of a claim.
struct SavedClaim {
  std::string ns, name;
  std::string node = {};
  std::string repository = {};  // its path from the destination
  // Exactly one of these is set.
  std::string snapshot = {}, error = {}, left_out = {};
  backups::Consistency consistency = {};  // of the snapshot
  std::string ns_uid = {};                // 0.3.0 has recorded none

  bool of_images() const { return name.empty(); }
  // "pvc/data in shop"
  std::string title() const {
    return (of_images() ? "pushed images" : "pvc/" + name) + " in " + ns;
  }
};

struct BackupManifest {
  std::string key_id;  // see BackupKey
  std::vector<SavedClaim> claims = {};

  bool complete() const;
  // Returns one line that names the claims with an error; "" if it is complete.
  std::string failures() const;
};

using BackupManifests = std::map<std::string, BackupManifest>;  // by the name of the archive

std::string text_of_manifest(const BackupManifest& manifest);
// kBadRequest: it is malformed, or of a later release.
Result<BackupManifest> parse_manifest(std::string_view text);

// Returns the backups to delete once `saved` is among them. `keep` complete ones remain, and as
// many incomplete ones that aren't older than those. So does the last with the files of a claim
// that has failed in `saved`, and the last with a sound copy of a claim that is torn or has failed.
std::vector<std::string> outdated_volume_backups(
    const std::map<std::string, BackupManifest>& by_name, const std::string& saved, int64_t keep);

}  // namespace kubus::machine
