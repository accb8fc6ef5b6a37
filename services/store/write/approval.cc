// certificatesigningrequests/approval: records the decision. An approved request for one of
// Kubernetes' signers gets its certificate in the same step, signed with the cluster's CA.
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/certificates.h"
#include "services/store/write/signers.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

using kinds::object_in;
using kinds::text_in;

constexpr int64_t kMaxCertificateSeconds = 365 * 86400;

void fail(json::object& csr, const std::string& why, const std::string& now) {
  kinds::make_array(kinds::make_object(csr, "status"), "conditions")
      .push_back(json::object{{"type", "Failed"},
                              {"status", "True"},
                              {"reason", "SignerValidationFailure"},
                              {"message", why},
                              {"lastUpdateTime", now},
                              {"lastTransitionTime", now}});
}

void sign(const Scope& s, const pki::SignerRules& rules, const json::object& spec,
          json::object& csr, int64_t now) {
  std::string problem = kinds::signing_problem(rules, spec);
  if (!problem.empty()) return fail(csr, problem, codec::format_time(now));
  bool encipherment = false;
  for (const json::value& usage : kinds::array_in(spec, "usages"))
    encipherment |= kinds::text_of(usage) == "key encipherment";
  pki::SigningOptions options;
  options.key_usage = encipherment ? "digitalSignature,keyEncipherment" : "digitalSignature";
  options.extended_key_usage = rules.extended_usage == "client auth" ? "clientAuth" : "serverAuth";
  options.now_unix_seconds = now;
  options.seconds = std::min(kMaxCertificateSeconds,
                             kinds::number_in(spec, "expirationSeconds", kMaxCertificateSeconds));
  auto request = codec::from_base64(text_in(spec, "request"));
  auto certificate = pki::sign_request({s.env.cluster_ca, s.env.cluster_ca_key},
                                       std::string(as_text(*request)), options);
  if (!certificate) return fail(csr, certificate.error().message, codec::format_time(now));
  kinds::make_object(csr, "status")["certificate"] = codec::base64(as_bytes(*certificate));
}

}  // namespace

Status admit_approval(Scope& s, kinds::Context& ctx, const json::object& old, json::object& now) {
  std::string_view signer = text_in(object_in(old, "spec"), "signerName");
  if (Status st = check_signer_right(s, "approve", signer); !st) return st;
  if (Status st = kinds::admit_approval(ctx, old, now); !st) return st;
  const pki::SignerRules* rules = pki::signer_rules(signer);
  bool waits = kinds::has_condition(now, "Approved") && !kinds::has_condition(now, "Failed") &&
               text_in(object_in(now, "status"), "certificate").empty();
  if (waits && rules != nullptr && !s.env.cluster_ca_key.empty())
    sign(s, *rules, object_in(old, "spec"), now, ctx.now_unix_seconds);
  return {};
}

}  // namespace kubus::store
