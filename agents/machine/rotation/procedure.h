// Leads all machines through a rotation, and prints its progress. Both commands can be repeated
// after any interruption, on any machine of the control plane.
#pragma once

#include <optional>
#include <vector>

#include "agents/machine/session/session.h"
#include "agents/machine/setup/preflight.h"
#include "agents/machine/state/rotations.h"

namespace kubus::machine {

struct RotationOptions {
  std::optional<bus::Duration> timeout;  // of each step; nullopt: none
  bool confirmed = false;                // else drop_old_key() only lists what would break
  bool at_once = false;                  // it doesn't wait for Pods to read their new tokens
};

// Replaces the key; the old one stays accepted. Changes no key if a machine of the control plane
// is silent, or if any machine has older programs.
Status rotate_key(Session& session, const SigningKey& key, const RotationOptions& options);
Status drop_old_key(Session& session, const SigningKey& key, const RotationOptions& options);

// Returns the machines of a replicated control plane whose keys differ from this one's.
std::vector<Finding> find_other_keys(Session& session);

}  // namespace kubus::machine
