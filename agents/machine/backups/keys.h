// The keys from which the passwords of the claims' repositories derive. They are in a Secret of
// kube-system, so that each machine of the control plane and each backup has them, and in pki/.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/backups/manifest.h"
#include "agents/machine/session/session.h"
#include "schemas/lib/object.h"

namespace kubus::machine {

class BackupKey {
 public:
  static constexpr const char* kSecretName = "kubus-backup-key";

  explicit BackupKey(std::string secret) : secret_(std::move(secret)) {}

  // Identifies the key without revealing it.
  std::string id() const;
  // Returns "NAMESPACE_NAME_HASH". It differs for another claim of that name, for another key,
  // and for another `node`.
  std::string repository_name(const Object& claim, const std::string& node = "") const;
  // Whether these are files of that claim, and not of an earlier one with its name.
  bool has_saved(const Object& claim, const SavedClaim& saved) const;
  // Depends only on the last part of the repository's path.
  std::string password(const std::string& repository) const;

 private:
  std::string derive(const std::string& purpose) const;
  std::string secret_;
};

using BackupKeys = std::vector<BackupKey>;  // the first is for new backups

// Returns null if there is none with that id.
const BackupKey* find_backup_key(const BackupKeys& keys, const std::string& id);

// Makes the Secret and pki/ agree, and returns their keys. A Secret that was deleted or restored
// gets the newest key from pki/. `replace`: puts a new key before the others.
Result<BackupKeys> settle_backup_keys(Session& session, bool replace = false);
// Returns those of the Secret and of pki/, and changes nothing.
Result<BackupKeys> known_backup_keys(Session& session);
// Returns the keys in a copy of pki/, and those in an archive that its keys of Secrets decrypt.
Result<BackupKeys> backup_keys_from(const std::string& folder, const std::string& archive);

}  // namespace kubus::machine
