// What keeps a machine that has joined a member of its cluster: its address, its certificate and
// the release of its programs.
#pragma once

#include <string>

#include "agents/machine/session/session.h"
#include "agents/machine/state/disk.h"

namespace kubus::machine {

// Connects with the credentials of this machine's node.
Result<std::unique_ptr<Session>> open_as_node(const Layout& layout, const ClusterConfig& config);
ObjectKey credential_key(const std::string& node);

// Returns an error with the remedy if the machine has lost its address, its certificate has
// expired, or another machine runs as its node.
Status check_membership(const Layout& layout, const ClusterConfig& config,
                        int64_t now_unix_seconds);

// Gives the node a certificate for config.address, unless it has one. The control plane must
// answer.
Status take_address(const Layout& layout, const ClusterConfig& config, int64_t now_unix_seconds);

// Asks the API for its CA, for up to a second. Returns an error with the remedy if this machine has
// missed a rotation.
Status check_authority(const Layout& layout, const ClusterConfig& config);

// The ConfigMap from which nodes take the cluster's CAs.
ObjectKey authority_map();

// Follows a rotation of the CA. Replaces the node's key and certificate if another CA signs now, or
// if less than half a year remains; then it also takes over a renewed certificate of the CA. `done`
// gets whether the node's is new, perhaps at once. With `new_address`, it always is.
void renew_membership(kit::Client& client, Disk& disk, const Layout& layout,
                      const std::string& node, int64_t now_unix_seconds,
                      const kit::Client::Done<bool>& done, const std::string& new_address = "");

// Records the version of this program in the NodeCredential, and `digest` unless it is empty.
// kInvalid: the control plane doesn't work with this release.
void report_release(kit::Client& client, const std::string& node, const std::string& digest,
                    kit::Client::Done<Object> done);

}  // namespace kubus::machine
