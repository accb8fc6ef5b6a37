// The steps of a rotation on one machine of the control plane.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/setup/preflight.h"
#include "agents/machine/state/rotations.h"

namespace kubus::machine {

// Returns a rotation with a new key, in the phase kTrusted. Changes nothing.
Result<Rotation> create_rotation(const Layout& layout, const SigningKey& key,
                                 int64_t now_unix_seconds);

// Brings the record and all certificates to the order's phase, unless they have passed it. Only the
// phase kTrusted needs the order's secrets, and it replaces another rotation in that phase.
// kConflict: this machine has other keys, or hasn't reached the phase before.
Status advance_rotation(const ClusterConfig& config, const Layout& layout, const Rotation& order,
                        int64_t now_unix_seconds);

// Returns the hash of the key that signs on this machine.
std::string hash_of_signer(const Layout& layout, const SigningKey& key);

// Returns each rotation that is under way, and the command that continues it.
std::vector<Finding> open_rotations(const Layout& layout);

}  // namespace kubus::machine
