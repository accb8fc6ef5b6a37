#include "services/common/explanation/webhooks.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/explanation/changes.h"

namespace kubus::explanation {
namespace {

// The webhook that the store's message names.
struct NamedWebhook {
  std::string name;
  bool fails = false;                // else it has denied the request
  Object configuration = {};         // empty: deleted, or not readable
  std::optional<ObjectKey> service;  // not set for a URL
};

std::optional<NamedWebhook> webhook_in(Reader& reader, const diagnosis::Finding& finding) {
  constexpr std::string_view kBefore = " webhook \"";
  constexpr uint32_t kMaxConfigurations = 500;
  size_t start = finding.message.find(kBefore);
  if (finding.reason != diagnosis::Reason::kPodsRefused || start == std::string::npos)
    return std::nullopt;
  std::string_view rest = std::string_view(finding.message).substr(start + kBefore.size());
  NamedWebhook out;
  out.name = rest.substr(0, rest.find('"'));
  out.fails = !rest.substr(out.name.size()).starts_with("\" denied");
  for (const char* kind : {"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}) {
    for (const Object& object :
         reader.list(schema::builtin_kind("admissionregistration.k8s.io", kind), "", "",
                     kMaxConfigurations)) {
      boost::json::object whole = json_of(object);
      for (const boost::json::value& webhook : array_in(whole, "webhooks")) {
        if (text_in(webhook, "name") != out.name) continue;
        out.configuration = object;
        const auto& service = object_in(object_in(webhook, "clientConfig"), "service");
        if (service.empty()) return out;
        out.service = {&schema::builtin_kind("", "services"), string_in(service, "namespace"),
                       string_in(service, "name")};
        return out;
      }
    }
  }
  return out;
}

}  // namespace

std::optional<diagnosis::Finding> problem_of_webhook(Reader& reader,
                                                     const diagnosis::Finding& finding) {
  auto webhook = webhook_in(reader, finding);
  if (!webhook || !webhook->fails || !webhook->service) return std::nullopt;
  auto problem = reader.diagnose(*webhook->service, false);
  // A webhook can block its own Pods.
  return problem && problem->reason != diagnosis::Reason::kPodsRefused &&
                 problem->related != finding.subject
             ? problem
             : std::nullopt;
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
    out->notes.clear();
    out->certainty = Certainty::kUnknown;
    *repair = {};
    std::vector<Change> changes;
    if (webhook->configuration) changes = changes_of(reader, webhook->configuration.key());
    if (!changes.empty()) {
      out->cause = changes.front();
      if (out->cause->type == Change::Type::kCreated) out->cause->fields.clear();
      out->certainty = Certainty::kInferred;
    }
  }
  out->notes.push_back(fmt::format("The webhook {}{}{} {}.", name, defined.empty() ? "" : " of ",
                                   defined, webhook->fails ? "fails" : "denies the Pods"));
  if (!repair->by_hand.empty()) return;
  if (defined.empty()) {
    repair->by_hand = fmt::format("ask an administrator about the webhook {}", name);
  } else if (webhook->fails) {
    repair->by_hand = fmt::format(
        "repair {}, or change or delete {}",
        webhook->service ? name_in(*webhook->service, "") : "the webhook's server", defined);
  } else {
    repair->by_hand = fmt::format("change the Pods as the webhook demands, or change {}", defined);
  }
}

}  // namespace kubus::explanation
