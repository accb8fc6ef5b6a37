#include "services/cloud/on_nodes/on_nodes.h"

#include <algorithm>
#include <boost/json.hpp>
#include <tuple>

#include "bus/kit/reports.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/cloud/pool/address.h"
#include "services/cloud/provider/nodes_json.h"
#include "services/cloud/shared/endpoints.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/machine_ports/owners.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;
using balancing::Port;

constexpr int kFirstNodePort = 30'000, kLastNodePort = 32'767;
constexpr size_t kMaxObstacleBytes = 200;
// The message of this condition lists the ports that a Service holds, separated by spaces. Unlike
// the list of addresses, it lasts while no node serves the Service.
constexpr std::string_view kHeldPorts = "kubus.io/NodeAddressPorts";

json::value section_of(const Object& object, const char* part) {
  return codec::part_to_value(object.kind(), object.bytes(), part);
}

std::vector<std::string> external_addresses(const Object& service) {
  const auto* spec = service ? service.as<core::v1::Service>()->spec() : nullptr;
  return strings_of(spec != nullptr ? spec->external_ips() : nullptr);
}

// The setting of the range can include all ports, so outside the usual one only those in use count.
std::vector<int64_t> unusual_node_ports(const Object& service) {
  std::vector<int64_t> out;
  const auto* spec = service ? service.as<core::v1::Service>()->spec() : nullptr;
  if (spec == nullptr || spec->ports() == nullptr) return out;
  for (const auto* port : *spec->ports()) {
    int64_t number = port->node_port().value_or(0);
    if (number != 0 && (number < kFirstNodePort || number > kLastNodePort)) out.push_back(number);
  }
  return out;
}

// None if load balancers don't use the node.
std::vector<std::string> usable_addresses(const Object& node) {
  bool usable = node && is_ready(node) && !node.terminating() && !node.label(kExcluded) &&
                !guests::is_guest(node);
  return usable ? balancing::addresses_of(node) : std::vector<std::string>();
}

// Returns the node's addresses that suit the Service's families and its loadBalancerIP.
std::vector<std::string> addresses_for(const Object& service, const Object& node) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::vector<std::string> families = strings_of(spec->ip_families()), out = usable_addresses(node);
  if (families.empty()) families.emplace_back("IPv4");
  std::string_view requested = text_of(spec->load_balancer_ip());
  std::erase_if(out, [&](const std::string& address) {
    ip::Family family = ip::family_of(address);
    return std::ranges::count(families, ip::name_of(family)) == 0 ||
           (!requested.empty() && ip::canonical(requested, family) != address);
  });
  return out;
}

// A proxy sees neither a workload between two of its Pods, nor a program that is still to start.
std::string recorded_obstacle(const Object& service, const Object& node) {
  const auto record = machine_ports::Record::of(node);
  const std::string name = std::string(service.ns()) + "/service/" + std::string(service.name());
  for (const machine_ports::Use& use :
       machine_ports::uses_at(section_of(service, "spec"), addresses_for(service, node), name)) {
    // Between Services, claim_rank() decides.
    const auto owner = record.obstacle_to(use);
    if (owner && owner->kind() != "service") return machine_ports::refusal_by(*owner);
  }
  return "";
}

bool holds(const Object& service, const Port& port) {
  const auto* status = service.as<core::v1::Service>()->status();
  if (status == nullptr || status->conditions() == nullptr) return false;
  for (const auto* condition : *status->conditions()) {
    if (text_of(condition->type()) != kHeldPorts) continue;
    return (" " + string_of(condition->message()) + " ").find(" " + port.text() + " ") !=
           std::string::npos;
  }
  return false;
}

// Lower is better: the Service that has the port keeps it, and otherwise the oldest gets it.
auto claim_rank(const Object& service, const Port& port) {
  return std::tuple(!holds(service, port), service.meta().creation_timestamp().value_or(0),
                    key_of(service));
}

json::object entry_of(const Object& service, const std::string& address) {
  json::array ports;
  for (const Port& port : balancing::ports_of(service))
    ports.push_back(json::object{{"port", port.number}, {"protocol", port.protocol}});
  return {{"ip", address}, {"ipMode", "Proxy"}, {"ports", std::move(ports)}};
}

// Whether a range, a provider or a controller such as MetalLB has given the Service an address.
bool has_other_address(const Object& service, const json::array& ingress) {
  return std::ranges::any_of(ingress, [&](const json::value& entry) {
    return !balancing::has_condition(service) || text_in(entry, "ipMode") != "Proxy" ||
           array_in(entry, "ports").empty();
  });
}

// Removes the condition from the list, and returns it; empty if there is none.
json::object take_condition(json::array* conditions, std::string_view type) {
  auto* at =
      std::ranges::find(*conditions, type, [](const json::value& c) { return text_in(c, "type"); });
  if (at == conditions->end()) return {};
  json::object out = at->as_object();
  conditions->erase(at);
  return out;
}

void write_status(kit::Pass& pass, const Object& service, const json::array& ingress,
                  const json::array& conditions) {
  json::object patch, *status = &make_object(patch, "status");
  make_object(*status, "loadBalancer")["ingress"] = ingress.empty() ? json::value() : ingress;
  (*status)["conditions"] = conditions.empty() ? json::value() : conditions;
  pass.merge_patch(service.key(), json::serialize(patch), "status", service.uid(),
                   service.revision());
}

}  // namespace

OnNodes::OnNodes(Shared& shared, std::optional<BalancerClass> own)
    : shared_(shared),
      own_(std::move(own)),
      slices_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("discovery.k8s.io", "endpointslices")}),
      range_addresses_(shared.ports, shared.client,
                       {.kind = &schema::builtin_kind("kubus.io", "loadbalanceraddresses")}),
      reconciler_(shared.ports, shared.client, {.name = "node-addresses"}, {&shared.services},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  shared_.services.on_change([this](const kit::Informer::Change& c) { on_service(c); });
  if (!own_) return;
  shared_.nodes.on_change([this](const kit::Informer::Change& c) {
    if (c.before && !c.now) reports_.erase(std::string(c.before.name()));
    if (!c.before || usable_addresses(c.before) != usable_addresses(c.now) ||
        machine_ports::Record::of(c.before) != machine_ports::Record::of(c.now))
      add_all(revision_of(c));
  });
  slices_.on_change([this](const kit::Informer::Change& c) {
    Object service = find(shared_.services, service_of_slice(c.now ? c.now : c.before));
    if (!balancing::is_balancer(service) || !is_local(service)) return;
    index_.reset();
    reconciler_.add(key_of(service), revision_of(c));
  });
  for (kit::Informer* informer : {&shared_.nodes, &slices_, &range_addresses_})
    reconciler_.follow(*informer);
  slices_.start();
  range_addresses_.start();
  heartbeats_ = shared_.ports.bus.subscribe(shared_.client.subjects().heartbeats("balancer"),
                                            [this](const bus::Message& m) { on_report(m); });
}

void OnNodes::on_service(const kit::Informer::Change& change) {
  auto matters = [](const Object& service) {
    return balancing::is_relevant(service) || !external_addresses(service).empty() ||
           !unusual_node_ports(service).empty();
  };
  if (!matters(change.before) && !matters(change.now)) return;
  if (change.before) keys_.erase(key_of(change.before));
  if (balancing::is_relevant(change.now)) keys_.insert(key_of(change.now));
  add_all(revision_of(change));
}

void OnNodes::on_report(const bus::Message& message) {
  auto node = bus::unescape_token(message.subject.substr(message.subject.rfind('.') + 1));
  auto report = kit::decode_report(kit::Report::kBalancerHeartbeat, message.payload.view());
  if (!node || !report) return;
  const json::object& obstacles = object_in(*report, "obstacles");
  if (obstacles.empty() || reports_[*node] == obstacles) return;
  reports_[*node] = obstacles;
  add_all();
}

void OnNodes::add_all(Revision revision) {
  index_.reset();
  for (const std::string& key : keys_) reconciler_.add(key, revision);
}

bool OnNodes::is_own(const Object& service) const {
  if (!own_ || need_of(service, *own_) != Need::kBalancer) return false;
  json::value status = section_of(service, "status");
  return !service.label("service.kubernetes.io/service-proxy-name") &&
         !has_other_address(service, array_in(object_in(status, "loadBalancer"), "ingress"));
}

const OnNodes::Index& OnNodes::index() {
  if (index_) return *index_;
  Index& out = index_.emplace();
  for (const auto& [key, service] : shared_.services.all()) {
    for (const std::string& address : external_addresses(service)) {
      for (const Port& port : balancing::ports_of(service))
        out.external[{ip::canonical(address, ip::family_of(address)), port}] = key_of(service);
    }
    for (int64_t port : unusual_node_ports(service)) out.node_ports[port] = key_of(service);
    if (!is_own(service)) continue;
    if (is_local(service)) out.ready[key_of(service)];
    for (const Port& port : balancing::ports_of(service)) {
      Object& owner = out.owners[port];
      if (!owner || claim_rank(service, port) < claim_rank(owner, port)) owner = service;
    }
  }
  if (out.ready.empty()) return out;
  for (const auto& [key, slice] : slices_.all()) {
    if (auto at = out.ready.find(service_of_slice(slice)); at != out.ready.end())
      at->second.merge(ready_nodes(slice));
  }
  return out;
}

// Returns what keeps the Service from all nodes; "": nothing.
std::string OnNodes::obstacle_of(const Object& service) {
  for (const Port& port : balancing::ports_of(service)) {
    if (port.protocol == "SCTP") return "the nodes' addresses serve only TCP and UDP, not SCTP";
    if (port.number >= kFirstNodePort && port.number <= kLastNodePort)
      return "port " + port.text() + " is in the range of node ports";
    if (auto at = index().node_ports.find(port.number);
        at != index().node_ports.end() && at->second != key_of(service))
      return "port " + port.text() + " is a node port of Service " + at->second;
    if (const Object& owner = index().owners.at(port); owner.uid() != service.uid())
      return "port " + port.text() + " belongs to Service " + key_of(owner);
  }
  return "";
}

// Returns what keeps the Service from the node; "": nothing; nullopt: the node hasn't reported.
std::optional<std::string> OnNodes::obstacle_at(const Object& service, const Object& node) {
  for (const std::string& address : addresses_for(service, node)) {
    for (const Port& port : balancing::ports_of(service)) {
      auto other = index().external.find({address, port});
      if (other != index().external.end() && other->second != key_of(service))
        return "port " + port.text() + " belongs to the externalIPs of Service " + other->second;
    }
  }
  auto report = reports_.find(node.name());
  std::string request = balancing::request_of(service);
  if (report == reports_.end() || !report->second.contains(request)) return std::nullopt;
  std::string_view text = text_in(report->second, request);
  if (text.empty()) return recorded_obstacle(service, node);
  return std::string(text.size() > kMaxObstacleBytes ? "its report is malformed" : text);
}

OnNodes::Outcome OnNodes::outcome_of(const Object& service) {
  Outcome out{.obstacle = obstacle_of(service)};
  if (!out.obstacle.empty()) return out;
  std::vector<Port> ports = balancing::ports_of(service);
  bool has_nodes = false, has_endpoints = false;
  for (const auto& [key, node] : shared_.nodes.all()) {
    std::vector<std::string> addresses = addresses_for(service, node);
    has_nodes |= !addresses.empty();
    if (addresses.empty()) continue;
    if (is_local(service) && !index().ready.at(key_of(service)).contains(key.second)) continue;
    has_endpoints = true;
    std::optional<std::string> obstacle = obstacle_at(service, node);
    if (out.obstacle.empty() && !obstacle.value_or("").empty())
      out.obstacle = "on node " + key.second + ", " + obstacle.value_or("");
    for (const std::string& address : addresses) {
      // Without a report, as after a start of this process, the status stays as it is.
      auto granted = [&](const Port& p) { return balancing::is_granted(service, p, address); };
      if (obstacle ? obstacle->empty() : std::ranges::any_of(ports, granted))
        out.ingress.push_back(entry_of(service, address));
    }
  }
  if (!out.ingress.empty() || !out.obstacle.empty()) return out;
  std::string requested = string_of(service.as<core::v1::Service>()->spec()->load_balancer_ip());
  if (!has_nodes && !requested.empty())
    return {.obstacle = "spec.loadBalancerIP: " + requested + " isn't the address of a ready node"};
  if (!has_nodes) return {.obstacle = "no ready node has an address for it"};
  return {.obstacle = has_endpoints
                          ? "no node has reported that the ports are free; simulated "
                            "nodes and nodes of release 0.1.0 don't report"
                          : "externalTrafficPolicy is Local, and no node has a ready endpoint",
          .pending = true};
}

// A Service gets its ports when a node serves it, and holds each until it leaves the spec. Only a
// port's owner holds it, so writing the result never changes an owner.
std::string OnNodes::held_ports(const Object& service, bool served) {
  std::string out;
  for (const Port& port : balancing::ports_of(service)) {
    if ((served || holds(service, port)) && index().owners.at(port).uid() == service.uid())
      out += (out.empty() ? "" : " ") + port.text();
  }
  return out;
}

// Returns whether the Service still has addresses of a range that the cluster had before.
bool OnNodes::release_from_range(kit::Pass& pass, const Object& service) {
  std::optional<wire::RequestT> request;
  for (const auto& [key, address] : range_addresses_.all()) {
    if (spec_of(address).uid != service.uid()) continue;
    if (!request) request = release_request(service);
    request->operations.push_back(
        std::move(kit::delete_request(address.key(), {}, {}).operations.front()));
  }
  if (!request) return false;
  pass.send(*std::move(request));
  return true;
}

void OnNodes::reconcile(kit::Pass& pass) {
  Object service = find(shared_.services, pass.key());
  if (!service || release_from_range(pass, service)) return;
  json::value status = section_of(service, "status");
  const json::array& ingress = array_in(object_in(status, "loadBalancer"), "ingress");
  json::array conditions = array_in(status, "conditions");
  json::object before = take_condition(&conditions, balancing::kCondition);
  json::object held_before = take_condition(&conditions, kHeldPorts);
  // A control plane without nodes, as for tests of operators, leaves the status to its users.
  if (!is_own(service) || (shared_.nodes.all().empty() && held_before.empty())) {
    if (before.empty() && held_before.empty()) return;
    return write_status(pass, service,
                        has_other_address(service, ingress) ? ingress : json::array(), conditions);
  }
  Outcome now = outcome_of(service);
  bool served = !now.ingress.empty(), same_obstacle = text_in(before, "message") == now.obstacle;
  std::string held = held_ports(service, served);
  bool same_ports = text_in(held_before, "message") == held;
  if (!before.empty() && same_obstacle && same_ports && now.ingress == ingress) return;
  auto add = [&](std::string_view type, const json::object& last, bool is_true, const char* reason,
                 const std::string& message) {
    const char* state = is_true ? "True" : "False";
    std::string since = text_in(last, "status") == state
                            ? string_in(last, "lastTransitionTime")
                            : codec::format_time(shared_.ports.clock.wall_seconds());
    conditions.push_back(json::object{{"type", type},
                                      {"status", state},
                                      {"reason", reason},
                                      {"message", message},
                                      {"lastTransitionTime", since}});
  };
  add(balancing::kCondition, before, served, served ? "Served" : "Waiting", now.obstacle);
  if (!held.empty()) add(kHeldPorts, held_before, true, "Held", held);
  write_status(pass, service, now.ingress, conditions);
  if (!same_obstacle && !now.obstacle.empty() && !now.pending)
    shared_.recorder.warning(service, "NodeAddressUnavailable", now.obstacle, "", pass.cause());
}

}  // namespace kubus::cloud
