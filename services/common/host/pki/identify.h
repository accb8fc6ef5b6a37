// The properties by which a certificate can be revoked.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <optional>
#include <string>

#include "schemas/lib/token/certificate.h"

namespace kubus::pki {

// Gives the certificate a random serial number that contains its time of issue. The start of its
// validity is no such time: it lies an hour earlier, for the sake of slow clocks.
void set_serial(X509* certificate, int64_t issued_unix_seconds);

// Return nullopt if the certificate is malformed. One without such a serial number counts as
// issued at the start of its validity. Of several common names the last is the user.
std::optional<token::Certificate> identify(X509* certificate);
std::optional<token::Certificate> identify(const std::string& certificate_pem);

}  // namespace kubus::pki
