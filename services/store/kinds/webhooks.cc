// MutatingWebhookConfiguration, ValidatingWebhookConfiguration and AdmissionSubscriber.
#include <set>

#include "services/common/net/url/url.h"
#include "services/store/kinds/admission_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

bool lists_word(const Checked& c, std::string_view key, std::string_view word) {
  return std::ranges::count(array_in(c.value(), key), json::value(word)) != 0;
}

void check_rule_resources(const Checked& rule) {
  std::set<std::string_view> any_subresource, any_resource;
  bool plain = false;
  rule.each_text("resources", [&](std::string_view entry, size_t i) {
    if (entry.empty()) return rule.errors()->required(rule.path("resources", i));
    size_t slash = entry.find('/');
    if (slash == std::string_view::npos) {
      plain = entry != "*";
      return;
    }
    std::string_view resource = entry.substr(0, slash), sub = entry.substr(slash + 1);
    if (any_subresource.contains(resource) || any_resource.contains(sub)) {
      rule.errors()->invalid(rule.path("resources", i), json::value(entry),
                             "an earlier entry with '*' includes it");
    }
    if (sub == "*") any_subresource.insert(resource);
    if (resource == "*") any_resource.insert(sub);
  });
  if (rule.size("resources") > 1 && lists_word(rule, "resources", "*/*"))
    rule.invalid("resources", "'*/*' can't be combined with other resources");
  if (plain && lists_word(rule, "resources", "*"))
    rule.invalid("resources", "'*' can be combined with subresources only");
}

void check_webhook_url(const Checked& config) {
  std::string_view text = config.text("url");
  auto url = targets::parse_url(std::string(text));
  if (!url || !url->tls || text.find('?') != std::string_view::npos)
    config.invalid("url", "must be https://HOST[:PORT][/PATH], without user, query and fragment");
}

void check_webhook_service(const Checked& service) {
  if (service.number("port") < 1 || service.number("port") > 65535)
    service.invalid("port", "must be between 1 and 65535");
  std::string_view path = service.text("path");
  if (path.empty() || path == "/") return;
  if (!path.starts_with('/')) return service.invalid("path", "must start with a '/'");
  if (path.ends_with('/')) path.remove_suffix(1);
  while (!path.empty()) {
    path.remove_prefix(1);
    std::string_view segment = path.substr(0, path.find('/'));
    if (std::string wrong = validation::check_dns1123_subdomain(segment); !wrong.empty())
      return service.invalid("path", "each segment " + wrong);
    path.remove_prefix(segment.size());
  }
}

void check_review_versions(const Checked& webhook) {
  constexpr const char* kField = "admissionReviewVersions";
  if (webhook.size(kField) == 0) return webhook.required(kField, "must have v1 or v1beta1");
  webhook.match_each(kField, validation::check_dns1035_label);
  std::set<std::string_view> seen;
  webhook.each_text(kField, [&](std::string_view version, size_t i) {
    if (!seen.insert(version).second)
      webhook.errors()->invalid(webhook.path(kField, i), json::value(version), "duplicate version");
  });
  if (!seen.contains("v1") && !seen.contains("v1beta1"))
    webhook.invalid(kField, "must have v1 or v1beta1");
}

void check_webhook(const Checked& webhook) {
  if (std::string_view name = webhook.text("name"); !name.empty()) {
    webhook.match("name", validation::check_dns1123_subdomain);
    if (std::ranges::count(name, '.') < 2)
      webhook.invalid("name", "must be a domain with at least three segments separated by dots");
  }
  webhook.each("rules", [](const Checked& rule, size_t) { check_admission_rule(rule); });
  if (!webhook.has("sideEffects")) webhook.required("sideEffects", "must be None or NoneOnDryRun");
  if (webhook.text("sideEffects") == "Some" || webhook.text("sideEffects") == "Unknown")
    webhook.not_supported("sideEffects", {"None", "NoneOnDryRun"});
  if (webhook.number("timeoutSeconds") < 1 || webhook.number("timeoutSeconds") > 30)
    webhook.invalid("timeoutSeconds", "must be between 1 and 30 seconds");
  check_label_selector(webhook.at("namespaceSelector"));
  check_label_selector(webhook.at("objectSelector"));
  const Checked config = webhook.at("clientConfig");
  if (config.has("url") == config.has("service")) {
    config.required("", "exactly one of url or service is required");
  } else if (config.has("url")) {
    check_webhook_url(config);
  } else {
    check_webhook_service(config.at("service"));
  }
  check_review_versions(webhook);
  check_match_conditions(webhook);
}

class WebhookConfiguration : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }
  bool has_generation() const override { return true; }
  bool moves_generation(const json::object& before, const json::object& after) const override {
    return !same(before, after, "webhooks");
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    std::set<std::string_view> names;
    Checked(object, "", errors).each("webhooks", [&](const Checked& webhook, size_t) {
      check_webhook(webhook);
      std::string_view name = webhook.text("name");
      if (!name.empty() && !names.insert(name).second) webhook.duplicate("name");
    });
  }
};

class MutatingWebhooks final : public WebhookConfiguration {};
class ValidatingWebhooks final : public WebhookConfiguration {};

class AdmissionSubscriber final : public KindBehaviour {
 public:
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (spec.number("order") != 0 && spec.text("phase") != "Mutate")
      spec.forbidden("order", "needs phase Mutate");
    if (spec.text("phase").empty()) return;
    // Their bodies are of another kind, which a subscriber couldn't read.
    spec.each("rules", [](const Checked& rule, size_t) {
      rule.match_each("resources", [](std::string_view entry) -> std::string {
        std::string_view sub = entry.substr(std::min(entry.find('/'), entry.size()));
        bool other = sub == "/scale" || sub == "/binding" || sub == "/eviction" || sub == "/token";
        return other ? "a subscriber with a phase can't review this subresource" : "";
      });
    });
  }
};

}  // namespace

void check_admission_rule(const Checked& rule) {
  for (const char* key : {"operations", "apiGroups", "apiVersions"}) {
    if (rule.size(key) > 1 && lists_word(rule, key, "*"))
      rule.invalid(key, "'*' can't be combined with other entries");
  }
  rule.each_text("apiVersions", [&](std::string_view version, size_t i) {
    if (version.empty()) rule.errors()->required(rule.path("apiVersions", i));
  });
  check_rule_resources(rule);
}

KUBUS_KIND("admissionregistration.k8s.io", MutatingWebhookConfiguration, MutatingWebhooks);
KUBUS_KIND("admissionregistration.k8s.io", ValidatingWebhookConfiguration, ValidatingWebhooks);
KUBUS_KIND("kubus.io", AdmissionSubscriber, AdmissionSubscriber);

}  // namespace kubus::store::kinds
