// The copy of the cluster's Revocations in pki/revoked.json. It lies beside the CA, because a
// revocation must last as long as the CA does, whichever backup is restored.
#pragma once

#include <string>

#include "agents/machine/state/layout.h"
#include "services/common/kinds/credentials/revocations.h"

namespace kubus::machine {

// Returns an empty list if there is no such file. An error names the file.
Result<revocations::List> read_revocations(const Layout& layout);
// Whether the list covers pki/admin.crt.
bool covers_administrator(const revocations::List& list, const Layout& layout);

}  // namespace kubus::machine
