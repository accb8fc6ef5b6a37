// Node: address ranges of its Pods, and taints.
#include <algorithm>

#include "schemas/lib/codec/value_set.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kNotReady = "node.kubernetes.io/not-ready";
constexpr std::string_view kUninitialized = "node.cloudprovider.kubernetes.io/uninitialized";

void check_port_assignments(const json::object& annotations, FieldErrors* errors) {
  for (const auto& [key, value] : annotations) {
    const std::string name(key);
    if (!name.starts_with(machine_ports::kAssignmentPrefix) ||
        machine_ports::assignment_in(name, text_of(value)))
      continue;
    errors->invalid("metadata.annotations[" + name + "]", value,
                    "write it like ports.kubus.io/80-TCP=machine, or name a workload like "
                    "ports.kubus.io/80-TCP=NAMESPACE/deployment/NAME");
  }
}

class Node final : public KindBehaviour {
 public:
  // The status stays: kubelets register with it.
  void prepare_create(Context& ctx, json::object& object) const override {
    json::array& taints = make_array(make_object(object, "spec"), "taints");
    auto add = [&](std::string_view key) {
      bool there = std::any_of(taints.begin(), taints.end(), [&](const json::value& t) {
        return text_in(object_of(t), "key") == key &&
               text_in(object_of(t), "effect") == "NoSchedule";
      });
      if (!there) taints.push_back(json::object{{"key", key}, {"effect", "NoSchedule"}});
    };
    // No Pod is scheduled to a node before it is ready.
    add(kNotReady);
    if (ctx.cloud_provider) add(kUninitialized);
  }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    const json::array& ranges = array_in(spec, "podCIDRs");
    std::string first(text_in(spec, "podCIDR"));
    if (!first.empty() && (ranges.empty() || text_of(ranges[0]) != first)) {
      // Old clients know the single field only.
      spec["podCIDRs"] = json::array{json::value(first)};
    } else if (first.empty() && !ranges.empty()) {
      json::value value = ranges[0];
      spec["podCIDR"] = std::move(value);
    }
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    check_ranges(array_in(spec, "podCIDRs"), errors);
    check_taints(array_in(spec, "taints"), errors);
    check_port_assignments(object_in(object_in(object, "metadata"), "annotations"), errors);
    for (const char* key : {"capacity", "allocatable"})
      check_amounts(object_in(object_in(object, "status"), key), joined("status", key), errors);
    if (before == nullptr) return;
    const json::object& old = object_in(*before, "spec");
    if (has(old, "podCIDR") && !(same(old, spec, "podCIDR") && same(old, spec, "podCIDRs"))) {
      errors->forbidden("spec.podCIDRs", "cannot change once it is set");
    }
    if (has(old, "providerID") && !same(old, spec, "providerID")) {
      errors->forbidden("spec.providerID", "cannot change once it is set");
    }
    if (!same(old, spec, "externalID")) errors->forbidden("spec.externalID", "cannot change");
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const json::object& status = object_in(after, "status");
    for (const char* key : {"capacity", "allocatable"})
      check_amounts(object_in(status, key), joined("status", key), errors);
    const json::array& addresses = array_in(status, "addresses");
    codec::ValueSet seen;
    for (size_t i = 0; i < addresses.size(); ++i) {
      if (!seen.insert(addresses[i]))
        errors->duplicate(indexed("status.addresses", i), addresses[i]);
    }
  }

  void allocate(Context& ctx, const json::object* before, json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr && has(object_in(*before, "spec"), "podCIDR")) return;
    json::object& spec = make_object(object, "spec");
    const json::array& requested = array_in(spec, "podCIDRs");
    if (requested.empty()) return choose_ranges(ctx.allocator, spec);
    // The operator manages ranges outside that of the cluster.
    for (size_t i = 0; i < requested.size(); ++i) {
      std::string network(text_of(requested[i]));
      if (ctx.allocator.claim_pod_cidr(ip::family_of(network), &network) !=
          Allocator::Outcome::kTaken)
        continue;
      errors->invalid(i == 0 ? "spec.podCIDR" : indexed("spec.podCIDRs", i), requested[i],
                      "another node has this range");
    }
  }

  void release(Context& ctx, const json::object& object) const override {
    const json::object& spec = object_in(object, "spec");
    for (const json::value& network : array_in(spec, "podCIDRs"))
      ctx.allocator.release_pod_cidr(text_of(network));
  }

  // Clients expect this path for taints.
  void restate(Cause* cause) const override {
    if (cause->field.compare(0, 11, "spec.taints") == 0)
      cause->field = "metadata" + cause->field.substr(4);
  }

 private:
  // One range of each of the cluster's families. If one has none left, the node gets none at all
  // and its Pods wait.
  static void choose_ranges(Allocator& allocator, json::object& spec) {
    json::array chosen;
    for (ip::Family family : ip::kFamilies) {
      std::string network;
      Allocator::Outcome outcome = allocator.claim_pod_cidr(family, &network);
      if (outcome == Allocator::Outcome::kOk) chosen.emplace_back(network);
      if (outcome != Allocator::Outcome::kExhausted) continue;
      for (const json::value& other : chosen) allocator.release_pod_cidr(text_of(other));
      return;
    }
    if (chosen.empty()) return;
    spec["podCIDR"] = chosen[0];
    spec["podCIDRs"] = std::move(chosen);
  }

  static void check_ranges(const json::array& ranges, FieldErrors* errors) {
    codec::ValueSet seen;
    for (size_t i = 0; i < ranges.size(); ++i) {
      std::string path = indexed("spec.podCIDRs", i);
      std::string wrong = validation::check_cidr(text_of(ranges[i]));
      if (!wrong.empty()) errors->invalid(path, ranges[i], wrong);
      if (!seen.insert(ranges[i])) errors->duplicate(path, ranges[i]);
    }
    if (ranges.size() < 2) return;
    auto is_six = [&](size_t i) { return validation::is_ipv6(text_of(ranges[i])); };
    if (ranges.size() > 2 || is_six(0) == is_six(1))
      errors->invalid("spec.podCIDRs", ranges, "at most one range of each family is allowed");
  }

  static void check_amounts(const json::object& amounts, const std::string& path,
                            FieldErrors* errors) {
    for (const auto& [name, v] : amounts) {
      std::optional<Quantity> amount = Quantity::parse(text_of(v));
      if (amount && *amount < Quantity())
        errors->invalid(joined(path, name), v, "must not be negative");
    }
  }

  static void check_taints(const json::array& taints, FieldErrors* errors) {
    codec::ValueSet seen;
    for (size_t i = 0; i < taints.size(); ++i) {
      const json::object& taint = object_of(taints[i]);
      std::string path = indexed("metadata.taints", i);
      std::string_view key = text_in(taint, "key");
      std::string wrong = validation::check_qualified_name(key);
      if (!wrong.empty()) errors->invalid(joined(path, "key"), json::value(key), wrong);
      wrong = validation::check_label_value(text_in(taint, "value"));
      if (!wrong.empty())
        errors->invalid(joined(path, "value"), json::value(text_in(taint, "value")), wrong);
      if (!seen.insert(json::array{key, text_in(taint, "effect")}))
        errors->duplicate(path, taints[i]);
    }
  }
};

}  // namespace

KUBUS_KIND("", Node, Node);

}  // namespace kubus::store::kinds
