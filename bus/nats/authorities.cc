// libnats has no call that drops the system's authorities, so the program defines a function of
// OpenSSL.
#include "bus/nats/authorities.h"

#include <openssl/ssl.h>

namespace {

thread_local bool libnats_creates_context = false;

}  // namespace

// Does what OpenSSL's own does, except for libnats, which would trust the system's authorities.
extern "C" int SSL_CTX_set_default_verify_paths(SSL_CTX* context) {
  return libnats_creates_context ? 1
                                 : X509_STORE_set_default_paths(SSL_CTX_get_cert_store(context));
}

namespace kubus::bus {

natsStatus trust_only(natsOptions* options, const std::string& authorities) {
  libnats_creates_context = true;
  natsStatus s = natsOptions_SetSecure(options, true);
  libnats_creates_context = false;
  if (s != NATS_OK) return s;
  return authorities.starts_with("-----BEGIN ")
             ? natsOptions_SetCATrustedCertificates(options, authorities.c_str())
             : natsOptions_LoadCATrustedCertificates(options, authorities.c_str());
}

}  // namespace kubus::bus
