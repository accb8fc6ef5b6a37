#include "services/history/explanation/webhooks.h"

#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "services/history/explanation/changes.h"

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
  const std::string before = fmt::format(" {}\"", phrase::kWebhook);
  constexpr uint32_t kMaxConfigurations = 500;
  size_t start = finding.message.find(before);
  // A Pod whose binding is refused exists, and can't start.
  bool refused = finding.reason == diagnosis::Reason::kPodsRefused ||
                 finding.reason == diagnosis::Reason::kCannotStart;
  if (!refused || start == std::string::npos) return std::nullopt;
  std::string_view rest = std::string_view(finding.message).substr(start + before.size());
  NamedWebhook out;
  out.name = rest.substr(0, rest.find('"'));
  out.fails = !rest.substr(out.name.size()).starts_with(fmt::format("\"{}", phrase::kDenied));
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
    out->notes.clear();
    out->certainty = Certainty::kUnknown;
    *repair = {};
    if (webhook->fails && webhook->service && is_back(reader, *webhook->service, finding.message)) {
      out->notes.push_back(
          fmt::format("The webhook {} had no ready endpoint, and has one again.", name));
      repair->by_hand = "none is needed: the cluster tries again, after a pause";
      return;
    }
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
