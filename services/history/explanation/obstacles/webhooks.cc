#include "services/history/explanation/obstacles/webhooks.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/deletions.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {
namespace {

// The webhook that the store's message names.
struct NamedWebhook {
  std::string name;
  bool fails = false;                     // else it has denied the request
  Object configuration = {};              // empty: deleted, or not readable
  std::optional<ObjectKey> service = {};  // not set for a URL
};

std::optional<NamedWebhook> webhook_in(Reader& reader, const diagnosis::Finding& finding) {
  constexpr uint32_t kMaxConfigurations = 500;
  // A Pod whose binding is refused exists, and can't start.
  bool refused = finding.reason == diagnosis::Reason::kPodsRefused ||
                 finding.reason == diagnosis::Reason::kDeletionStuck ||
                 finding.reason == diagnosis::Reason::kCannotStart;
  if (!refused || finding.report.webhook.empty()) return std::nullopt;
  NamedWebhook out{.name = finding.report.webhook, .fails = !finding.report.webhook_denies};
  for (const char* kind : {"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}) {
    for (const Object& object :
         reader.list(schema::builtin_kind("admissionregistration.k8s.io", kind), "", "",
                     kMaxConfigurations)) {
      boost::json::object whole = json_of(object);
      for (const boost::json::value& webhook : array_in(whole, "webhooks")) {
        if (text_in(webhook, "name") != out.name) continue;
        out.configuration = object;
        out.service = service_of_webhook(object, out.name);
        return out;
      }
    }
  }
  return out;
}

// Whether the field can have made the webhook fail with that error, or get the request at all.
bool fits_refusal(const NamedWebhook& webhook, const inquiry::FieldChange& field,
                  std::string_view error) {
  constexpr const char* kTrust[] = {"certificate", "x509", "cabundle"};
  auto in = [&](std::string_view part) { return has_phrase(field.path, part); };
  auto became = [&](const char* value) { return field.after && *field.after == value; };
  if (!in(fmt::format("={}]", webhook.name))) return false;
  if (in(".rules")) return became("pods") || became("*") || became("CREATE");
  if (in("Selector.") || in(".matchConditions")) return field.before.has_value();
  if (in(".caBundle")) return webhook.fails && has_any(error, kTrust);
  return in(".clientConfig.") || (webhook.fails && in(".failurePolicy") && became("Fail"));
}

// Returns the revision at which the subject last got a Pod; of a failing webhook, any Pod of the
// namespace counts. 0: unknown.
uint64_t last_admission(Reader& reader, const NamedWebhook& webhook,
                        const diagnosis::Finding& finding) {
  constexpr uint32_t kMaxAdmitted = 500;
  Object subject = reader.get(finding.subject);
  if (!subject || finding.reason == diagnosis::Reason::kDeletionStuck) return 0;
  std::vector<Object> pods = webhook.fails ? reader.list(schema::builtin_kind("", "pods"),
                                                         finding.subject.ns, "", kMaxAdmitted)
                                           : some_pods_of(reader, subject, {});
  std::erase_if(pods, [](const Object& pod) {
    return !pod || pod.field("spec.nodeName").value_or("").empty();
  });
  return pods.empty() ? 0 : creation_of(reader, std::ranges::max(pods, {}, diagnosis::creation_of));
}

Repair find_webhook_cause(Reader& reader, const NamedWebhook& webhook,
                          const diagnosis::Finding& finding, Explanation* out) {
  bool no_service = webhook.fails && webhook.service && !reader.get(*webhook.service);
  if (Repair repair = no_service ? find_deletion(reader, *webhook.service, out) : Repair();
      out->cause) {
    out->evidence = "The webhook calls a Service that this change deleted.";
    return repair;
  }
  out->checked.push_back(name_in(webhook.configuration.key(), ""));
  uint64_t admitted = last_admission(reader, webhook, finding);
  std::vector<Change> changes = changes_after(reader, {webhook.configuration.key()}, admitted),
                      fitting;
  // Without an earlier Pod, nothing shows that the refusals began with the configuration.
  bool is_new = admitted != 0 || no_service ||
                (!webhook.fails && finding.reason == diagnosis::Reason::kDeletionStuck);
  for (Change change : changes) {
    if (change.time_ns / kSecond > finding.start) continue;
    if (change.type == Change::Type::kCreated) {
      change.fields.clear();
      if (fitting.empty()) fitting.push_back(std::move(change));
      break;
    }
    std::erase_if(change.fields,
                  [&](const auto& f) { return !fits_refusal(webhook, f, finding.message); });
    if (!change.fields.empty()) fitting.push_back(std::move(change));
  }
  list_unblamed(changes, out);
  out->evidence = "No single change of the webhook's configuration explains the refusal.";
  if (fitting.size() != 1 || !is_new) return {};
  // Nothing records the requests that a webhook has passed, so its server may have died since.
  constexpr int64_t kSoonSeconds = 600;
  if (webhook.fails && !webhook.service && symptom_in(finding.message) != Symptom::kRejected &&
      finding.start - fitting[0].time_ns / kSecond > kSoonSeconds) {
    out->fault = Fault::kOutside;
    out->evidence = "The webhook's server fails, and its address isn't new.";
    return {};
  }
  return convict(fitting[0], Certainty::kInferred,
                 fmt::format("The error names the webhook that this change set up{}.",
                             admitted != 0 ? ", and none of the Pods was admitted after it" : ""),
                 out);
}

}  // namespace

std::optional<ObjectKey> service_of_webhook(const Object& configuration, std::string_view name) {
  boost::json::object whole = json_of(configuration);
  for (const boost::json::value& webhook : array_in(whole, "webhooks")) {
    const auto& service = object_in(object_in(webhook, "clientConfig"), "service");
    if (text_in(webhook, "name") != name || service.empty()) continue;
    return ObjectKey{&schema::builtin_kind("", "services"), string_in(service, "namespace"),
                     string_in(service, "name")};
  }
  return std::nullopt;
}

bool is_back(Reader& reader, const ObjectKey& service, std::string_view error) {
  if (!mentions(error, phrase::kNoEndpoints) &&
      !mentions(error, fmt::format("\"{}\"{}", service.name, phrase::kNotFound)))
    return false;
  for (const Object& slice :
       reader.list(schema::builtin_kind("discovery.k8s.io", "endpointslices"), service.ns,
                   fmt::format("kubernetes.io/service-name={}", service.name), 0)) {
    boost::json::object whole = json_of(slice);
    for (const boost::json::value& endpoint : array_in(whole, "endpoints")) {
      if (!array_in(whole, "ports").empty() &&
          flag_in(object_in(endpoint, "conditions"), "ready", true))
        return true;
    }
  }
  return false;
}

std::optional<ObjectKey> failing_webhook_service(Reader& reader,
                                                 const diagnosis::Finding& finding) {
  auto webhook = webhook_in(reader, finding);
  return webhook && webhook->fails ? webhook->service : std::nullopt;
}

void blame_webhook(Reader& reader, const diagnosis::Finding& finding, Explanation* out,
                   Repair* repair) {
  auto webhook = webhook_in(reader, finding);
  if (!webhook) return;
  std::string name = printable(webhook->name);
  std::string defined = webhook->configuration ? name_in(webhook->configuration.key(), "") : "";
  if (webhook->fails || !out->cause) {
    out->cause = out->trigger = out->reversal = std::nullopt;
    out->others.clear();
    out->guess.reset();
    out->notes.clear();
    out->evidence.clear();
    out->fault = Fault::kNone;
    out->certainty = Certainty::kUnknown;
    *repair = {};
    if (webhook->fails && webhook->service && is_back(reader, *webhook->service, finding.message)) {
      out->notes.push_back(
          fmt::format("The webhook {} had no ready endpoint, and has one again.", name));
      repair->by_hand = "none is needed: the cluster tries again, after a pause";
      return;
    }
    if (webhook->configuration) *repair = find_webhook_cause(reader, *webhook, finding, out);
  }
  bool deletes = finding.reason == diagnosis::Reason::kDeletionStuck;
  out->notes.push_back(fmt::format("The webhook {}{}{} {}.", name, defined.empty() ? "" : " of ",
                                   defined,
                                   webhook->fails ? "fails"
                                   : deletes      ? "denies it"
                                                  : "denies the Pods"));
  if (!repair->by_hand.empty()) return;
  if (defined.empty()) {
    repair->by_hand = fmt::format("ask an administrator about the webhook {}", name);
  } else if (webhook->fails) {
    repair->by_hand = fmt::format(
        "repair {}, or change or delete {}",
        webhook->service ? name_in(*webhook->service, "") : "the webhook's server", defined);
  } else {
    repair->by_hand = fmt::format("change the {} as the webhook demands, or change {}",
                                  deletes ? "object" : "Pods", defined);
  }
}

}  // namespace kubus::explanation
