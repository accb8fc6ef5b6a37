// A step of re-encryption: of bodies that lie in the tables in plain, or under an older key than
// the newest. Runs on the lane "apply".
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "services/common/host/secrets/seal.h"
#include "services/store/engine/engine.h"

namespace kubus::store {

struct ReEncryptionStep {
  // In.
  std::shared_ptr<const secrets::KeyRing> keys;  // nullptr: nothing to do
  std::string cluster;
  secrets::Digest seed{};
  uint64_t after = 0, to = 0;  // revisions; `to`: at most what was applied before this job

  // Out.
  uint64_t at = 0;  // the last revision that was inspected
  uint64_t changed = 0;
  bool found_plain = false;
  Status failure;  // a body can't be decrypted; nothing is put
};

struct ReEncrypted {
  std::string key;
  Buffer value;
};

// Returns what to put: a bounded number of bodies.
std::vector<ReEncrypted> plan_re_encryption(const Snapshot& tables, ReEncryptionStep* step);

}  // namespace kubus::store
