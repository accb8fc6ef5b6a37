// The finding of an Ingress or Gateway that doesn't get its certificate by ACME.
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::diagnosis {
namespace {

constexpr const char *kAcmeIsOff = "It gets no certificate, because ACME is off",
                     *kNoCertificate = "It gets no certificate";

// Most readers may not read the settings or Secrets. For them the controller's Problem is the
// record.
bool is_recorded(View& view, const Object& requester, std::string_view impact) {
  Object problem = view.find(problem_key(requester.key())).value_or(Object());
  return problem && text_of(get(spec_of(problem), &problems::v1::ProblemSpec::impact)) == impact;
}

bool is_acme_off(View& view, const Object& requester) {
  if (dynamic_cast<Indexes*>(&view) != nullptr) {
    Object all = view.find(settings::key()).value_or(Object());
    return !all || text_in(settings::spec_of(all), "acmeEmail").empty();
  }
  return is_recorded(view, requester, kAcmeIsOff);
}

Verdict check_reported_failure(View& view, const Object& requester) {
  auto time_at = [&](const char* key) {
    return codec::parse_time(requester.annotation(key).value_or(""));
  };
  Finding out = finding_of(requester, Reason::kCertificateFailed, kNoCertificate,
                           time_at(acme::kFailedAt).value_or(creation_of(requester)));
  out.message = *requester.annotation(acme::kFailure);
  if (auto end = time_at(acme::kExpiresAt)) {
    bool expired = view.moment().reached(*end);
    out.impact = out.summary = expired ? "Its certificate has expired, and can't be renewed"
                                       : "Its certificate can't be renewed";
    if (!expired) out.remaining = "It is valid until " + codec::format_time(*end);
  }
  return out;
}

}  // namespace

Verdict check_acme(View& view, const Object& requester) {
  constexpr int64_t kSilenceSeconds = 900;  // of kubus-acme, whose orders take turns
  constexpr int64_t kUsualSeconds = 30;  // for one order; even an impatient reader waits for that
  if (!acme::requests_certificates(requester)) return {};
  bool off = is_acme_off(view, requester);
  if (!off && requester.annotation(acme::kFailure)) return check_reported_failure(view, requester);
  Moment& moment = view.moment();
  for (const acme::TlsEntry& entry : acme::tls_entries_of(requester)) {
    if (entry.secret.ns != requester.ns()) continue;
    auto secret = view.find(entry.secret);
    if (secret ? static_cast<bool>(*secret) : !off && !is_recorded(view, requester, kNoCertificate))
      continue;
    int64_t since = last_write_of(requester);
    if (auto* indexes = dynamic_cast<Indexes*>(&view))
      since = std::max(since, indexes->deleted_at(entry.secret));
    if (!moment.lasted(since, off ? kOrderSeconds : kSilenceSeconds)) return {};
    if (!off && !moment.reached(since + kUsualSeconds)) return {};
    Finding out =
        finding_of(requester, Reason::kCertificateFailed, off ? kAcmeIsOff : kNoCertificate, since);
    out.message =
        fmt::format("{}: Secret \"{}\" doesn't exist",
                    off ? acme::fault::kOff : acme::fault::kCannotOrder, entry.secret.name);
    if (off) return out;
    if (!moment.patient) out.impact = out.summary = "Its certificate is overdue";
    out.message += ", and kubus-acme reports no failure: it is off, doesn't run, or is busy";
    out.missing = entry.secret;
    return out;
  }
  return {};
}

}  // namespace kubus::diagnosis
