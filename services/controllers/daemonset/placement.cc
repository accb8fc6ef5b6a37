#include "services/controllers/daemonset/placement.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <optional>

#include "schemas/apps/v1/daemonset_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/pods/os.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pods.h"
#include "services/controllers/taints.h"
#include "services/controllers/values.h"

namespace kubus::controllers::daemonset {
namespace {

namespace json = boost::json;
using core::v1::NodeSelectorRequirement;
using core::v1::NodeSelectorTerm;
using core::v1::PodSpec;

constexpr std::string_view kNodeName = "metadata.name";

// The taints that Pods of DaemonSets tolerate without a toleration in the template.
struct ToleratedTaint {
  std::string_view key, effect;
  bool host_network_only = false;
};
constexpr ToleratedTaint kTolerated[] = {
    {"node.kubernetes.io/not-ready", "NoExecute"},
    {"node.kubernetes.io/unreachable", "NoExecute"},
    {"node.kubernetes.io/disk-pressure", "NoSchedule"},
    {"node.kubernetes.io/memory-pressure", "NoSchedule"},
    {"node.kubernetes.io/pid-pressure", "NoSchedule"},
    {"node.kubernetes.io/unschedulable", "NoSchedule"},
    {"node.kubernetes.io/network-unavailable", "NoSchedule", true}};

// ---- node affinity ----

bool meets(const NodeSelectorRequirement& r, std::optional<std::string_view> value) {
  std::string_view op = text_of(r.operator_());
  const auto* values = r.values();
  bool in = value && values && std::any_of(values->begin(), values->end(), [&](const auto* v) {
              return text_of(v) == *value;
            });
  if (op == "In") return in;
  if (op == "NotIn") return !in;
  if (op == "Exists") return value.has_value();
  if (op == "DoesNotExist") return !value;
  if (!value || !values || values->size() != 1) return false;
  auto number = parse_integer<int64_t>(*value),
       bound = parse_integer<int64_t>(text_of(values->Get(0)));
  return number && bound && (op == "Gt" ? *number > *bound : op == "Lt" && *number < *bound);
}

bool meets(const NodeSelectorTerm& term, const Object& node) {
  const auto *labels = term.match_expressions(), *fields = term.match_fields();
  bool empty = (!labels || labels->size() == 0) && (!fields || fields->size() == 0);
  if (empty) return false;
  bool by_label = !labels || std::all_of(labels->begin(), labels->end(), [&](const auto* r) {
    return meets(*r, node.label(text_of(r->key())));
  });
  return by_label && (!fields || std::all_of(fields->begin(), fields->end(), [&](const auto* r) {
           return text_of(r->key()) == kNodeName && meets(*r, node.name());
         }));
}

const core::v1::NodeSelector* required_affinity(const PodSpec& spec) {
  const auto* affinity = spec.affinity() ? spec.affinity()->node_affinity() : nullptr;
  return affinity ? affinity->required_during_scheduling_ignored_during_execution() : nullptr;
}

bool selects(const PodSpec& spec, const Object& node) {
  std::string_view name = text_of(spec.node_name());
  if (!name.empty() && name != node.name()) return false;
  if (!pods::fits_os(spec, node.label(pods::kOsLabel).value_or(""))) return false;
  if (const auto* labels = spec.node_selector()) {
    for (const auto* l : *labels) {
      if (node.label(text_of(l->key())) != text_of(l->value())) return false;
    }
  }
  const auto* required = required_affinity(spec);
  if (!required) return true;
  const auto* terms = required->node_selector_terms();
  return terms &&
         std::any_of(terms->begin(), terms->end(), [&](const auto* t) { return meets(*t, node); });
}

// ---- taints ----

bool tolerates_taint(const PodSpec& spec, const core::v1::Taint& taint) {
  std::string_view key = text_of(taint.key()), effect = text_of(taint.effect());
  for (const ToleratedTaint& t : kTolerated) {
    bool applies = !t.host_network_only || spec.host_network().value_or(false);
    if (applies && t.key == key && t.effect == effect) return true;
  }
  const auto* all = spec.tolerations();
  return all && std::any_of(all->begin(), all->end(), [&](const auto* t) {
           return tolerates(*t, key, text_of(taint.value()), effect);
         });
}

json::array tolerations_of(const json::object& spec) {
  json::array out = array_in(spec, "tolerations");
  for (const ToleratedTaint& t : kTolerated) {
    if (t.host_network_only && !flag_in(spec, "hostNetwork")) continue;
    json::value added = json::object{{"key", t.key}, {"operator", "Exists"}, {"effect", t.effect}};
    if (std::find(out.begin(), out.end(), added) == out.end()) out.push_back(std::move(added));
  }
  return out;
}

}  // namespace

Fit fit_of(const Object& set, const Object& node) {
  const auto* set_spec = set.as<apps::v1::DaemonSet>()->spec();
  const auto* pod_template = set_spec ? set_spec->template_() : nullptr;
  const PodSpec* spec = pod_template ? pod_template->spec() : nullptr;
  if (!spec || !selects(*spec, node)) return Fit::kNone;
  // With any other obstacle the Pod is created, and stays Pending with the scheduler's reason.
  if (guests::is_guest(node) && !guests::accepts_guests(spec)) return Fit::kNone;
  const auto* node_spec = node.as<core::v1::Node>()->spec();
  const auto* taints = node_spec ? node_spec->taints() : nullptr;
  Fit out = Fit::kRun;
  for (flatbuffers::uoffset_t i = 0; taints && i < taints->size(); ++i) {
    const core::v1::Taint& taint = *taints->Get(i);
    std::string_view effect = text_of(taint.effect());
    if (effect == "PreferNoSchedule" || tolerates_taint(*spec, taint)) continue;
    if (effect == "NoExecute") return Fit::kNone;
    out = Fit::kKeep;
  }
  return out;
}

json::object pod_for(const Object& set, const json::object& value,
                     const revisions::Version& version, const std::string& node,
                     const std::string& name) {
  const json::object& pod_template = object_in(object_in(value, "spec"), "template");
  json::object pod = pod_from_template(set, pod_template, name);
  json::object& meta = pod["metadata"].as_object();
  json::object labels = object_in(meta, "labels");
  labels[revisions::kPodLabel] = version.hash();
  meta["labels"] = std::move(labels);
  json::object& spec = pod["spec"].as_object();
  json::object field = {
      {"key", kNodeName}, {"operator", "In"}, {"values", json::array{json::string(node)}}};
  json::object term = {{"matchFields", json::array{std::move(field)}}};
  // The node fulfils the terms of the template, of which one suffices.
  json::object affinity = object_in(spec, "affinity");
  json::object node_affinity = object_in(affinity, "nodeAffinity");
  node_affinity["requiredDuringSchedulingIgnoredDuringExecution"] =
      json::object{{"nodeSelectorTerms", json::array{std::move(term)}}};
  affinity["nodeAffinity"] = std::move(node_affinity);
  spec["affinity"] = std::move(affinity);
  spec["tolerations"] = tolerations_of(spec);
  return pod;
}

std::string_view target_of(const Object& pod) {
  if (std::string_view node = node_of(pod); !node.empty()) return node;
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  const auto* required = spec ? required_affinity(*spec) : nullptr;
  if (!required || !required->node_selector_terms()) return "";
  for (const auto* term : *required->node_selector_terms()) {
    if (!term->match_fields()) continue;
    for (const auto* r : *term->match_fields()) {
      bool one = r->values() && r->values()->size() == 1 && text_of(r->operator_()) == "In";
      if (one && text_of(r->key()) == kNodeName) return text_of(r->values()->Get(0));
    }
  }
  return "";
}

}  // namespace kubus::controllers::daemonset
