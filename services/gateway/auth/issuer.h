// The issuer of service account tokens, as OpenID Connect describes it: programs outside the
// cluster verify tokens with the key published here.
#pragma once

#include <string>

#include "schemas/lib/token/token.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Empty: the default.
struct IssuerNames {
  std::string issuer, jwks_uri;
};

// Answers /.well-known/openid-configuration and /openid/v1/jwks, also below the path of the
// issuer's URL; returns false for other paths, and if `key` is null.
bool answer_issuer(Exchange& exchange, const token::Verifier* key, const IssuerNames& names = {});

}  // namespace kubus::gateway
