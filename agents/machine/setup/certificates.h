// The cluster's CA, the certificates of the API and of the administrator, and the kubeconfig with
// the latter.
#pragma once

#include <cstdint>
#include <string>

#include "agents/machine/state/config.h"

namespace kubus::machine {

// Creates what is missing, and replaces certificates that renew_certificates() would replace. Both
// complete the last step of a rotation, and return the error of check_signing_keys().
Status prepare_certificates(const ClusterConfig& config, const Layout& layout,
                            int64_t now_unix_seconds);

// Replaces the certificates that end within a year, were signed with an earlier key of the CA, or
// lack an address of the cluster. Those that aren't valid yet become so. Writes the kubeconfig only
// if one of its certificates changes. Does nothing if the CA ends as early, or its key is kept
// elsewhere.
Status renew_certificates(const ClusterConfig& config, const Layout& layout,
                          int64_t now_unix_seconds);

// Returns which certificate isn't valid yet, or ends within a year and isn't renewed by itself,
// and the remedy; "" : none.
std::string note_on_certificates(const Layout& layout, int64_t now_unix_seconds);

}  // namespace kubus::machine
