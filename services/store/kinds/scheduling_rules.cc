// Where a Pod may run: affinity, tolerations, spreading, gates.
#include <algorithm>
#include <set>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/value_set.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

// Checks the number of values of an operator. The schema checks keys and operators.
void check_value_count(const Checked& requirement) {
  std::string_view op = requirement.text("operator");
  size_t values = requirement.size("values");
  if ((op == "In" || op == "NotIn") && values == 0) {
    requirement.required("values", "In and NotIn need values");
  } else if ((op == "Gt" || op == "Lt") && values != 1) {
    requirement.required("values", "Gt and Lt need exactly one value");
  } else if ((op == "Exists" || op == "DoesNotExist") && values > 0) {
    requirement.forbidden("values", "Exists and DoesNotExist take none");
  }
}

void check_node_field(const Checked& requirement) {
  std::string_view op = requirement.text("operator");
  if (op != "In" && op != "NotIn") {
    requirement.invalid("operator", "must be In or NotIn for a field");
  } else if (requirement.size("values") != 1) {
    requirement.required("values", "a field is compared with exactly one value");
  }
  if (requirement.text("key") != "metadata.name") {
    requirement.invalid("key", "must be metadata.name");
  } else {
    requirement.match_each("values", validation::check_dns1123_subdomain);
  }
}

// Preferred terms can have any value: an impossible one only adds no score.
void check_node_term(const Checked& term, bool required) {
  term.each("matchExpressions", [&](const Checked& requirement, size_t) {
    check_value_count(requirement);
    if (required) requirement.match_each("values", validation::check_label_value);
  });
  term.each("matchFields", [](const Checked& field, size_t) { check_node_field(field); });
}

void check_node_affinity(const Checked& affinity) {
  check_node_selector(affinity.at(kRequiredTerms));
  affinity.each(kPreferredTerms, [](const Checked& preferred, size_t) {
    check_node_term(preferred.at("preference"), false);
  });
}

void check_topology_key(const Checked& term) {
  if (term.text("topologyKey").empty()) term.invalid("topologyKey", "must not be empty");
  term.match("topologyKey", validation::check_qualified_name);
}

// Returns the keys for which the selector has a rule.
std::set<std::string_view> selected_keys(const Checked& selector) {
  std::set<std::string_view> out;
  for (const auto& label : object_in(selector.value(), "matchLabels")) out.insert(label.key());
  for (const json::value& rule : array_in(selector.value(), "matchExpressions"))
    out.insert(text_in(object_of(rule), "key"));
  return out;
}

// Keys whose values are taken from the Pod itself.
void check_label_keys(const Checked& term, std::string_view list, bool once) {
  if (term.size(list) == 0) return;
  if (!term.has("labelSelector")) return term.forbidden(list, "needs a labelSelector");
  const std::set<std::string_view> selected = selected_keys(term.at("labelSelector"));
  term.match_each(list, validation::check_qualified_name);
  term.each_text(list, [&](std::string_view key, size_t i) {
    if (once && selected.contains(key))
      term.errors()->invalid(term.path(list, i), json::value(key), "is in labelSelector, too");
  });
}

void check_pod_term(const Checked& term) {
  check_topology_key(term);
  check_label_selector(term.at("labelSelector"));
  check_label_selector(term.at("namespaceSelector"));
  term.match_each("namespaces", validation::check_dns1123_label);
  check_label_keys(term, "matchLabelKeys", true);
  check_label_keys(term, "mismatchLabelKeys", false);
  const codec::ValueSet other(array_in(term.value(), "mismatchLabelKeys"));
  term.each_text("matchLabelKeys", [&](std::string_view key, size_t i) {
    if (other.contains(json::value(key)))
      term.errors()->invalid(term.path("matchLabelKeys", i), json::value(key),
                             "is in mismatchLabelKeys, too");
  });
}

void check_pod_affinity(const Checked& affinity) {
  affinity.each(kRequiredTerms, [](const Checked& term, size_t) { check_pod_term(term); });
  affinity.each(kPreferredTerms, [](const Checked& preferred, size_t) {
    int64_t weight = preferred.number("weight");
    if (weight < 1 || weight > 100) preferred.invalid("weight", "must be between 1 and 100");
    check_pod_term(preferred.at("podAffinityTerm"));
  });
}

void check_toleration(const Checked& t) {
  std::string_view op = t.text("operator"), value = t.text("value");
  if (!t.text("key").empty()) {
    t.match("key", validation::check_qualified_name);
  } else if (op != "Exists") {
    t.invalid("operator", "must be Exists when there is no key");
  }
  if (t.has("tolerationSeconds") && t.text("effect") != "NoExecute")
    t.invalid("effect", "must be NoExecute when tolerationSeconds is set");
  if (op == "Exists" && !value.empty()) t.invalid("operator", "Exists takes no value");
  if ((op == "Gt" || op == "Lt") && !parse_integer<int64_t>(value))
    t.invalid("value", "must be an integer");
  std::string wrong = op.empty() || op == "Equal" ? validation::check_label_value(value) : "";
  // Clients expect the path of the operator.
  if (!wrong.empty()) t.errors()->invalid(t.path("operator"), json::value(value), wrong);
}

void check_spread(const Checked& spec) {
  std::map<std::pair<std::string_view, std::string_view>, size_t> last;
  spec.each("topologySpreadConstraints", [&](const Checked& c, size_t i) {
    last[{c.text("topologyKey"), c.text("whenUnsatisfiable")}] = i;
  });
  spec.each("topologySpreadConstraints", [&](const Checked& c, size_t i) {
    std::string_view key = c.text("topologyKey"), action = c.text("whenUnsatisfiable");
    if (c.number("maxSkew") <= 0) c.invalid("maxSkew", "must be greater than 0");
    if (c.has("minDomains") && action != "DoNotSchedule")
      c.invalid("minDomains", "needs whenUnsatisfiable: DoNotSchedule");
    if (last[{key, action}] > i) {
      c.errors()->duplicate(c.path("{topologyKey, whenUnsatisfiable}"),
                            json::value(std::string(key) + ", " + std::string(action)));
    }
    check_label_selector(c.at("labelSelector"));
    check_label_keys(c, "matchLabelKeys", true);
  });
}

void check_gates(const Checked& spec) {
  std::set<std::string_view> names;
  spec.each("schedulingGates", [&](const Checked& gate, size_t) {
    if (!names.insert(gate.text("name")).second) gate.duplicate("");
  });
}

}  // namespace

void check_label_map(const Checked& c, std::string_view key) {
  const json::object& labels = object_in(c.value(), key);
  if (!labels.empty()) check_labels(labels, c.path(key), c.errors());
}

void check_label_selector(const Checked& selector) {
  check_label_map(selector, "matchLabels");
  selector.each("matchExpressions", [](const Checked& requirement, size_t) {
    std::string_view op = requirement.text("operator");
    bool known = op == "In" || op == "NotIn" || op == "Exists" || op == "DoesNotExist";
    if (!op.empty() && !known)
      requirement.invalid("operator", "must be In, NotIn, Exists or DoesNotExist");
    if (!requirement.text("key").empty())
      requirement.match("key", validation::check_qualified_name);
    if (known) check_value_count(requirement);
    requirement.match_each("values", validation::check_label_value);
  });
}

void check_node_selector(const Checked& selector) {
  selector.each("nodeSelectorTerms",
                [](const Checked& term, size_t) { check_node_term(term, true); });
}

void check_tolerations(const Checked& c) {
  c.each("tolerations", [](const Checked& t, size_t) { check_toleration(t); });
}

void check_scheduling(const Checked& spec) {
  check_label_map(spec, "nodeSelector");
  if (spec.has("affinity")) {
    const Checked affinity = spec.at("affinity");
    check_node_affinity(affinity.at("nodeAffinity"));
    check_pod_affinity(affinity.at("podAffinity"));
    check_pod_affinity(affinity.at("podAntiAffinity"));
  }
  check_tolerations(spec);
  check_spread(spec);
  check_gates(spec);
}

}  // namespace kubus::store::kinds
