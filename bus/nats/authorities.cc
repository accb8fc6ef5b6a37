// libnats has no calls that correct its use of TLS, so the program defines two functions of
// OpenSSL.
#include "bus/nats/authorities.h"

#include <dlfcn.h>
#include <openssl/ssl.h>

namespace {

thread_local bool libnats_creates_context = false;
thread_local bool libnats_logs_in = false;

}  // namespace

// Does what OpenSSL's own does, except for libnats, which would trust the system's authorities.
extern "C" int SSL_CTX_set_default_verify_paths(SSL_CTX* context) {
  return libnats_creates_context ? 1
                                 : X509_STORE_set_default_paths(SSL_CTX_get_cert_store(context));
}

// While libnats 3.4 waits for the answer to its login, it repeats a failed read for ever. Only the
// end of the connection stops it, so a failure is reported as that.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): OpenSSL's names are short
extern "C" int SSL_read(SSL* connection, void* buffer, int size) {
  static const auto kOriginal =
      reinterpret_cast<decltype(&SSL_read)>(::dlsym(RTLD_NEXT, "SSL_read"));
  int result = kOriginal(connection, buffer, size);
  if (result >= 0 || !libnats_logs_in) return result;
  int error = SSL_get_error(connection, result);
  return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? result : 0;
}

namespace kubus::bus {

natsStatus log_in(natsOptions* options, natsConnection** connection) {
  libnats_logs_in = true;
  natsStatus s = natsConnection_Connect(connection, options);
  libnats_logs_in = false;
  return s;
}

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
