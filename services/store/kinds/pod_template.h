// What Pods and the templates of workloads share besides the rules in pod_rules.h.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

// Defaults that depend on other fields: pull policies by image, volume sources, account names. Runs
// before the schema's defaults.
void default_pod_spec(json::object& spec);
// The same for Pods alone, not for templates: requests by limits, ports of the node.
void default_pod(json::object& spec);
// Completes the CPU and memory in spec.resources from the containers. Only for new Pods: in a
// stored one, that would be a resize.
void default_new_pod_resources(json::object& spec);

// The same for the field "template" of a workload's spec. Creates it if it is absent.
void default_template(json::object& spec);

// Reports a workload's selector and template: the selector must exist, not be empty and match the
// template's labels; the template's Pods always restart. `what`: "deployment".
void check_workload_template(const json::object& spec, std::string_view what, FieldErrors* errors);
// The parts of that, for workloads with other rules. `spec` has fields "selector" and "template".
// The first two return false if the selector is malformed.
bool check_selector(const Checked& spec, std::string_view what);
bool check_selector_matches(const Checked& spec);
void check_template(const Checked& tmpl);
void check_always_restarts(const Checked& tmpl, std::string_view what);
// Whether a well-formed selector (null: none) selects Pods with these labels.
bool selects(const json::value* selector, const json::object& labels);
// Reports a changed spec.selector.
void check_selector_kept(const json::object& before, const json::object& after,
                         FieldErrors* errors);
// Reports what is neither a port number nor a port's name, with one error for each broken rule.
void check_int_or_port_name(const json::value& v, const std::string& path, FieldErrors* errors);
// Rewrites an error of the schema's rules for a PodSpec as clients expect it.
void restate_pod_cause(Cause* cause);

}  // namespace kubus::store::kinds
