#include "agents/proxy/rules.h"

#include <algorithm>
#include <map>
#include <set>

#include "agents/proxy/ranges.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/host/node/endpoints.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/kinds/balancing/node_addresses.h"

namespace kubus::proxy {
namespace {

struct Candidates {
  std::set<Endpoint> all, local;
  std::vector<Endpoint> distant = {};
};

// The endpoints of one port that are equally ready.
class Group {
 public:
  void add(const discovery::v1::Endpoint& e, const Endpoint& endpoint, const Place& here) {
    found_.all.insert(endpoint);
    if (text_of(e.node_name()) == here.node) found_.local.insert(endpoint);
    const auto* hints = e.hints();
    node_.add(hints ? hints->for_nodes() : nullptr, here.node, endpoint);
    zone_.add(hints ? hints->for_zones() : nullptr, here.zone, endpoint);
  }

  bool empty() const { return found_.all.empty(); }
  const std::set<Endpoint>& local() const { return found_.local; }
  const std::set<Endpoint>& all() const { return found_.all; }
  std::vector<Endpoint> distant() const {
    std::vector<Endpoint> out;
    std::ranges::set_difference(found_.all, preferred(), std::back_inserter(out));
    return out;
  }
  // The endpoints that hints prefer on this node. Hints count only if every endpoint has them and
  // one is meant for this place.
  const std::set<Endpoint>& preferred() const {
    if (node_.all_have_hints && !node_.here.empty()) return node_.here;
    if (zone_.all_have_hints && !zone_.here.empty()) return zone_.here;
    return found_.all;
  }

 private:
  struct Hinted {
    template <class Hints>
    void add(const Hints* hints, const std::string& place, const Endpoint& endpoint) {
      all_have_hints &= hints && hints->size() > 0;
      if (!hints) return;
      for (const auto* hint : *hints) {
        if (text_of(hint->name()) == place) here.insert(endpoint);
      }
    }
    bool all_have_hints = true;
    std::set<Endpoint> here;
  };

  Candidates found_;
  Hinted node_, zone_;
};

std::vector<Endpoint> sorted(const std::set<Endpoint>& from) {
  return {from.begin(), from.end()};
}

class Writer {
 public:
  Writer(const Object& service, const std::vector<Object>& slices, const Place& here,
         const std::vector<std::string>& own)
      : service_(service),
        spec_(service.as<core::v1::Service>()->spec()),
        status_(service.as<core::v1::Service>()->status()),
        slices_(slices),
        here_(here),
        own_(own) {}

  ServiceRules run() {
    if (!spec_ || !spec_->ports() || text_of(spec_->type()) == "ExternalName") return {};
    write_family(text_of(spec_->cluster_ip()));
    if (const auto* all = spec_->cluster_ips(); all && all->size() > 1)
      write_family(text_of(all->Get(1)));
    return std::move(out_);
  }

 private:
  void write_family(std::string_view cluster_ip) {
    family_ = ip::family_of(cluster_ip);
    cluster_ip_ = ip::canonical(cluster_ip, family_);
    if (cluster_ip_.empty() || (family_ == ip::Family::kV6 && !here_.dual_stack)) return;
    if (service_.annotation(containers::kAllPorts) == "true") return write_all_ports();
    ready_here_.clear();
    for (const auto* port : *spec_->ports()) write(*port);
    // A Pod with two addresses counts once.
    out_.health = {spec_->health_check_node_port().value_or(0),
                   std::max(out_.health.local_endpoints, ready_here_.size())};
  }

  // Prefers Pods that are ready, then those that stay. An unready one may need its peers'
  // connections to become ready.
  void write_all_ports() {
    std::map<std::pair<bool, bool>, std::set<Endpoint>> ranked;
    for (const auto& e : agents::endpoints_of_port(slices_, "", "", family_, 1).usable()) {
      const auto* c = e.endpoint->conditions();
      ranked[{c && !c->serving().value_or(true), c && c->terminating().value_or(false)}].insert(
          {e.address, 0});
    }
    Frontend all{.address = cluster_ip_, .family = family_};
    if (!ranked.empty()) all.endpoints = sorted(ranked.begin()->second);
    out_.frontends.push_back(std::move(all));
  }

  void write(const core::v1::ServicePort& port) {
    std::string protocol = port.protocol() ? port.protocol()->str() : "TCP";
    if (protocol != "TCP" && protocol != "UDP" && protocol != "SCTP") return;
    Candidates found = candidates(text_of(port.name()), protocol);
    Frontend common{.protocol = to_lower(protocol),
                    .port = port.port().value_or(0),
                    .served_elsewhere = !found.all.empty(),
                    .affinity = affinity_seconds(),
                    .family = family_};
    Frontend inside = common;
    inside.address = cluster_ip_;
    bool local = text_of(spec_->internal_traffic_policy()) == "Local";
    inside.endpoints = sorted(local ? found.local : found.all);
    if (!local) inside.distant = found.distant;
    if (found.all.empty() && is_served_by_dns_agent(common.port))
      inside.endpoints = {{cluster_ip_, here_.dns_port}};
    for (const auto& [address, restricted] : outside_addresses({common.port, protocol})) {
      if (address == inside.address) continue;
      common.sources = restricted ? ranges_of_clients() : std::vector<std::string>();
      add_outside(common, address, found);
    }
    common.sources.clear();
    out_.frontends.push_back(std::move(inside));
    common.port = port.node_port().value_or(0);
    if (common.port > 0) add_outside(common, "", found);
  }

  bool is_served_by_dns_agent(int port) const {
    return port == pod_network::kDnsPort && here_.dns_port != port &&
           service_.name() == "kube-dns" && service_.ns() == "kube-system" &&
           family_ == ip::family_of(text_of(spec_->cluster_ip()));
  }

  int affinity_seconds() const {
    constexpr int kDefault = 10'800;
    if (text_of(spec_->session_affinity()) != "ClientIP") return 0;
    const auto* config = spec_->session_affinity_config();
    const auto* client = config ? config->client_ip() : nullptr;
    return client ? std::max(client->timeout_seconds().value_or(kDefault), 1) : kDefault;
  }

  // Returns the ready endpoints; if there are none, terminating ones that still serve.
  Candidates candidates(std::string_view port_name, std::string_view protocol) {
    Group ready, ending;
    agents::PortEndpoints found = agents::endpoints_of_port(slices_, port_name, protocol, family_);
    for (const auto& e : found.ready) ready.add(*e.endpoint, {e.address, e.port}, here_);
    for (const auto& e : found.ending) ending.add(*e.endpoint, {e.address, e.port}, here_);
    for (const Endpoint& e : ready.local()) ready_here_.insert(e.address);
    return {ready.empty() ? ending.all() : ready.preferred(),
            ready.local().empty() ? ending.local() : ready.local(), ready.distant()};
  }

  // Policy Local restricts only clients outside the cluster: Pods and the node itself may use any
  // endpoint.
  void add_outside(Frontend f, const std::string& address, const Candidates& found) {
    bool local = text_of(spec_->external_traffic_policy()) == "Local";
    f.address = address;
    f.endpoints = sorted(found.all);
    f.distant = found.distant;
    f.hides_pods = !local;
    if (local && !found.all.empty()) f.outside = sorted(found.local);
    out_.frontends.push_back(std::move(f));
  }

  bool is_internal(const std::string& address) const {
    return std::ranges::any_of(here_.internal, [&](const ip::Range& range) {
      return range.contains(*ip::parse_address(address));
    });
  }

  // Addresses, and whether loadBalancerSourceRanges apply to them.
  std::map<std::string, bool> outside_addresses(const balancing::Port& port) const {
    std::map<std::string, bool> out;
    auto add = [&](std::string_view s, bool restricted) {
      std::string address = ip::canonical(s, family_);
      if (!address.empty() && !is_internal(address)) out.emplace(std::move(address), restricted);
    };
    if (spec_->external_ips()) {
      for (const auto* s : *spec_->external_ips()) add(text_of(s), false);
    }
    if (status_ && status_->load_balancer() && status_->load_balancer()->ingress()) {
      for (const auto* i : *status_->load_balancer()->ingress()) {
        if (text_of(i->ip_mode()) != "Proxy") add(text_of(i->ip()), true);
      }
    }
    for (const std::string& address : own_) {
      if (balancing::is_granted(service_, port, address)) add(address, true);
    }
    return out;
  }

  std::vector<std::string> ranges_of_clients() const {
    std::vector<std::string> given;
    if (const auto* list = spec_->load_balancer_source_ranges()) {
      for (const auto* range : *list) given.emplace_back(text_of(range));
    }
    return given.empty() ? given : disjoint_ranges(given, family_);
  }

  const Object& service_;
  const core::v1::ServiceSpec* spec_;
  const core::v1::ServiceStatus* status_;
  const std::vector<Object>& slices_;
  const Place& here_;
  const std::vector<std::string>& own_;
  // Of the family that is being written:
  ip::Family family_ = ip::Family::kV4;
  std::string cluster_ip_;
  std::set<std::string> ready_here_;  // addresses
  ServiceRules out_;
};

// Leads this node's entry in the guests' slice to its DNS agent. That needs no interface with the
// address. `hides_pods` marks the packets, and firewalls are open for marked ones.
void add_guest_dns(const Object& service, const Object& slice, const Place& here,
                   ServiceRules* to) {
  if (service.name() != "kube-dns" || to->frontends.empty()) return;
  const Endpoint agent{string_of(service.as<core::v1::Service>()->spec()->cluster_ip()),
                       here.dns_port};
  for (const auto& e : agents::endpoints_of_port({slice}, "dns", "UDP", ip::Family::kV4).ready) {
    if (text_of(e.endpoint->node_name()) != here.node) continue;
    for (const char* protocol : {"udp", "tcp"}) {
      to->frontends.push_back({.address = e.address,
                               .protocol = protocol,
                               .port = pod_network::kOwnDnsPort,
                               .endpoints = {agent},
                               .hides_pods = true});
    }
  }
}

}  // namespace

ServiceRules rules_of(const Object& service, const std::vector<Object>& slices, const Place& here,
                      const std::vector<std::string>& own) {
  if (service.label("service.kubernetes.io/service-proxy-name")) return {};  // another proxy's
  std::vector<Object> proxied = slices;
  std::erase_if(proxied, [](const Object& slice) {
    return slice.label("service.kubernetes.io/headless") || pod_network::is_guest_dns_slice(slice);
  });
  ServiceRules out = Writer(service, proxied, here, own).run();
  if (auto slice = std::ranges::find_if(slices, pod_network::is_guest_dns_slice);
      slice != slices.end())
    add_guest_dns(service, *slice, here, &out);
  return out;
}

uint64_t stable_hash(std::string_view text, uint64_t seed) {
  uint64_t h = seed;
  for (char c : text) h = (h ^ static_cast<unsigned char>(c)) * 1099511628211ull;
  h ^= h >> 29;
  h *= 0xbf58476d1ce4e5b9ull;
  return h ^ (h >> 32);
}

}  // namespace kubus::proxy
