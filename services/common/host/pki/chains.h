// Verifies a server's certificate against a CA bundle that a user has given.
#pragma once

struct x509_store_ctx_st;

namespace kubus::pki {

// A callback for SSL_CTX_set_cert_verify_callback(). Works as X509_verify_cert(), with the rules
// and the callback of `context`, but also accepts these chains, as Kubernetes does:
// - the bundle holds an intermediate authority, or the server's own certificate;
// - certificates have the same subject, or none, and no key identifiers that distinguish them;
// - a certificate has the usage anyExtendedKeyUsage instead of serverAuth.
// Returns 1 for a valid chain. Otherwise `context` has the error.
int verify_with_bundle(x509_store_ctx_st* context, void* unused);

}  // namespace kubus::pki
