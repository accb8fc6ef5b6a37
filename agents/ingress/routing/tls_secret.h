// Reads the certificate in a Secret. It is checked as strictly as haproxy does, so that the owner
// learns what is wrong with it. Pure.
#pragma once

#include "agents/ingress/routing/ingresses.h"
#include "schemas/lib/object.h"

namespace kubus::ingress {

TlsSecret read_tls_secret(const Object& secret);

}  // namespace kubus::ingress
