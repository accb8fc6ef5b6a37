#include "services/bridge/http/network.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "bus/machine_subjects.h"
#include "schemas/bus/machines_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/special_addresses.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/node/endpoints.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;

bool is_in(const std::vector<ip::Range>& ranges, const ip::Address& address) {
  return std::ranges::any_of(ranges, [&](const ip::Range& r) { return r.contains(address); });
}

void add_address(const json::value& text, std::vector<ip::Address>* out) {
  auto address = text.is_string() ? ip::parse_address(text.get_string()) : std::nullopt;
  if (address) out->push_back(unmapped(*address));
}

std::vector<ip::Range> pod_ranges_of(const json::value& node) {
  std::vector<ip::Range> out;
  for (const json::value& cidr : array_in(object_in(node, "spec"), "podCIDRs")) {
    if (auto range = cidr.is_string() ? ip::parse_range(cidr.get_string()) : std::nullopt)
      out.push_back(*range);
  }
  return out;
}

std::vector<ip::Address> node_addresses(const json::value& node) {
  std::vector<ip::Address> out;
  for (const json::value& entry : array_in(object_in(node, "status"), "addresses"))
    add_address(value_in(entry, "address"), &out);
  // A node has the first addresses of its Pods' range, on its bridge and its tunnel.
  for (const ip::Range& range : pod_ranges_of(node))
    out.insert(out.end(), {range.first, range.first + 1});
  return out;
}

Error refused_address(const std::string& what, const ip::Address& address) {
  return {Code::kForbidden, fmt::format("{}; an administrator can allow it with `kubus up "
                                        "--allow-subscription-addresses {}/{}`",
                                        what, ip::text_of(address), ip::bits_of(address.family))};
}

Error network_unknown() {
  return {Code::kUnavailable, "the addresses of the cluster's machines aren't known yet"};
}

// The addresses of this machine, up to a second old, and of the control plane's others.
class LocalAddresses {
 public:
  LocalAddresses(bus::Clock& clock, const std::vector<ip::Address>& machines)
      : clock_(&clock), machines_(&machines) {}

  std::vector<ip::Address> operator()() {
    if (!read_at_ || clock_->now() - *read_at_ >= std::chrono::seconds(1)) {
      read_at_ = clock_->now();
      addresses_.clear();
      for (const agents::InterfaceAddress& each : agents::interface_addresses())
        addresses_.push_back(each.address);
    }
    std::vector<ip::Address> out = addresses_;
    out.insert(out.end(), machines_->begin(), machines_->end());
    return out;
  }

 private:
  bus::Clock* clock_;
  const std::vector<ip::Address>* machines_;
  std::optional<bus::Instant> read_at_;
  std::vector<ip::Address> addresses_;
};

}  // namespace

Network::Network(std::vector<ip::Range> allowed, std::function<std::vector<ip::Address>()> local)
    : allowed_(std::move(allowed)), local_(std::move(local)) {}

Network::Service Network::service_of(const json::value& object, const Object& stored) {
  const json::value& spec = value_in(object, "spec");
  Service out{{}, stored, string_in(spec, "externalName"), text_in(spec, "clusterIP") == "None"};
  for (const json::value& text : array_in(spec, "clusterIPs")) add_address(text, &out.cluster_ips);
  out.addresses = out.cluster_ips;
  for (const json::value& text : array_in(spec, "externalIPs")) add_address(text, &out.addresses);
  const json::object& balancer = object_in(object_in(object, "status"), "loadBalancer");
  for (const json::value& ingress : array_in(balancer, "ingress"))
    add_address(value_in(ingress, "ip"), &out.addresses);
  return out;
}

Network::Slice Network::slice_of(const json::value& value, const Object& object) {
  const json::object& labels = object_in(object_in(value, "metadata"), "labels");
  Slice out{string_in(labels, "kubernetes.io/service-name"), {}, object};
  for (const json::value& endpoint : array_in(value, "endpoints")) {
    for (const json::value& text : array_in(endpoint, "addresses"))
      add_address(text, &out.backends);
  }
  return out;
}

void Network::set(std::string_view resource, const std::string& ns, const std::string& name,
                  const Object& object) {
  json::value value = object ? codec::to_value(object.kind(), object.bytes()) : json::value();
  auto update = [&](auto& map, const auto& key, auto parse) {
    if (!object)
      map.erase(key);
    else
      map[key] = parse(value);
  };
  if (resource == "nodes") update(nodes_, name, node_addresses);
  if (resource == "nodes") update(pod_ranges_, name, pod_ranges_of);
  if (resource == "services")
    update(services_, Key(ns, name), [&](const json::value& v) { return service_of(v, object); });
  if (resource == "endpointslices")
    update(slices_, Key(ns, name), [&](const json::value& v) { return slice_of(v, object); });
  if (resource == "referencegrants")
    update(grants_, Key(ns, name), [&](const json::value&) { return object; });
  if (resource == "namespaces") confined_.erase(name);
  if (resource == "namespaces" && policy::confines_network(object)) confined_.insert(name);
}

std::vector<const Network::Slice*> Network::slices_of(const Key& service) const {
  std::vector<const Slice*> out;
  for (auto at = slices_.lower_bound({service.first, ""});
       at != slices_.end() && at->first.first == service.first; ++at) {
    if (at->second.service == service.second) out.push_back(&at->second);
  }
  return out;
}

bool Network::is_machine(const ip::Address& address) const {
  auto has = [&](const std::vector<ip::Address>& all) {
    return std::ranges::count(all, address) > 0;
  };
  if (std::ranges::any_of(nodes_, has, &decltype(nodes_)::value_type::second)) return true;
  // The API's endpoint can be an address that the machines of the control plane share.
  for (const Slice* slice : slices_of({"default", "kubernetes"})) {
    if (std::ranges::count(slice->backends, address) > 0) return true;
  }
  return local_ && has(local_());
}

std::string_view Network::objection(const ip::Address& address) const {
  if (is_in(allowed_, address)) return "";
  if (std::string_view why = special_use_of(address); !why.empty()) return why;
  return is_machine(address) ? "an address of one of the cluster's machines" : "";
}

Status Network::permits(const std::string& address) const {
  if (!complete_) return network_unknown();
  auto parsed = ip::parse_address(address.substr(0, address.find('%')));
  if (!parsed) return Error(Code::kForbidden, fmt::format("{} isn't an IP address", address));
  ip::Address dialled = unmapped(*parsed);
  if (is_in(allowed_, dialled)) return {};
  if (std::string_view why = objection(dialled); !why.empty())
    return refused_address(fmt::format("{} is {}", address, why), dialled);
  // The kernel forwards connections to a Service's address.
  for (const auto& [key, service] : services_) {
    if (std::ranges::count(service.addresses, dialled) == 0) continue;
    for (const Slice* slice : slices_of(key)) {
      for (const ip::Address& backend : slice->backends) {
        if (std::string_view why = objection(backend); !why.empty())
          return refused_address(fmt::format("{} is a Service that leads to {}", address, why),
                                 dialled);
      }
    }
  }
  return {};
}

Status Network::permits_from(const std::string& ns, const Endpoint& endpoint) const {
  const auto parsed = ip::parse_address(endpoint.host);
  if (!parsed || !confined_.contains(ns)) return {};
  const ip::Address dialled = unmapped(*parsed);
  const policy::Referrer from{schema::builtin_kind("kubus.io", "subscriptions"), ns};
  std::vector<Object> grants;
  for (const auto& [key, grant] : grants_) grants.push_back(grant);
  auto is_open = [&](const std::string& home, const std::string& service) {
    return policy::is_granted(from, {"", "Service", home, service}, grants);
  };
  auto refusal = [&] {
    return Error(
        Code::kForbidden,
        policy::confined_refusal(ns, fmt::format("send to {}, which belongs to none of its "
                                                 "Services, unless a ReferenceGrant opens that "
                                                 "Service to its Subscriptions",
                                                 endpoint.host)));
  };
  for (const auto& [key, service] : services_) {
    if (is_among(service.cluster_ips, dialled))
      return is_open(key.first, key.second) ? Status() : refusal();
  }
  auto has_it = [&](const auto& node) { return is_in(node.second, dialled); };
  if (is_machine(dialled) || std::ranges::none_of(pod_ranges_, has_it)) return {};
  auto is_dialled = [&](const discovery::v1::EndpointPort* port) {
    return std::to_string(port->port().value_or(0)) == endpoint.port;
  };
  for (const auto& [key, slice] : slices_) {
    if (!is_among(slice.backends, dialled) || !is_open(key.first, slice.service)) continue;
    const auto* ports = slice.object.as<discovery::v1::EndpointSlice>()->ports();
    if (key.first == ns || has_any(ports, is_dialled)) return {};
  }
  return refusal();
}

bool Network::is_inside(const std::string& address) const {
  auto parsed = ip::parse_address(address.substr(0, address.find('%')));
  if (!parsed) return false;
  ip::Address dialled = unmapped(*parsed);
  auto in_range = [&](const auto& node) { return is_in(node.second, dialled); };
  auto in_service = [&](const auto& service) {
    return std::ranges::count(service.second.addresses, dialled) > 0;
  };
  auto in_slice = [&](const auto& slice) {
    return std::ranges::count(slice.second.backends, dialled) > 0;
  };
  return is_machine(dialled) || std::ranges::any_of(pod_ranges_, in_range) ||
         std::ranges::any_of(services_, in_service) || std::ranges::any_of(slices_, in_slice);
}

bool Network::is_local(const std::string& address) const {
  auto parsed = ip::parse_address(address.substr(0, address.find('%')));
  return parsed && (!special_use_of(unmapped(*parsed)).empty() || is_inside(address));
}

Result<std::optional<Network::Endpoint>> Network::find_service(const Endpoint& named,
                                                               size_t turn) const {
  using Found = std::optional<Endpoint>;
  const auto meant = policy::service_of_host(named.host);
  if (!meant) return Found();
  const std::vector<std::string> labels = split(to_lower(named.host), '.');
  const bool has_hostname = labels.size() == (labels.back() == "svc" ? 4 : 6);
  if (!complete_) return network_unknown();
  Key key(meant->ns, meant->name);
  auto missing = [&](const std::string& what) {
    return Error(Code::kUnavailable,
                 fmt::format("the Service {} in the namespace {} {}", key.second, key.first, what));
  };
  auto found = services_.find(key);
  if (found == services_.end()) return missing("doesn't exist");
  const Service& service = found->second;
  if (!service.external_name.empty()) return Found({service.external_name, named.port});
  const auto* port = agents::find_port(service.object, "", std::stoi(named.port));
  if (!port && !service.headless) return missing(fmt::format("has no port {}", named.port));
  std::vector<Object> slices;
  for (const Slice* slice : slices_of(key)) slices.push_back(slice->object);
  // The name of a headless Service stands for its Pods, with any port.
  auto fixed_port = static_cast<uint16_t>(service.headless ? std::stoi(named.port) : 0);
  if (service.headless && fixed_port == 0) return missing("has no port 0");
  auto all = agents::endpoints_of_port(slices, service.headless ? "" : text_of(port->name()), "TCP",
                                       std::nullopt, fixed_port);
  std::vector<Endpoint> ready;
  for (const agents::PortEndpoint& e : all.ready) {
    auto address = ip::parse_address(e.address);
    if (address && (!has_hostname || text_of(e.endpoint->hostname()) == labels[0]))
      ready.push_back({ip::text_of(unmapped(*address)), std::to_string(e.port)});
  }
  if (ready.empty()) return missing("has no ready endpoint");
  return Found(ready[turn % ready.size()]);
}

ClusterNetwork::ClusterNetwork(bus::Ports ports, kit::Client& client,
                               std::vector<ip::Range> allowed, bool replicated)
    : network_(std::move(allowed), LocalAddresses(ports.clock, machines_)),
      awaits_machines_(replicated),
      lists_(
          ports.bus.subscribe(bus::Pattern::given(bus::machine_list(client.subjects()).str()),
                              [this](const bus::Message& m) { on_machines(m.payload.view()); })) {
  for (const schema::KindInfo* kind : kinds()) {
    kit::Informer& informer = *informers_.emplace_back(
        std::make_unique<kit::Informer>(ports, client, kit::InformerOptions{.kind = kind}));
    informer.on_change([this, kind](const kit::Informer::Change& change) {
      const Object& object = change.now ? change.now : change.before;
      network_.set(kind->resource, std::string(object.ns()), std::string(object.name()),
                   change.now);
    });
    informer.on_synced([this] { check_complete(); });
  }
  for (const auto& informer : informers_) informer->start();
}

void ClusterNetwork::on_machines(ByteView list) {
  if (!flatbuffers::Verifier(list.data(), list.size()).VerifyBuffer<wire::MachineList>()) return;
  machines_.clear();
  for (const auto* machine :
       Elements(flatbuffers::GetRoot<wire::MachineList>(list.data())->machines()))
    add_address(json::value(text_of(machine->address())), &machines_);
  awaits_machines_ = false;
  check_complete();
}

std::vector<const schema::KindInfo*> ClusterNetwork::kinds() {
  return {&schema::builtin_kind("", "nodes"), &schema::builtin_kind("", "services"),
          &schema::builtin_kind("", "namespaces"),
          &schema::builtin_kind("gateway.networking.k8s.io", "referencegrants"),
          &schema::builtin_kind("discovery.k8s.io", "endpointslices")};
}

bool ClusterNetwork::is_synced() const {
  return !awaits_machines_ &&
         std::ranges::all_of(informers_, [](const auto& each) { return each->synced(); });
}

void ClusterNetwork::assume(const std::vector<Object>& objects,
                            const std::vector<ip::Address>& machines) {
  if (is_synced()) return;
  if (awaits_machines_) machines_ = machines;
  for (const Object& object : objects) {
    const ObjectKey& key = *assumed_.insert(object.key()).first;
    network_.set(key.kind->resource, key.ns, key.name, object);
  }
  network_.set_complete();
}

void ClusterNetwork::check_complete() {
  if (!is_synced()) return;
  // An informer reports no deletion of an object that it never had.
  for (const ObjectKey& key : std::exchange(assumed_, {})) {
    for (const auto& informer : informers_) {
      if (informer->options().kind == key.kind)
        network_.set(key.kind->resource, key.ns, key.name, informer->find(key.ns, key.name));
    }
  }
  network_.set_complete();
  if (on_complete_) std::exchange(on_complete_, nullptr)();
}

}  // namespace kubus::bridge
