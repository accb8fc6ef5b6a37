// What a Revocation can know a client certificate by, and its form in the extras of an identity.
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::token {

// The extra with the fingerprint, as in Kubernetes, and the one with Certificate::details().
inline constexpr char kCredentialIdExtra[] = "authentication.kubernetes.io/credential-id";
inline constexpr std::string_view kFingerprintPrefix = "X509SHA256=";
inline constexpr char kCertificateExtra[] = "kubus.io/certificate";

// Digests are SHA-256 in lower-case hex.
struct Certificate {
  std::string user;
  std::string fingerprint;  // of its DER form
  // Anybody can turn an ECDSA signature (r, s) into (r, n - s), which is valid too. This is the
  // fingerprint with that signature; "" for other algorithms.
  std::string twin;
  std::string key_digest;  // of its SubjectPublicKeyInfo
  int64_t issued = 0;      // unix seconds; it may have been later, but not earlier

  std::string details() const { return twin + "." + key_digest + "." + std::to_string(issued); }

  // Malformed details yield a certificate that is older than every Revocation.
  static Certificate from(std::string_view user, std::string_view fingerprint,
                          std::string_view details) {
    Certificate out;
    out.user = user;
    out.fingerprint = fingerprint;
    out.twin = take_until(&details, '.');
    out.key_digest = take_until(&details, '.');
    out.issued = parse_integer<int64_t>(details).value_or(0);
    return out;
  }
};

}  // namespace kubus::token
