#include "agents/ingress/config/client_certificates.h"

#include <fmt/format.h>

#include "agents/ingress/config/frontends.h"
#include "agents/ingress/routing/pattern.h"

namespace kubus::ingress {
namespace {

// Some frameworks read '_' in the name of a header as '-'.
constexpr const char* kClientRules = R"(  http-request set-var(txn.client_host) {}
  acl client_named_host ssl_fc_sni,lower,strcmp(txn.client_host) eq 0
  http-request deny deny_status 421 if {{ ssl_fc_has_sni }} !client_named_host
  acl client_presented ssl_c_der -m found
  http-request set-var(txn.client_result) str(NONE)
  http-request set-var-fmt(txn.client_result) FAILED:unverified if client_presented
  http-request set-var(txn.client_result) str(SUCCESS) if client_presented client_named_host {{ var(sess.authority) -m str {} }} {{ ssl_c_verify 0 }} !{{ ssl_fc_is_resumed }}
  acl client_valid var(txn.client_result) -m str SUCCESS
  http-request del-header ^ssl[-_]client[-_] -m reg
  http-request set-header ssl-client-verify %[var(txn.client_result)]
  http-request set-header ssl-client-subject-dn %[ssl_c_s_dn(,0,rfc2253)] if client_presented
  http-request set-header ssl-client-issuer-dn %[ssl_c_i_dn(,0,rfc2253)] if client_presented
)";

// PEM with percent-encoding. The '_' stands for the end of a line.
constexpr const char* kCertificateHeader =
    R"(  http-request set-header ssl-client-cert '-----BEGIN%%20CERTIFICATE-----%%0A%[ssl_c_der,base64,regsub(".{1,64}",\0_,g),url_enc,regsub(_,%0A,g)]-----END%%20CERTIFICATE-----%%0A' if client_presented
)";

}  // namespace

std::string render_client_guard(const ClientGuard& guard) {
  std::string out = fmt::format(kClientRules, kRequestHost, digest_of(guard.authority));
  std::string refuse =
      "  http-request return status 400 content-type text/plain string "
      "\"this path needs a valid client certificate\\n\"";
  if (!guard.error_page.empty())
    refuse = "  http-request redirect location " + format(guard.error_page);
  if (guard.mode == nginx::ClientMode::kRequired) out += refuse + " if !client_valid\n";
  if (guard.mode == nginx::ClientMode::kOptional)
    out += refuse + " if client_presented !client_valid\n";
  if (!guard.subject_pattern.empty()) {
    out += "  acl client_subject ssl_c_s_dn(,0,rfc2253) -m reg -- " +
           word(bounded(anywhere(guard.subject_pattern))) +
           "\n  http-request deny unless client_valid client_subject\n";
  }
  if (guard.passes_certificate) out += kCertificateHeader;
  return out;
}

}  // namespace kubus::ingress
