// Reads the certificate in a Secret. It is checked as strictly as haproxy does, so that the owner
// learns what is wrong with it. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "agents/ingress/routing/ingresses.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

TlsSecret read_tls_secret(const Object& secret);

// Returns whether the first certificate of a chain names the host, and is valid at that time, in
// Unix seconds. Its issuer isn't checked, because only the clients know whom they trust.
bool is_valid_for(const std::string& pem, const std::string& host, int64_t now);

// Returns the certificates under the key ca.crt of a Secret or ConfigMap, as newly written PEM.
// The revocation lists under ca.crl follow, if it has that key.
// The error says what is wrong with them, without naming the object.
Result<std::string> read_authority(const Object& object);

}  // namespace kubus::ingress
