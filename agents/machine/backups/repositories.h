// The repositories of restic at a destination: one for each claim, with a password of its own.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agents/machine/backups/destination.h"
#include "agents/machine/session/session.h"
#include "schemas/lib/object.h"

namespace kubus::machine {

// The secret from which all passwords derive. It is in a Secret of kube-system, so every machine of
// the control plane has it, and so has every backup, encrypted.
class BackupKey {
 public:
  static constexpr const char* kSecretName = "kubus-backup-key";

  explicit BackupKey(std::string secret) : secret_(std::move(secret)) {}
  // kNotFound: the cluster has none, and `create` isn't set.
  static Result<BackupKey> read(Session& session, bool create);

  // Identifies the key without revealing it.
  std::string id() const;
  // Returns "NAMESPACE_NAME_HASH". It differs for another claim of that name, for another key,
  // and for another `node`.
  std::string repository_name(const Object& claim, const std::string& node = "") const;
  // Depends only on the last part of the repository's path.
  std::string password(const std::string& repository) const;

 private:
  std::string derive(const std::string& purpose) const;
  std::string secret_;
};

// Manages them with this machine's restic. Repositories are named by their paths from the
// destination.
class Repositories {
 public:
  // Lists those in `folder`. The destination must exist. All three references outlive it.
  static Result<Repositories> list(Session& session, const BackupDestination& destination,
                                   const BackupKey& key, const std::string& folder);

  // Creates it if needed, and removes the locks of processes that have ended.
  Status prepare(const std::string& repository);
  // Deletes the snapshots without one of these tags, and their data; without tags, the repository.
  Status keep_only(const std::string& repository, const std::vector<std::string>& tags);
  std::vector<std::string> all() const;

 private:
  Repositories(Session& session, const BackupDestination& destination, const BackupKey& key)
      : session_(session), destination_(destination), key_(key) {}
  Status run_restic(const std::string& repository, std::vector<std::string> words) const;

  Session& session_;
  const BackupDestination& destination_;
  const BackupKey& key_;
  std::map<std::string, bool> locked_;  // by each repository that exists
};

}  // namespace kubus::machine
