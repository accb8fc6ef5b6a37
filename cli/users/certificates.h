// Finds the certificates that `kubus revoke` is given.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/token/certificate.h"

namespace kubus::cli {

// Returns the client certificates that one of `authorities_pem` has signed: all of a PEM file, or
// those of all users of a kubeconfig, of whose tokens it warns. kBadRequest says why there is none.
Result<std::vector<token::Certificate>> certificates_in_file(const std::string& file,
                                                             const std::string& authorities_pem);

// Accepts a SHA-256 fingerprint as OpenSSL and `kubectl auth whoami` print it, and returns it in
// lower-case hex.
Result<std::string> parse_fingerprint(std::string_view text);

}  // namespace kubus::cli
