#include "services/history/explanation/obstacles/acme.h"

#include "schemas/lib/base/strings.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::explanation {

Repair describe_acme_failure(const diagnosis::Finding& finding, Explanation* out) {
  namespace fault = acme::fault;
  static constexpr struct {
    const char *name, *remedy;
    Fault where = Fault::kNone;
  } kRemedies[] = {
      {fault::kOff,
       "an administrator runs `kubus up --restart --acme-email ADDRESS --acme-agree --acme-domain "
       "DOMAIN`"},
      {fault::kNotAllowed, "choose another host, or ask an administrator to extend acmeDomains"},
      {fault::kHostTaken, "choose another host, or have it removed from the other namespace"},
      {fault::kWeeklyLimit, "wait, or ask an administrator to raise acmeWeeklyLimit"},
      {fault::kWrongAddress,
       "point the name's A and AAAA records to the Ingress (AAAA needs `--ingress-ipv6 on`); "
       "behind NAT, forward port 80 and set `--acme-check off`",
       Fault::kOutside},
      {fault::kPortClosed, "open port 80 in the firewall, and let it lead to the Ingress",
       Fault::kMachine},
      {fault::kUnreachable,
       "point the name to the Ingress, or forward port 80 to it; if only the cluster can't reach "
       "that address, set `--acme-check off`",
       Fault::kOutside},
      {fault::kRateLimited, "wait: Kubus tries again when the CA permits it", Fault::kOutside},
      {fault::kOrderFailed,
       "correct what is reported; the CA must reach the Ingress under each name on port 80",
       Fault::kOutside},
      {fault::kCannotOrder,
       "ask an administrator to check the ACME settings, and logs/acme.log on the control plane"}};
  std::string_view message = finding.message, name = take_until(&message, ':');
  out->message = trimmed(message);
  for (const auto& one : kRemedies) {
    if (name != one.name) continue;
    out->fault = one.where;
    return {.by_hand = one.remedy};
  }
  return {.by_hand = "correct what is reported"};
}

void note_failing_certificate(diagnosis::View& view, const Object& object, Explanation* out) {
  auto failure = diagnosis::check_acme(view, object);
  if (!failure || out->reason == name_of(failure->reason)) return;
  Explanation own;
  Repair repair = describe_acme_failure(*failure, &own);
  out->notes.push_back(fmt::format("{}{}: {}. Remedy: {}.", kCertificateNote, failure->text(),
                                   own.message, repair.by_hand));
}

void note_awaited_certificate(diagnosis::View& view, const Object& object, Explanation* out) {
  if (!acme::requests_certificates(object)) return;
  for (const acme::TlsEntry& entry : acme::tls_entries_of(object)) {
    auto secret = view.find(entry.secret);
    if (!secret) out->remaining = "You may not read whether its certificate has come";
    if (!secret || *secret) continue;
    out->summary = "No problem yet";
    out->remaining = "Its certificate hasn't come so far";
  }
}

}  // namespace kubus::explanation
