// Sends this machine's visitors elsewhere before it shuts down. Needs neither the store nor the
// agent.
#pragma once

#include "agents/ingress/visitors/folder.h"
#include "schemas/lib/base/result.h"

namespace kubus::ingress::visitors {

// Makes the health URL fail, lets requests finish, and gives up the visitors' address. Blocks for
// up to about 20 seconds. haproxy keeps running. The agent undoes this when the calling
// process's parent has ended, or after five minutes.
Status leave(const Folder& folder);

}  // namespace kubus::ingress::visitors
