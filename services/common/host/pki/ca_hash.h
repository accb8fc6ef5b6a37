// The hash by which people and machines recognize a cluster.
#pragma once

#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/pki.h"

namespace kubus::pki {

// "sha256:…" of a certificate's public key, as kubeadm writes it. "" : it is malformed.
inline std::string ca_hash(const std::string& certificate_pem) {
  return end_of(certificate_pem) == 0 ? "" : key_hash(certificate_pem);
}

}  // namespace kubus::pki
