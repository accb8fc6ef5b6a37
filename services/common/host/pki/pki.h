// The cluster's certificate authority: P-256 keys, X.509 v3, PEM.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::pki {

struct KeyPair {
  std::string certificate_pem;
  std::string key_pem;
};

struct CertificateRequest {
  std::string common_name;                 // the API's user name
  std::vector<std::string> organizations;  // its groups
  std::vector<std::string> dns_names;      // servers only
  std::vector<std::string> ip_addresses;
  bool server = false;  // serverAuth, else clientAuth
  bool client = false;  // clientAuth also if it is a server's
  int64_t now_unix_seconds = 0;
  int days = 3650;  // the authority's own end limits them
  // Its recorded time of issue is later than this, in unix seconds, whatever the clock shows.
  int64_t issued_after = 0;
};

// Valid for ten years.
Result<KeyPair> make_authority(const std::string& common_name, int64_t now_unix_seconds);
// Returns a new certificate for the authority's present key: what it has signed stays valid.
Result<KeyPair> renew_authority(const std::string& common_name, int64_t now_unix_seconds,
                                const std::string& key_pem);
// Returns a P-256 key, PEM, that depends only on the secret and the purpose, and reveals neither.
Result<std::string> derive_key(const std::string& secret, const std::string& purpose);
// Returns when the certificate ends, in unix seconds; 0: it is malformed.
int64_t end_of(const std::string& certificate_pem);
// Returns when the certificate becomes valid, in unix seconds; 0: it is malformed.
int64_t start_of(const std::string& certificate_pem);
// Returns the certificate with a validity that starts by now. Its key, names and end stay.
Result<std::string> backdate(const std::string& certificate_pem,
                             const std::string& authority_key_pem, int64_t now_unix_seconds);
// Whether the certificate names the authority as its issuer, and whether the authority's key signed
// it.
bool names_issuer(const std::string& certificate_pem, const std::string& authority_pem);
bool is_signed_by(const std::string& certificate_pem, const std::string& authority_pem);
// Whether the certificate is valid for every name and address in the request.
bool covers(const std::string& certificate_pem, const CertificateRequest& request);
// Return "" and 0 if the certificate has none, or is malformed.
std::string common_name_of(const std::string& certificate_pem);
size_t count_alternative_names(const std::string& certificate_pem);
// A P-256 key that signs tokens. certificate_pem is its public key.
Result<KeyPair> make_signing_key();
// Returns the public key of a private one, both PEM. kInvalid: it is malformed.
Result<std::string> public_key_of(const std::string& key_pem);
// Returns the key with a label that names its algorithm, such as "EC PRIVATE KEY", or unchanged if
// it has no such form.
std::string with_algorithm_label(const std::string& key_pem);
// kInternal if OpenSSL fails, for example with a malformed CA or address.
Result<KeyPair> issue(const KeyPair& authority, const CertificateRequest& request);

// A new key and a PKCS#10 request, which is certificate_pem.
Result<KeyPair> make_request(const std::string& common_name);
// Returns a certificate, PEM, for the key of a PKCS#10 request. Everything else is taken from
// `names`. kInvalid: the request is malformed.
Result<std::string> certify(const KeyPair& authority, const std::string& request_pem,
                            const CertificateRequest& names);

// What a PKCS#10 request asks for.
struct SigningRequest {
  std::string common_name;
  std::vector<std::string> organizations;
  size_t dns_names = 0, ip_addresses = 0, other_names = 0;  // alternative names
  std::vector<std::string> hosts;                           // the DNS names and IP addresses
};
// kInvalid: it is malformed, or not signed with its own key.
Result<SigningRequest> read_request(const std::string& pem);

struct SigningOptions {
  std::string key_usage, extended_key_usage;  // as OpenSSL writes them: "digitalSignature"
  int64_t now_unix_seconds = 0;
  int64_t seconds = 0;  // of validity; the authority's own end limits it
};
// Returns the certificate, PEM, with the subject, key and alternative names of the request.
Result<std::string> sign_request(const KeyPair& authority, const std::string& request_pem,
                                 const SigningOptions& options);

}  // namespace kubus::pki
