// What keeps a machine that has joined a member of its cluster: its address, its certificate and
// the release of its programs.
#pragma once

#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Connects with the credentials of this machine's node.
Result<std::unique_ptr<Session>> open_as_node(const Layout& layout, const ClusterConfig& config);
ObjectKey credential_key(const std::string& node);

// Returns an error that says how to join again if the machine has lost its address, or its
// certificate has expired.
Status check_membership(const Layout& layout, const ClusterConfig& config,
                        int64_t now_unix_seconds);

// Replaces the node's key and certificate if less than half a year remains, and takes over a
// renewed certificate of the CA. Returns whether the node's is new.
Result<bool> renew_membership(Session& session, const std::string& node);

// Records the version of this program in the NodeCredential, and `digest` unless it is empty.
// kInvalid: the control plane doesn't work with this release.
Status report_release(Session& session, const std::string& node, const std::string& digest = "");

}  // namespace kubus::machine
