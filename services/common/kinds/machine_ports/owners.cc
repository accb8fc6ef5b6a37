#include "services/common/kinds/machine_ports/owners.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"

namespace kubus::machine_ports {
namespace {

constexpr std::string_view kAllAddresses = "*", kOnHostNetwork = "host-network";

std::string specific_address(std::string_view text) {
  const auto address = ip::parse_address(text);
  return address && address->number != 0 ? ip::text_of(*address) : "";
}

// Owners appear in Problems, and a Pod's reference to its controller can have any text.
bool is_object_name(std::string_view owner) {
  const auto parts = split_text(owner, '/');
  return parts.size() == 3 && std::ranges::count(parts, "") == 0 &&
         owner.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-./") == std::string::npos;
}

bool is_valid_use(const Use& use) {
  return use.port > 0 &&
         (use.protocol == "TCP" || use.protocol == "UDP" || use.protocol == "SCTP") &&
         (use.owner == kMachine || use.owner == kIngress || use.owner == kKubus ||
          is_object_name(use.owner));
}

std::string owner_of_pod(const Object& pod) {
  std::string itself = fmt::format("{}/pod/{}", pod.ns(), pod.name());
  const auto* controller = controller_reference(pod);
  if (controller == nullptr) return itself;
  std::string kind = to_lower(text_of(controller->kind())), name = string_of(controller->name());
  const auto hash = pod.label("pod-template-hash");
  if (kind == "replicaset" && hash && name.ends_with(fmt::format("-{}", *hash))) {
    kind = "deployment";
    name.resize(name.size() - hash->size() - 1);
  }
  const std::string workload = fmt::format("{}/{}/{}", pod.ns(), kind, name);
  return is_object_name(workload) ? workload : itself;
}

std::optional<Use> find_obstacle(const Record& record, const Use& wanted, bool only_foreign) {
  if (!record.exclusive) return std::nullopt;
  auto is_own = [&](const Use& use) {
    // Charts give their Pods the ports of their load balancer too.
    const bool shares = only_foreign || (use.kind() == "service" && wanted.kind() != "service");
    return use.owner == wanted.owner || (shares && use.ns() == wanted.ns());
  };
  for (const Use& use : record.assignments) {
    if (use.overlaps(wanted)) return is_own(use) ? std::nullopt : std::optional(use);
  }
  for (const Use& use : record.holders) {
    if (!use.overlaps(wanted)) continue;
    if (!is_own(use)) return use;
    if (use.address.empty() || use.address == wanted.address) return std::nullopt;
  }
  for (const Use& use : record.listeners) {
    // A program on the host's network may choose another address.
    if (use.overlaps(wanted) && (!wanted.host_network || use.address.empty())) return use;
  }
  return std::nullopt;
}

}  // namespace

bool Use::overlaps(const Use& other) const {
  return port == other.port && protocol == other.protocol &&
         (address.empty() || other.address.empty() || address == other.address);
}

std::string_view Use::ns() const {
  const size_t slash = owner.find('/');
  return std::string_view(owner).substr(0, slash == std::string::npos ? 0 : slash);
}

std::string_view Use::kind() const {
  std::string_view rest = owner;
  take_until(&rest, '/');
  return take_until(&rest, '/');
}

std::string Use::port_text() const {
  return fmt::format("{}/{}", port, protocol);
}

std::string Use::owner_text() const {
  if (owner == kMachine) return "a program of the machine";
  if (owner == kIngress) return "the Ingress";
  if (owner == kKubus) return "Kubus";
  return fmt::format("{} in the namespace {}", owner.substr(ns().size() + 1), ns());
}

std::string encode(const Uses& uses) {
  std::string out;
  for (const Use& use : uses) {
    out += fmt::format("{} {} {}", use.port_text(),
                       use.address.empty() ? kAllAddresses : use.address, use.owner);
    out += use.host_network ? fmt::format(" {}\n", kOnHostNetwork) : "\n";
  }
  return out;
}

Uses decode(std::string_view text) {
  Uses out;
  while (!text.empty()) {
    std::string_view line = take_until(&text, '\n');
    Use use;
    use.port = parse_integer<uint16_t>(take_until(&line, '/')).value_or(0);
    use.protocol = take_until(&line, ' ');
    use.address = specific_address(take_until(&line, ' '));
    use.owner = take_until(&line, ' ');
    use.host_network = line == kOnHostNetwork;
    if (is_valid_use(use)) out.push_back(std::move(use));
  }
  return out;
}

std::optional<Use> assignment_in(std::string_view key, std::string_view value) {
  if (!key.starts_with(kAssignmentPrefix)) return std::nullopt;
  key.remove_prefix(kAssignmentPrefix.size());
  const int port = parse_integer<uint16_t>(take_until(&key, '-')).value_or(0);
  const Use use{port, std::string(key), "", std::string(value)};
  const auto owners = {"deployment", "statefulset", "daemonset", "job", "pod"};
  const bool may_own = value == kMachine || std::ranges::count(owners, use.kind()) > 0;
  return may_own && is_valid_use(use) ? std::optional(use) : std::nullopt;
}

Uses uses_in(JsonFields pod_spec, const std::string& owner) {
  // Only a Pod gets the default for hostPort, and not its template.
  const char* field = flag_in(pod_spec, "hostNetwork") ? "containerPort" : "hostPort";
  Uses out;
  for (const char* list : {"initContainers", "containers"}) {
    for (const boost::json::value& container : array_in(pod_spec, list)) {
      for (const boost::json::value& port : array_in(container, "ports")) {
        const auto number = static_cast<int>(number_in(port, field));
        if (number == 0) continue;
        const std::string protocol = string_in(port, "protocol");
        out.push_back({number, protocol.empty() ? "TCP" : protocol,
                       specific_address(text_in(port, "hostIP")), owner,
                       flag_in(pod_spec, "hostNetwork")});
      }
    }
  }
  return out;
}

Uses uses_of(const Object& pod) {
  // Few Pods have any, and decoding is slow.
  auto publishes = [](const auto* container) {
    return has_any(container->ports(),
                   [](const auto* port) { return port->host_port().value_or(0) != 0; });
  };
  const auto* spec = pod ? pod.as<core::v1::Pod>()->spec() : nullptr;
  if (spec == nullptr ||
      (!has_any(spec->containers(), publishes) && !has_any(spec->init_containers(), publishes)))
    return {};
  return uses_in(codec::part_to_value(pod.kind(), pod.bytes(), "spec"), owner_of_pod(pod));
}

Uses uses_at(JsonFields service_spec, const std::vector<std::string>& addresses,
             const std::string& owner) {
  Uses out;
  for (const std::string& address : addresses) {
    for (const boost::json::value& port : array_in(service_spec, "ports")) {
      out.push_back(
          {static_cast<int>(number_in(port, "port")), string_in(port, "protocol"), address, owner});
    }
  }
  return out;
}

std::vector<std::string> external_addresses_on(JsonFields service_spec, const Object& node) {
  std::vector<std::string> out;
  const auto* status = node.as<core::v1::Node>()->status();
  for (const auto* entry : Elements(get(status, &core::v1::NodeStatus::addresses))) {
    const std::string address = specific_address(text_of(entry->address()));
    auto names_it = [&](const boost::json::value& external) {
      return specific_address(external.as_string()) == address;
    };
    if (!address.empty() && std::ranges::any_of(array_in(service_spec, "externalIPs"), names_it))
      out.push_back(address);
  }
  return out;
}

Record Record::of(const Object& node) {
  if (!node) return {};
  Record out{.exclusive = node.annotation(kExclusive) == "true",
             .listeners = decode(node.annotation(kListeners).value_or("")),
             .holders = decode(node.annotation(kHolders).value_or(""))};
  for (const auto* entry : Elements(node.meta().annotations())) {
    if (auto assignment = assignment_in(text_of(entry->key()), text_of(entry->value())))
      out.assignments.push_back(*std::move(assignment));
  }
  return out;
}

std::optional<Use> Record::obstacle_to(const Use& wanted) const {
  return find_obstacle(*this, wanted, false);
}

std::optional<Use> Record::foreign_obstacle_to(const Use& wanted) const {
  return find_obstacle(*this, wanted, true);
}

std::vector<Conflict> Record::conflicts() const {
  std::vector<Conflict> out;
  for (const Use& holder : holders) {
    auto is_assigned = [&](const Use& use) {
      return use.overlaps(holder) && use.owner == holder.owner;
    };
    for (const Use& listener : listeners) {
      if (holder.host_network || !listener.overlaps(holder)) continue;
      // That sites are unreachable is a fault, whoever has decided it.
      if (listener.owner == kIngress || std::ranges::none_of(assignments, is_assigned))
        out.push_back({holder, listener});
    }
  }
  return out;
}

std::string refusal_by(const Use& obstacle) {
  constexpr int kHttp = 80, kHttps = 443;
  const bool is_for_sites =
      obstacle.owner == kIngress || obstacle.port == kHttp || obstacle.port == kHttps;
  return fmt::format("port {}{} belongs to {} ({})", obstacle.port_text(),
                     obstacle.address.empty() ? "" : " at " + obstacle.address,
                     obstacle.owner_text(),
                     is_for_sites ? "publish another port or use an Ingress: in Compose that is "
                                    "`x-kubus-domain: HOST`"
                                  : "publish another port");
}

}  // namespace kubus::machine_ports
