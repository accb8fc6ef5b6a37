// The rules of writes that name a signer of certificates.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

// Returns kForbidden unless the user has the verb for the signer, or for all signers of its domain.
Status check_signer_right(const Scope& s, std::string_view verb, std::string_view signer);
// Checks who writes a ClusterTrustBundle or a PodCertificateRequest, and that an issued certificate
// starts now.
Step check_signers(Scope& s, Draft* draft);

}  // namespace kubus::store
