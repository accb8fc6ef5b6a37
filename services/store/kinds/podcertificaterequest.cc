// PodCertificateRequest: the signer answers once, with a refusal or a certificate that fits it.
#include <chrono>

#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/pod_keys.h"
#include "services/store/kinds/certificates.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/meta.h"

namespace kubus::store::kinds {
namespace {

constexpr int64_t kMinPodCertificateSeconds = 3600;

Result<std::string> key_in_request(const json::object& spec) {
  constexpr size_t kMaxStubBytes = 10 << 10;
  const Buffer der = codec::from_base64(text_in(spec, "stubPKCS10Request")).value_or(Buffer());
  if (der.size() > kMaxStubBytes) return Error(Code::kInvalid, "must not be larger than 10 KiB");
  return pki::requested_key(der);
}

void check_issued(const json::object& spec, const Checked& status) {
  constexpr size_t kMaxChainBytes = 100 << 10;
  constexpr int64_t kRefreshMarginSeconds = 600;
  const std::string chain(status.text("certificateChain")), path = status.path("certificateChain");
  auto refuse = [&](std::string_view why) { status.errors()->invalid(path, "…", why); };
  if (chain.size() > kMaxChainBytes) return status.errors()->too_long(path, kMaxChainBytes);
  if (Status s = pki::check_certificates(chain, false); !s) return refuse(s.error().message);
  const std::string leaf = pki::first_block_of(chain);
  if (auto key = key_in_request(spec); !key || pki::key_hash(*key) != pki::key_hash(leaf))
    refuse("the first certificate must have the key of the request");
  const int64_t start = pki::start_of(leaf), end = pki::end_of(leaf), seconds = end - start;
  if (seconds < kMinPodCertificateSeconds || seconds > number_in(spec, "maxExpirationSeconds"))
    refuse("the lifetime must be between an hour and spec.maxExpirationSeconds");
  for (const auto& [key, time] : {std::pair("notBefore", start), std::pair("notAfter", end)}) {
    if (codec::parse_time(status.text(key)) != time)
      status.invalid(key, "must be " + codec::format_time(time) + ", as in the certificate");
  }
  const int64_t refresh = codec::parse_time(status.text("beginRefreshAt")).value_or(0);
  if (refresh < start + kRefreshMarginSeconds || refresh > end - kRefreshMarginSeconds)
    status.invalid("beginRefreshAt", "must be at least 10 minutes inside the lifetime");
}

class PodCertificateRequest final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }
  bool requires_revision() const override { return true; }
  void prepare_create(Context&, json::object& object) const override { object.erase("status"); }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr) return;
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_certificate_order(spec, "unverifiedUserAnnotations");
    for (const char* key : {"podName", "serviceAccountName", "nodeName"})
      spec.match(key, validation::check_dns1123_subdomain);
    if (auto key = key_in_request(spec.value()); !key)
      errors->invalid(spec.path("stubPKCS10Request"), "…", key.error().message);
  }

  void validate_status(const json::object& before, const json::object& after,
                       FieldErrors* errors) const override {
    const json::object& old = object_in(before, "status");
    const Checked status(object_in(after, "status"), "status", errors);
    if (status.value() == old) return;
    if (!array_in(old, "conditions").empty())
      return status.forbidden("", "can't change after the signer has answered");
    if (status.size("conditions") != 1)
      return status.invalid("conditions", "must have exactly one of Issued, Denied and Failed");
    status.each("conditions", [](const Checked& condition, size_t) {
      condition.one_of("type", {"Issued", "Denied", "Failed"});
      condition.one_of("status", {"True"});
      if (condition.text("reason").empty()) condition.required("reason");
    });
    if (has_condition(after, "Issued")) return check_issued(object_in(before, "spec"), status);
    for (const char* key : {"certificateChain", "notBefore", "beginRefreshAt", "notAfter"}) {
      if (status.has(key)) status.forbidden(key, "needs the condition Issued");
    }
  }
};

}  // namespace

void check_certificate_order(const Checked& order, std::string_view annotations) {
  const std::string_view signer = order.text("signerName");
  if (!signer.empty()) order.match("signerName", check_signer);
  const bool is_reserved =
      signer.starts_with("kubernetes.io/") || signer.find(".kubernetes.io/") != signer.npos;
  const int64_t max = std::chrono::seconds(std::chrono::days(is_reserved ? 1 : 91)).count();
  const int64_t seconds = order.number("maxExpirationSeconds", max);
  // The conformance tests expect these words.
  const std::string rule = "if provided, maxExpirationSeconds must be ";
  if (seconds < kMinPodCertificateSeconds) order.invalid("maxExpirationSeconds", rule + ">= 3600");
  if (seconds > max) order.invalid("maxExpirationSeconds", rule + "<= " + std::to_string(max));
  const json::object& entries = object_in(order.value(), annotations);
  check_annotations(entries, order.path(annotations), order.errors());
  if (std::ranges::any_of(entries, [](const auto& e) { return !e.key().contains('/'); }))
    order.invalid(annotations, "each key needs a domain, as in example.com/role");
}

KUBUS_KIND("certificates.k8s.io", PodCertificateRequest, PodCertificateRequest);

}  // namespace kubus::store::kinds
