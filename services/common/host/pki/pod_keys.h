// The keys and certificates of PodCertificateRequests and ClusterTrustBundles.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"

namespace kubus::pki {

// The values of a podCertificate's keyType.
std::vector<std::string> pod_key_types();

struct PodKey {
  std::string pem;  // private, PKCS#8
  Buffer request;   // PKCS#10 without a subject, in DER
};
// An RSA key can take seconds.
Result<PodKey> make_pod_key(std::string_view type);
// Returns the public key, PEM, of such a request. kInvalid: it is malformed, isn't signed with that
// key, or the key has none of the types.
Result<std::string> requested_key(ByteView request);

// Returns kInvalid unless the text has PEM blocks, and all are certificates. `authorities`: they
// must also be CAs, and differ.
Status check_certificates(std::string_view pem, bool authorities);

}  // namespace kubus::pki
