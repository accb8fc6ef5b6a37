// The files of the CA and of the key of service accounts, which only a rotation may change once
// other machines depend on them.
#pragma once

#include <cstdint>
#include <string>

#include "agents/machine/state/rotations.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {

// Returns kConflict, with the remedy, if a key was replaced by hand where that breaks the cluster.
// Changes nothing.
Status check_signing_keys(const Layout& layout);

// Makes the files follow the records of rotations. A private key changes before its public file.
Status install_rotated_keys(const Layout& layout);

// Returns what follows this machine's certificate `name`, such as "gateway", in its file, so that
// clients that know only the old CA accept it.
std::string chain_of(const Layout& layout, const std::string& name);

// Returns the CA by which aggregated servers recognize the gateways.
Result<pki::KeyPair> front_proxy_authority(const std::string& account_key,
                                           int64_t now_unix_seconds);

}  // namespace kubus::machine
