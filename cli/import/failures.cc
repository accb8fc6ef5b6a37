#include "cli/import/failures.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "cli/import/holds.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/nginx/annotations.h"
#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::cli::moving {
namespace {

void check_ingress(const Step& step, std::set<std::string>* warnings) {
  std::map<std::string_view, std::string_view> all;
  const json::object& annotations = object_in(value_in(step.manifest, "metadata"), "annotations");
  for (const auto& entry : annotations) all[entry.key()] = text_in(annotations, entry.key());
  for (const nginx::Warning& w : nginx::read_annotations(all, step.item->object.ns()).warnings) {
    if (w.closes)
      warnings->insert(
          fmt::format("{}: the annotation {} {}", step.item->name(), w.annotation, w.text));
  }
}

// Returns whether the Pod's selector and affinity accept a node. True if that can't be known.
bool finds_node(const json::object& spec, const Inventory& here) {
  const schema::KindInfo& pods = schema::builtin_kind("", "pods");
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_value(
      pods, json::object{{"metadata", {{"name", "trial"}}}, {"spec", spec}}, &problems);
  auto pod = bytes ? Object::from(pods, Payload(*std::move(bytes))) : std::nullopt;
  std::vector<const Item*> known = here.starting_with("nodes/");
  if (!pod || known.empty()) return true;
  return std::ranges::any_of(known, [&](const Item* node) {
    scheduler::Snapshot nodes;
    scheduler::Row row = nodes.set_node(node->object).row;
    scheduler::Demands demands;
    auto demand = demands.of(*pod, nodes.names(), nodes.pod_groups());
    return scheduler::matches_node_affinity(*demand, {nodes, row});
  });
}

void check_workload(const Step& step, const Inventory& here, const std::set<std::string>& coming,
                    std::set<std::string>* warnings) {
  const Item& item = *step.item;
  json::object spec;
  if (const json::object* own =
          pod_spec_in(item.resource(), value_in(step.manifest, "spec")).if_object())
    spec = *own;
  make_object(spec, "nodeSelector").erase(kHeld);
  if (!finds_node(spec, here)) {
    std::string selector = json::serialize(spec["nodeSelector"]);
    warnings->insert(fmt::format(
        "{} fits on no node here, because of its {}; label a node, or change the workload",
        item.name(),
        object_in(spec, "nodeSelector").empty() ? "node affinity" : "node selector " + selector));
  }
  for (auto [field, resource] : {std::pair("runtimeClassName", "runtimeclasses.node.k8s.io"),
                                 {"priorityClassName", "priorityclasses.scheduling.k8s.io"}}) {
    std::string_view name = text_in(spec, field);
    std::string key = fmt::format("{}/{}", resource, name);
    if (name.empty() || coming.contains(key) || here.find(key) != nullptr) continue;
    warnings->insert(fmt::format("{} gets no Pods until you create {}", item.name(), key));
  }
}

}  // namespace

void warn_of_failures(const Inventory& here, ImportPlan* plan) {
  std::set<std::string> coming;
  for (const Step& step : plan->steps) {
    if (step.is_new()) coming.insert(step.item->name());
  }
  for (const Step& step : plan->steps) {
    if (!step.is_new()) continue;
    if (step.item->resource() == "ingresses") check_ingress(step, &plan->warnings);
    if (is_workload(step.item->resource())) check_workload(step, here, coming, &plan->warnings);
  }
}

}  // namespace kubus::cli::moving
