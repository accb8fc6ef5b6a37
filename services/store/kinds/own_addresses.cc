#include "services/store/kinds/own_addresses.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::store::kinds {
namespace {

bool is_visitors_port(int64_t port) {
  constexpr int64_t kHttp = 80, kHttps = 443;
  return port == kHttp || port == kHttps;
}

// The usual ones, as in docs/concepts/ports.md.
bool is_control_plane_port(int64_t port) {
  static const std::set<int64_t> kPorts{4223, 4224, 4225, 4226,  4227,
                                        4229, 4230, 6443, 10250, 10270};
  return kPorts.contains(port);
}

std::string visitors_address(const Context& ctx) {
  auto found = ctx.lookup.get(settings::key());
  return found ? string_in(settings::spec_of(*found), "ingressAddress") : "";
}

struct ExternalPort {
  std::string address;
  int64_t port = 0;
  auto operator<=>(const ExternalPort&) const = default;
};

std::set<ExternalPort> external_tcp_ports(const json::object& service) {
  std::set<ExternalPort> out;
  const json::object& spec = object_in(service, "spec");
  for (const json::value& port : array_in(spec, "ports")) {
    if (text_in(port, "protocol") != "TCP") continue;
    int64_t number = number_in(port, "port");
    if (!is_visitors_port(number) && !is_control_plane_port(number)) continue;
    for (const json::value& address : array_in(spec, "externalIPs"))
      out.insert({std::string(address.as_string()), number});
  }
  return out;
}

bool is_privileged_namespace(const Context& ctx) {
  auto ns = ctx.lookup.get({&schema::builtin_kind("", "namespaces"), "", std::string(ctx.ns)});
  return ns && ns->label("pod-security.kubernetes.io/enforce") == "privileged";
}

// Returns the owners of those `addresses` that have one. An address of both the API and a node
// belongs to the API. Decoding Nodes is slow, so it ends as soon as all are found.
std::map<std::string, AddressOwner> address_owners(const Context& ctx,
                                                   std::set<std::string> addresses) {
  std::map<std::string, AddressOwner> owners;
  auto found = [&](std::string_view address, const AddressOwner& owner) {
    if (addresses.erase(std::string(address)) > 0) owners.emplace(address, owner);
  };
  if (auto api =
          ctx.lookup.get({&schema::builtin_kind("", "endpoints"), "default", "kubernetes"})) {
    const json::value endpoints = codec::to_value(api->kind(), api->bytes());
    for (const json::value& subset : array_in(endpoints, "subsets")) {
      for (const json::value& one : array_in(subset, "addresses"))
        found(text_in(one, "ip"), {"the API", true});
    }
  }
  if (addresses.empty()) return owners;
  for (const Object& node : ctx.lookup.all(schema::builtin_kind("", "nodes"))) {
    const json::value status = codec::part_to_value(node.kind(), node.bytes(), "status");
    const AddressOwner owner{"node/" + std::string(node.name()),
                             node.label(control_plane::kRole).has_value(), true};
    for (const json::value& one : array_in(status, "addresses"))
      found(text_in(one, "address"), owner);
    if (addresses.empty()) break;
  }
  return owners;
}

// Visitors also come to the address of each node that serves Ingresses, and to the API's.
bool serves_visitors(const Context& ctx, const std::string& address, const AddressOwner& owner) {
  const std::string prefix(requests::kServingLeasePrefix);
  const KindInfo& leases = schema::builtin_kind("coordination.k8s.io", "leases");
  if (owner.is_node) return ctx.lookup.get({&leases, "kube-system", prefix + address}).has_value();
  return std::ranges::any_of(ctx.lookup.in(leases, "kube-system"),
                             [&](const Object& lease) { return lease.name().starts_with(prefix); });
}

bool takes_visitors(const Context& ctx, const json::value& port) {
  if (!is_visitors_port(number_in(port, "hostPort")) || text_in(port, "protocol") != "TCP")
    return false;
  const std::string address = visitors_address(ctx);
  std::string_view own = text_in(port, "hostIP");
  return !address.empty() && (own.empty() || own == "0.0.0.0" || own == address);
}

// Compose recognizes the cause.
Error port_refusal(const Context& ctx, const json::object& object, const char* field,
                   const std::string& why) {
  Error out = forbidden(ctx.kind, object, std::string(field) + ": " + why);
  out.causes.push_back({std::string(machine_ports::kRefusalReason), why, field});
  return out;
}

// Returns the refusal of the first use whose port belongs to the machine or another namespace.
std::string refusal_on(const Object& node, const machine_ports::Uses& uses) {
  if (uses.empty()) return "";
  const auto record = machine_ports::Record::of(node);
  for (const machine_ports::Use& use : uses) {
    if (const auto owner = record.foreign_obstacle_to(use))
      return "on node " + std::string(node.name()) + ", " + machine_ports::refusal_by(*owner);
  }
  return "";
}

Status check_uses(const Context& ctx, const json::object& object, const char* field,
                  const machine_ports::Uses& uses, const Object& node) {
  const std::string why = refusal_on(node, uses);
  return why.empty() ? Status() : port_refusal(ctx, object, field, why);
}

// Node ports are on all nodes, so no Node lists them.
Status check_node_ports(const Context& ctx, const json::object& pod,
                        const machine_ports::Uses& uses) {
  const auto cluster = ctx.lookup.get(settings::key());
  if (!cluster || !flag_in(settings::spec_of(*cluster), "exclusivePorts")) return {};
  for (const Object& service : ctx.lookup.all(schema::builtin_kind("", "services"))) {
    const auto* spec = service.as<core::v1::Service>()->spec();
    if (spec == nullptr || service.ns() == ctx.ns) continue;
    for (const auto* port : Elements(spec->ports())) {
      const machine_ports::Use held{port->node_port().value_or(0), string_of(port->protocol()), "",
                                    fmt::format("{}/service/{}", service.ns(), service.name())};
      if (std::ranges::any_of(uses, [&](const auto& use) { return use.overlaps(held); }))
        return port_refusal(ctx, pod, "hostPort", machine_ports::refusal_by(held));
    }
  }
  return {};
}

Status check_owners_of_external_ips(const Context& ctx, const json::object* before,
                                    const json::object& service) {
  const json::object& spec = object_in(service, "spec");
  if (array_in(spec, "externalIPs").empty()) return {};
  const json::object old = before != nullptr ? object_in(*before, "spec") : json::object();
  if (spec == old) return {};
  const std::string owner = std::string(ctx.ns) + "/service/";
  for (const Object& node : ctx.lookup.all(schema::builtin_kind("", "nodes"))) {
    auto uses = [&](const json::object& of) {
      return machine_ports::uses_at(of, machine_ports::external_addresses_on(of, node), owner);
    };
    machine_ports::Uses added = uses(spec);
    const machine_ports::Uses former = uses(old);
    const std::set<machine_ports::Use> known(former.begin(), former.end());
    std::erase_if(added, [&](const machine_ports::Use& use) { return known.contains(use); });
    if (Status s = check_uses(ctx, service, "spec.externalIPs", added, node); !s) return s;
  }
  return {};
}

}  // namespace

std::optional<AddressOwner> owner_of_address(const Context& ctx, std::string_view address) {
  const auto owners = address_owners(ctx, {std::string(address)});
  return owners.empty() ? std::nullopt : std::optional(owners.begin()->second);
}

Status check_external_ips(const Context& ctx, const json::object* before,
                          const json::object& service) {
  std::set<ExternalPort> added = external_tcp_ports(service);
  if (before != nullptr) {
    for (const ExternalPort& known : external_tcp_ports(*before)) added.erase(known);
  }
  if (added.empty()) return check_owners_of_external_ips(ctx, before, service);
  // A Service can have thousands of addresses, so these are read only once.
  std::set<std::string> addresses;
  for (const ExternalPort& one : added) addresses.insert(one.address);
  const auto owners = address_owners(ctx, std::move(addresses));
  const std::string visitors = visitors_address(ctx);
  for (const ExternalPort& one : added) {
    auto refusal = [&](const std::string& whose) {
      return forbidden(ctx.kind, service,
                       "spec.externalIPs: " + one.address + " with port " +
                           std::to_string(one.port) + " would take the traffic of " + whose);
    };
    if (is_visitors_port(one.port) && one.address == visitors) return refusal("all Ingresses");
    const auto owner = owners.find(one.address);
    if (owner == owners.end()) continue;
    if (is_visitors_port(one.port)) {
      if (!is_privileged_namespace(ctx) && serves_visitors(ctx, one.address, owner->second))
        return refusal("the Ingresses that are served there");
    } else if (owner->second.is_control_plane) {
      return refusal("the control plane");
    }
  }
  return check_owners_of_external_ips(ctx, before, service);
}

Status check_port_owners(const Context& ctx, const json::object& pod) {
  const json::object& spec = object_in(pod, "spec");
  const machine_ports::Uses uses = machine_ports::uses_in(spec, std::string(ctx.ns) + "/pod/");
  if (uses.empty()) return {};
  if (Status s = check_node_ports(ctx, pod, uses); !s) return s;
  const KindInfo& nodes = schema::builtin_kind("", "nodes");
  if (const std::string name = string_in(spec, "nodeName"); !name.empty())
    return check_uses(ctx, pod, "hostPort", uses,
                      ctx.lookup.get({&nodes, "", name}).value_or(Object()));
  if (!array_in(object_in(pod, "metadata"), "ownerReferences").empty()) return {};
  Status out;
  for (const Object& node : ctx.lookup.all(nodes)) {
    out = check_uses(ctx, pod, "hostPort", uses, node);
    if (out) break;
  }
  return out;
}

std::string refusal_of_node_port(const Context& ctx, int port, const std::string& protocol) {
  const machine_ports::Uses uses{{port, protocol, "", std::string(ctx.ns) + "/service/"}};
  for (const Object& node : ctx.lookup.all(schema::builtin_kind("", "nodes"))) {
    if (std::string why = refusal_on(node, uses); !why.empty()) return why;
  }
  return "";
}

Status check_visitors_ports(const Context& ctx, const json::object& pod) {
  for (const char* list : {"initContainers", "containers"}) {
    for (const json::value& container : array_in(object_in(pod, "spec"), list)) {
      for (const json::value& port : array_in(container, "ports")) {
        if (!takes_visitors(ctx, port) || is_privileged_namespace(ctx)) continue;
        const std::string why = fmt::format(
            "hostPort {} would take the traffic of all Ingresses at {}; use an Ingress, or set "
            "hostIP",
            number_in(port, "hostPort"), visitors_address(ctx));
        Error out = forbidden(ctx.kind, pod, why);
        out.causes.push_back({std::string(machine_ports::kRefusalReason), why, "hostPort"});
        return out;
      }
    }
  }
  return {};
}

}  // namespace kubus::store::kinds
