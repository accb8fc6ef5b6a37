// ValidatingAdmissionPolicy, MutatingAdmissionPolicy and their bindings. Expressions are compiled
// later, outside the turn (policies/policy_write.h).
#include <set>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/cel/lexer.h"
#include "services/store/kinds/admission_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxMatchConditions = 64, kMaxAuditAnnotations = 20,
                 kMaxAuditExpression = 5 * 1024;

bool is_only_spaces(std::string_view text) {
  return !text.empty() && text.find_first_not_of(" \t\r\n") == text.npos;
}

// The schema reports an absent one.
void check_expression_given(const Checked& c, std::string_view key = "expression") {
  if (is_only_spaces(c.text(key))) c.required(key);
}

void check_distinct(const Checked& parent, std::string_view list, std::string_view key) {
  std::set<std::string_view> seen;
  parent.each(list, [&](const Checked& c, size_t) {
    if (!c.text(key).empty() && !seen.insert(c.text(key)).second) c.duplicate(key);
  });
}

std::string check_object_name(std::string_view name) {
  bool valid = name != "." && name != ".." && name.find_first_of("/%") == name.npos;
  return valid ? "" : "must not be '.' or '..', or contain '/' or '%'";
}

void check_match_resources(const Checked& match, bool mutating) {
  check_label_selector(match.at("namespaceSelector"));
  check_label_selector(match.at("objectSelector"));
  for (std::string_view list : {"resourceRules", "excludeResourceRules"}) {
    match.each(list, [&](const Checked& rule, size_t) {
      check_admission_rule(rule);
      rule.match_each("resourceNames", check_object_name);
      std::set<std::string_view> names;
      rule.each_text("resourceNames", [&](std::string_view name, size_t i) {
        if (!names.insert(name).second)
          rule.errors()->duplicate(rule.path("resourceNames", i), json::value(name));
      });
      rule.each_text("operations", [&](std::string_view operation, size_t) {
        if (mutating && list == "resourceRules" && operation == "DELETE")
          match.errors()->not_supported(match.path("resourceRules.operations"),
                                        json::value(operation),
                                        {"*", "CONNECT", "CREATE", "UPDATE"});
      });
    });
  }
}

void check_param_kind(const Checked& named) {
  if (std::string_view text = named.text("apiVersion"); !text.empty()) {
    size_t slash = text.rfind('/');
    std::string wrong = validation::check_dns1035_label(text.substr(slash + 1));
    if (wrong.empty() && slash != text.npos && slash > 0)
      wrong = validation::check_dns1123_subdomain(text.substr(0, slash));
    if (!wrong.empty()) named.invalid("apiVersion", wrong);
  }
  if (named.has("kind"))
    named.match("kind", [](std::string_view kind) {
      return validation::check_dns1035_label(to_lower(kind));
    });
}

void check_policy_spec(const Checked& spec, bool mutating) {
  check_param_kind(spec.at("paramKind"));
  const Checked match = spec.at("matchConstraints");
  check_match_resources(match, mutating);
  if (spec.has("matchConstraints") && match.size("resourceRules") == 0)
    match.required("resourceRules");
  check_match_conditions(spec);
  check_distinct(spec, "variables", "name");
  spec.each("variables", [](const Checked& variable, size_t) {
    std::string_view name = variable.text("name");
    if (!name.empty() && !cel::is_identifier(name))
      variable.invalid("name", "must be a valid CEL identifier");
    check_expression_given(variable);
  });
}

void check_policy_validation(const Checked& rule) {
  check_expression_given(rule);
  for (const char* key : {"message", "messageExpression"}) {
    if (is_only_spaces(rule.text(key))) rule.invalid(key, "must be non-empty if specified");
  }
  std::string_view message = rule.text("message");
  size_t line_break = message.find_first_of("\r\n", message.find_first_not_of(" \t\r\n"));
  if (line_break != message.npos && !is_only_spaces(message.substr(line_break)))
    rule.invalid("message", "must not contain line breaks");
}

class PolicyKind : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }
  bool requires_revision() const override { return true; }
};

class ValidatingPolicy final : public PolicyKind {
 public:
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_policy_spec(spec, false);
    spec.each("validations", [](const Checked& rule, size_t) { check_policy_validation(rule); });
    for (const char* list : {"validations", "auditAnnotations"}) {
      if (spec.size("validations") + spec.size("auditAnnotations") == 0)
        spec.required(list, "validations or auditAnnotations must contain at least one item");
    }
    if (spec.size("auditAnnotations") > kMaxAuditAnnotations)
      spec.invalid("auditAnnotations", "must not have more than 20 auditAnnotations");
    check_distinct(spec, "auditAnnotations", "key");
    spec.each("auditAnnotations", [](const Checked& annotation, size_t) {
      if (std::string_view key = annotation.text("key"); key.find('/') != key.npos) {
        annotation.invalid("key", "must not contain '/'");
      } else if (!key.empty()) {
        annotation.match("key", validation::check_qualified_name);
      }
      check_expression_given(annotation, "valueExpression");
      if (annotation.text("valueExpression").size() > kMaxAuditExpression)
        annotation.required("valueExpression", "must not exceed 5120 bytes in length");
    });
  }
};

class MutatingPolicy final : public PolicyKind {
 public:
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_policy_spec(spec, true);
    spec.each("mutations", [](const Checked& mutation, size_t) {
      std::string_view type = mutation.text("patchType");
      if (type != "JSONPatch" && type != "ApplyConfiguration") return;
      const char *own = "jsonPatch", *other = "applyConfiguration";
      if (type != "JSONPatch") std::swap(own, other);
      if (!mutation.has(own)) mutation.required(own, "must be specified for this patchType");
      if (mutation.has(other)) mutation.invalid(other, "must not be specified for this patchType");
      check_expression_given(mutation.at(own));
    });
  }
};

template <bool kMutating>
class PolicyBinding : public PolicyKind {
 public:
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (!spec.text("policyName").empty())
      spec.match("policyName", validation::check_dns1123_subdomain);
    check_match_resources(spec.at("matchResources"), kMutating);
    const Checked ref = spec.at("paramRef");
    ref.match("name", check_object_name);
    check_label_selector(ref.at("selector"));
    if (spec.has("paramRef") && !ref.has("name") && !ref.has("selector"))
      ref.required("", "one of name or selector must be specified");
    for (const char* key : {"name", "selector"}) {
      if (ref.has("name") && ref.has("selector"))
        ref.forbidden(key, "name and selector are mutually exclusive");
    }
    std::set<std::string_view> actions;
    spec.each_text("validationActions", [&](std::string_view action, size_t i) {
      if (!actions.insert(action).second)
        errors->duplicate(spec.path("validationActions", i), json::value(action));
    });
    if (actions.contains("Deny") && actions.contains("Warn"))
      spec.invalid("validationActions", "must not contain both Deny and Warn");
  }
};

class ValidatingBinding final : public PolicyBinding<false> {};
class MutatingBinding final : public PolicyBinding<true> {};

}  // namespace

void check_match_conditions(const Checked& parent) {
  if (size_t count = parent.size("matchConditions"); count > kMaxMatchConditions)
    parent.errors()->too_many(parent.path("matchConditions"), count, kMaxMatchConditions);
  check_distinct(parent, "matchConditions", "name");
  parent.each("matchConditions", [](const Checked& condition, size_t) {
    if (!condition.text("name").empty()) condition.match("name", validation::check_qualified_name);
    check_expression_given(condition);
  });
}

KUBUS_KIND("admissionregistration.k8s.io", ValidatingAdmissionPolicy, ValidatingPolicy);
KUBUS_KIND("admissionregistration.k8s.io", ValidatingAdmissionPolicyBinding, ValidatingBinding);
KUBUS_KIND("admissionregistration.k8s.io", MutatingAdmissionPolicy, MutatingPolicy);
KUBUS_KIND("admissionregistration.k8s.io", MutatingAdmissionPolicyBinding, MutatingBinding);

}  // namespace kubus::store::kinds
