#include "services/common/kinds/admission/confined.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/admission/security.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::confinement {
namespace {

namespace json = boost::json;
using Violations = std::vector<Violation>;

void check_port(const char* field, int64_t port, Violations* out) {
  constexpr int64_t kFirstFreePort = 1024;
  if (port > 0 && port < kFirstFreePort)
    out->push_back({Rule::kLowPorts, field, std::to_string(port)});
}

std::vector<const json::value*> containers_of(const json::object& spec) {
  std::vector<const json::value*> out;
  for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const json::value& container : array_in(spec, list)) out.push_back(&container);
  }
  return out;
}

// The node sends these requests, so no rule of the Pod's network applies. Even 127.0.0.1, which Pod
// Security allows, is the machine.
void check_probed_hosts(const json::value& container, Violations* out) {
  const json::object& hooks = object_in(container, "lifecycle");
  for (const json::object* handler :
       {&object_in(container, "livenessProbe"), &object_in(container, "readinessProbe"),
        &object_in(container, "startupProbe"), &object_in(hooks, "postStart"),
        &object_in(hooks, "preStop")}) {
    for (const char* action : {"httpGet", "tcpSocket"}) {
      const std::string host = string_in(object_in(*handler, action), "host");
      if (!host.empty()) out->push_back({Rule::kNetwork, "host of a probe or hook", host});
    }
  }
}

// Many Compose files read the machine's time zone, which is no secret.
bool is_time_zone(std::string_view path) {
  return path == "/etc/localtime" || path == "/etc/timezone";
}

// Pod Security allows NFS and the like, but a node mounts those with its own address and rights,
// and so would also mount the directory of another namespace's claim.
void check_volumes(const json::object& spec, Violations* out) {
  static const std::set<std::string_view> kAllowed{
      "name",  "configMap", "csi",       "downwardAPI",           "emptyDir",
      "image", "ephemeral", "projected", "persistentVolumeClaim", "secret"};
  std::set<std::string_view> written;
  for (const json::value* container : containers_of(spec)) {
    for (const json::value& mount : array_in(container, "volumeMounts")) {
      if (!flag_in(mount, "readOnly")) written.insert(text_in(mount, "name"));
    }
  }
  for (const json::value& volume : array_in(spec, "volumes")) {
    for (const auto& [type, source] : store::kinds::object_of(volume)) {
      if (kAllowed.contains(type)) continue;
      if (type != "hostPath") {
        out->push_back({Rule::kMachine, kVolumeType, std::string(type)});
      } else if (!is_time_zone(text_in(source, "path")) ||
                 written.contains(text_in(volume, "name"))) {
        out->push_back({Rule::kMachine, kHostPath, string_in(source, "path")});
      }
    }
  }
}

void check_pod(const json::object& pod, Violations* out) {
  const json::object& spec = object_in(pod, "spec");
  for (auto& [reason, detail] : store::kinds::find_violations(
           {store::kinds::SecurityPolicy::kBaseline}, object_in(pod, "metadata"), spec)) {
    const bool has_own_check =
        reason == kHostPort || reason == kHostPath || reason == "hostProbesOrHostLifecycle";
    if (!has_own_check) out->push_back({Rule::kMachine, std::move(reason), std::move(detail)});
  }
  check_volumes(spec, out);
  const char* port_of_node = flag_in(spec, "hostNetwork") ? "containerPort" : "hostPort";
  for (const json::value* container : containers_of(spec)) {
    check_probed_hosts(*container, out);
    for (const json::value& port : array_in(container, "ports"))
      check_port(kHostPort, number_in(port, port_of_node), out);
  }
  if (const std::string name = string_in(spec, "priorityClassName"); name.starts_with("system-"))
    out->push_back({Rule::kPriorities, "priorityClassName", name});
  for (const json::value& toleration : array_in(spec, "tolerations")) {
    if (text_in(toleration, "key") == guests::kMark)
      out->push_back({Rule::kNetwork, "toleration of guests", std::string(guests::kMark)});
  }
}

// A Pod's anti-affinity also keeps the Pods that it selects off its node.
void check_anti_affinity(const json::object& spec, std::string_view ns, Violations* out) {
  const json::object& anti = object_in(object_in(spec, "affinity"), "podAntiAffinity");
  for (const json::value& term : array_in(anti, "requiredDuringSchedulingIgnoredDuringExecution")) {
    if (value_in(term, "namespaceSelector").is_object())
      out->push_back({Rule::kResources, "required podAntiAffinity", "namespaceSelector"});
    for (const json::value& other : array_in(term, "namespaces")) {
      if (const std::string_view name = store::kinds::text_of(other); name != ns)
        out->push_back({Rule::kResources, "required podAntiAffinity", std::string(name)});
    }
  }
}

void check_address(std::string field, std::string_view address, Violations* out) {
  if (!address.empty()) out->push_back({Rule::kAddresses, std::move(field), std::string(address)});
}

bool gets_addresses_of_nodes(const json::object& spec, const json::object& settings) {
  const std::string_view its_class = text_in(spec, "loadBalancerClass");
  return text_in(spec, "type") == "LoadBalancer" && flag_in(settings, "loadBalancerOnNodes") &&
         text_in(settings, "loadBalancerRange").empty() &&
         (its_class.empty() ? text_in(settings, "cloudProvider").empty()
                            : its_class == "kubus.io/local");
}

void check_service(const json::object& service, const json::object& settings, Violations* out) {
  const json::object& spec = object_in(service, "spec");
  for (const json::value& address : array_in(spec, "externalIPs"))
    check_address("spec.externalIPs", store::kinds::text_of(address), out);
  check_address("spec.loadBalancerIP", text_in(spec, "loadBalancerIP"), out);
  // MetalLB and kube-vip read the same request from an annotation.
  for (const auto& [key, value] : object_in(object_in(service, "metadata"), "annotations")) {
    if (key.ends_with("/loadBalancerIPs") || key.ends_with("/loadbalancerIPs"))
      check_address(std::string(key), store::kinds::text_of(value), out);
  }
  for (const json::value& port : array_in(spec, "ports")) {
    check_port("nodePort", number_in(port, "nodePort"), out);
    if (gets_addresses_of_nodes(spec, settings))
      check_port("port of a load balancer on the nodes", number_in(port, "port"), out);
  }
}

void check_gateway(const json::object& gateway, Violations* out) {
  const json::object& spec = object_in(gateway, "spec");
  for (const json::value& address : array_in(spec, "addresses"))
    check_address("spec.addresses", text_in(address, "value"), out);
  const json::object& annotations = object_in(object_in(gateway, "metadata"), "annotations");
  if (text_in(annotations, "kubus.io/own-addresses") == "true" &&
      array_in(spec, "addresses").empty())
    return;
  for (const json::value& listener : array_in(spec, "listeners"))
    check_port("port of a listener", number_in(listener, "port"), out);
}

std::string_view explanation_of(Rule rule) {
  if (rule == Rule::kLowPorts) {
    return "It gets no port of a machine below 1024: use a higher port, or publish a site with an "
           "Ingress, which is `x-kubus-domain: HOST` in a Compose file";
  }
  if (rule == Rule::kAddresses)
    return "It can't choose addresses; to reach an outside server, connect to it directly";
  if (rule == Rule::kPriorities) return "It can't use the system's priorities";
  if (rule == Rule::kNetwork) return "Neither a node nor a guest connects on its behalf";
  if (rule == Rule::kResources)
    return "Its Pods can't keep others off a node; to choose a node, use a nodeSelector";
  return "Its Pods can't reach into the machine";
}

}  // namespace

const json::object* template_in(const schema::KindInfo& kind, const json::object& object) {
  if (kind.group.empty() && kind.builtin_resource() == "pods") return &object;
  if (kind.group.empty() && kind.builtin_resource() == "podtemplates")
    return &object_in(object, "template");
  const json::object& spec = object_in(object, "spec");
  const json::object& job = object_in(object_in(spec, "jobTemplate"), "spec");
  const bool cron = kind.group == "batch" && kind.builtin_resource() == "cronjobs";
  const bool workload = cron || kind.group == "apps" || kind.group == "batch" ||
                        kind.builtin_resource() == "replicationcontrollers";
  return workload ? value_in(cron ? job : spec, "template").if_object() : nullptr;
}

Violations violations_of(const Object& ns, const schema::KindInfo& kind, const json::object& object,
                         const json::object& settings) {
  Violations out;
  if (!is_confined(ns)) return out;
  if (const json::object* pod = template_in(kind, object)) {
    check_pod(*pod, &out);
    check_anti_affinity(object_in(*pod, "spec"), ns.name(), &out);
    // Its Pods would bypass the scheduler, and take their room back after each preemption.
    const std::string node = string_in(object_in(*pod, "spec"), "nodeName");
    if (pod != &object && !node.empty()) out.push_back({Rule::kResources, "nodeName", node});
  }
  if (kind.builtin_resource() == "services") check_service(object, settings, &out);
  if (kind.builtin_resource() == "gateways") check_gateway(object, &out);
  std::erase_if(out, [&](const Violation& one) { return !binds(ns, one.rule); });
  return out;
}

std::string describe(const Violation& violation) {
  return printable(fmt::format("{} ({})", violation.reason, violation.detail));
}

std::string refusal_text(std::string_view ns, const Violations& violations) {
  constexpr size_t kMaxNamed = 8;
  KUBUS_CHECK(!violations.empty());
  const Rule rule = violations.front().rule;
  std::set<std::string> named;
  std::set<std::string_view> other_rules;
  for (const Violation& one : violations) {
    if (one.rule != rule) other_rules.insert(name_of(one.rule));
    if (one.rule == rule && named.size() < kMaxNamed) named.insert(describe(one));
  }
  const std::string others =
      other_rules.empty() ? "" : fmt::format(". It also breaks: {}", fmt::join(other_rules, ", "));
  const Violation& first = violations.front();
  return fmt::format("the namespace {} is confined, and refuses {}. {}. {}{}", ns,
                     fmt::join(named, ", "),
                     first.reason == kHostPath && is_time_zone(first.detail)
                         ? "Mount the time zone read-only, which is `:ro` in a Compose file"
                         : explanation_of(rule),
                     how_to_lift(ns, rule), others);
}

}  // namespace kubus::confinement
