// The file with the keys of Secrets, which is equal on all machines of the control plane.
#pragma once

#include <vector>

#include "agents/machine/members/messages.h"
#include "agents/machine/session/session.h"
#include "agents/machine/state/disk.h"
#include "services/common/host/secrets/keyring.h"

namespace kubus::machine {

Result<secrets::KeyRing> read_keys(const Layout& layout);
std::vector<uint64_t> key_ids(const secrets::KeyRing& keys);

// Replaces this machine's file. kConflict: it would lose a key that the sender doesn't expect here;
// it then only adds the sender's, so a rotation on this machine can succeed.
Status accept_keys(const Layout& layout, const KeyFile& file, Disk& disk = real_disk());

// These change the file on every machine. kUnavailable names one that doesn't confirm it.
// All machines have the new key before it becomes the newest on any.
Status add_key(Session& session, const secrets::Key& key);
// Returns the number of dropped keys.
Result<size_t> drop_old_keys(Session& session);

}  // namespace kubus::machine
