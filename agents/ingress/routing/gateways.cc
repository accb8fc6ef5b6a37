#include "agents/ingress/routing/gateways.h"

#include <algorithm>
#include <map>
#include <optional>

#include "agents/ingress/routing/gateway_tls.h"
#include "agents/ingress/routing/http_rules.h"
#include "agents/ingress/routing/listeners.h"
#include "agents/ingress/routing/places.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::ingress {
namespace {

using gateway::v1::ParentReference;

constexpr size_t kListenerIdDigits = 32;

// Whether all hosts that `host` stands for are among those of `pattern`; both as in Model.
bool covers(std::string_view pattern, std::string_view host) {
  return pattern.empty() || pattern == host || (pattern[0] == '.' && host.ends_with(pattern));
}

Finding refused(const char* reason, std::string message) {
  return {"Accepted", false, reason, std::move(message)};
}

// What both kinds of routes have.
struct RouteAttachment {
  const flatbuffers::Vector<flatbuffers::Offset<ParentReference>>* parents = nullptr;
  const flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>* hostnames = nullptr;
};

RouteAttachment attachment_of(const Object& route) {
  auto read = [](const auto* spec) {
    return spec ? RouteAttachment{spec->parent_refs(), spec->hostnames()} : RouteAttachment();
  };
  if (is_grpc_route(route)) return read(route.as<gateway::v1::GRPCRoute>()->spec());
  return read(route.as<gateway::v1::HTTPRoute>()->spec());
}

auto strictness_of(const Listener& listener) {
  const std::optional<ClientGuard>& client = listener.client;
  return std::tuple(listener.closed, client && client->mode == nginx::ClientMode::kRequired,
                    client.has_value());
}

// Routes the Gateways of one entrance.
class GatewayRouter {
 public:
  struct Output {
    Routing& routing;
    Findings& findings;
    Entrance& entrance;
    CertificateChoice& certificates;
  };

  GatewayRouter(const GatewayObjects& objects, const Sources& sources, const NodePorts& ports,
                const BackendPolicies& policies, Output to)
      : objects_(objects),
        sources_(sources),
        ports_(ports),
        policies_(policies),
        to_(to),
        listeners_(find_listeners(objects, sources, ports)) {}

  void run() {
    for (const Object& gateway : objects_.gateways) {
      const auto* ref = backend_certificate_of(gateway);
      if (!ref) continue;
      TlsReferences references(gateway, sources_, objects_.grants);
      const TlsSecret secret = references.certificate(*ref, "InvalidClientCertificateRef");
      backend_certificates_[namespaced_name(gateway)] = {secret.pem, references.resolved()};
    }
    for (const Object& route : objects_.routes) add(route);
    for (const Listener& listener : listeners_) {
      if (listener.served) add_listener(listener);
    }
    std::map<std::string, Places> taken;
    for (const Route& r : to_.entrance.routes) taken[r.host].emplace(r.match, r.path);
    for (auto& [host, matches] : hosts_) {
      bool shared = host.port == ports_.http || host.port == ports_.https;
      add_host(host, std::move(matches), shared ? taken[host.name] : Places(), &to_.entrance,
               &to_.routing.model);
    }
    report_gateways();
  }

 private:
  // Gateways share ports, so a route can have several listeners for a host. The strictest counts.
  using RouteHosts = std::map<Host, const Listener*>;

  // The messages about a route's hosts that belong to another namespace.
  struct ForeignHosts {
    std::string refusal;
    std::string conflict;  // the route serves this host nevertheless
  };

  struct BackendCertificate {
    std::string pem;  // "": it is invalid
    Finding resolved;
  };

  void add_listener(const Listener& listener) {
    const bool is_alone = objects_.own_addresses.contains(listener.gateway);
    // At an own address, a port that would only refuse requests takes no connections.
    if (listener.port != ports_.http && listener.port != ports_.https &&
        !(is_alone && listener.closed))
      to_.entrance.listeners[listener.port] = listener.tls;
    // Requests for its host are for no other listener, even if it has no routes.
    if (!listener.host.empty()) hosts_[{listener.port, listener.host}];
    add_certificates(listener);
    if (!listener.client || listener.closed || listener.client->authority.empty()) return;
    // At the nodes' addresses, failing handshakes would also lock out the visitors of other routes.
    const bool is_strict = is_alone && listener.client->mode == nginx::ClientMode::kRequired;
    std::set<std::string> hosts = listener.route_hosts;
    if (is_alone) hosts.insert(listener.host);
    for (const std::string& host : hosts)
      to_.entrance.handshakes.push_back(
          {certificate_port(listener), host, listener.client->authority, is_strict});
  }

  void add(const Object& route) {
    const Elements parents(attachment_of(route).parents);
    auto& findings = is_grpc_route(route) ? to_.findings.grpc_routes : to_.findings.routes;
    std::optional<HttpRules> rules;
    RouteHosts hosts;
    for (unsigned i = 0; i < parents.size(); ++i) {
      const ParentReference& parent = *parents[i];
      std::string gateway = gateway_of(parent, route);
      if (gateway.empty()) continue;
      if (!rules) rules = read_rules(route, sources_, objects_.grants, policies_);
      ParentFindings found{i, rules->conditions};
      bool valid = found.conditions[0].holds || !rules->matches.empty();  // closed rules count
      ForeignHosts foreign;
      Finding attached = attach(gateway, parent, route, valid ? &hosts : nullptr, &foreign);
      if (!foreign.conflict.empty())
        found.conditions.push_back(
            {requests::kHostConflict, true, requests::kHostConflict, foreign.conflict});
      const std::string& taken = foreign.refusal;
      if (attached.holds && found.conditions[0].holds && !taken.empty() &&
          std::ranges::count(found.conditions, "PartiallyInvalid", &Finding::type) == 0)
        found.conditions.push_back({"PartiallyInvalid", true, acme::fault::kHostTaken, taken});
      if (attached.holds) {
        policies_.add_ancestor(gateway, rules->services, &to_.findings);
      } else {
        found.conditions[0] = std::move(attached);
      }
      findings[namespaced_name(route)].push_back(std::move(found));
    }
    if (!rules) return;
    to_.routing.services.merge(rules->services);
    for (const auto& [host, listener] : hosts) {
      std::vector<HttpMatch>& matches = hosts_[host];
      for (HttpMatch match : rules->matches) {
        if (listener->closed) match.close();
        for (Option& option : match.options)
          option.backend = add_backend_via(*listener, option.backend, rules->backends);
        matches.push_back(std::move(match));
      }
    }
  }

  // Adds a route's backend to the model. Returns its name there, which is the listener's own if the
  // listener checks client certificates or presents one.
  std::string add_backend_via(const Listener& listener, const std::string& backend,
                              const Model& from) {
    if (backend == kBrokenBackend || backend == kClosedBackend) return backend;
    Handling handling = value_or_empty(from.handling, backend);
    handling.guards.client = listener.client;
    const bool presents = handling.tls && backend_certificates_.contains(listener.gateway);
    if (presents) {
      handling.tls->client = backend_certificates_.at(listener.gateway).pem;
      if (handling.tls->client.empty()) return kClosedBackend;
    }
    std::string name = backend;
    if (presents || listener.client) {
      const std::string id =
          listener.gateway + "/" + std::to_string(listener.port) + "/" + listener.host;
      name += "/VIA" + to_hex(secrets::sha256(as_bytes(id))).substr(0, kListenerIdDigits);
    }
    Model& model = to_.routing.model;
    if (from.backends.contains(backend))
      model.backends.try_emplace(name, from.backends.at(backend));
    if (handling != Handling()) model.handling.try_emplace(name, std::move(handling));
    return name;
  }

  // Returns the NAMESPACE/NAME of the Gateway; "": it isn't one of this controller.
  std::string gateway_of(const ParentReference& parent, const Object& route) const {
    if (parent.group() && text_of(parent.group()) != route.kind().group) return "";
    if (parent.kind() && text_of(parent.kind()) != "Gateway") return "";
    std::string ns = parent.namespace_() ? parent.namespace_()->str() : std::string(route.ns());
    std::string name = ns + "/" + string_of(parent.name());
    bool known = std::any_of(objects_.gateways.begin(), objects_.gateways.end(),
                             [&](const Object& g) { return namespaced_name(g) == name; });
    return known ? name : "";
  }

  bool may_serve(const std::string& host, const Listener& listener, const Object& route,
                 ForeignHosts* foreign) const {
    // Ingresses without a host own such requests only on their own ports.
    if (host.empty() && listener.port != ports_.http && listener.port != ports_.https) return true;
    const std::string refusal = sources_.hosts.refusal(host, route, listener.object.ns());
    const std::string conflict = sources_.hosts.conflict(host, route, listener.object.ns());
    if (!refusal.empty()) foreign->refusal = refusal;
    if (refusal.empty() && !conflict.empty()) foreign->conflict = conflict;
    return refusal.empty();
  }

  // Adds the hosts for which requests reach the route through the parent; not if `hosts` is null.
  Finding attach(const std::string& gateway, const ParentReference& parent, const Object& route,
                 RouteHosts* hosts, ForeignHosts* foreign) {
    bool exists = false, admitted = false, matches = false;
    for (Listener& listener : listeners_) {
      if (listener.gateway != gateway ||
          (parent.section_name() && text_of(parent.section_name()) != listener.name) ||
          (parent.port() && *parent.port() != listener.port))
        continue;
      exists = true;
      if (!admits(listener, route, objects_)) continue;
      admitted = true;
      std::vector<std::string> names = common_hosts(listener, route);
      std::erase_if(names, [&](const std::string& name) {
        return !may_serve(name, listener, route, foreign);
      });
      if (names.empty()) continue;
      matches = true;
      ++listener.findings.attached_routes;
      for (const std::string& name : names) {
        if (!hosts || !listener.served || !is_for(listener, name)) continue;
        const Listener*& chosen = (*hosts)[{listener.port, name}];
        if (!chosen || strictness_of(listener) > strictness_of(*chosen)) chosen = &listener;
        listener.route_hosts.insert(name);
        add_user(listener, name, route);
      }
    }
    if (!exists) return refused("NoMatchingParent", "the Gateway has no such listener");
    if (!admitted)
      return refused("NotAllowedByListeners",
                     "no listener allows routes of this kind and namespace");
    if (!matches && !foreign->refusal.empty())
      return refused(acme::fault::kHostTaken, foreign->refusal);
    if (!matches)
      return refused("NoMatchingListenerHostname", "no listener has one of the route's hostnames");
    return {"Accepted", true, "Accepted"};
  }

  static std::vector<std::string> common_hosts(const Listener& listener, const Object& route) {
    const auto* wanted = attachment_of(route).hostnames;
    if (!wanted || wanted->size() == 0) return {listener.host};
    std::vector<std::string> out;
    for (const auto* hostname : *wanted) {
      std::string host = host_of(text_of(hostname));
      if (host.size() > kMaxHostBytes) continue;
      if (covers(listener.host, host)) {
        out.push_back(std::move(host));
      } else if (covers(host, listener.host)) {
        out.push_back(listener.host);
      }
    }
    return out;
  }

  // Requests are for the listener with the most specific host only.
  bool is_for(const Listener& listener, const std::string& host) const {
    return std::none_of(listeners_.begin(), listeners_.end(), [&](const Listener& other) {
      return other.served && other.port == listener.port && covers(other.host, host) &&
             other.host.size() > listener.host.size();
    });
  }

  uint16_t certificate_port(const Listener& listener) const {
    return listener.port == ports_.https ? 0 : listener.port;
  }

  // `naming`: the object that has the host.
  void add_user(const Listener& listener, const std::string& host, const Object& naming) {
    if (!listener.tls) return;
    to_.certificates.add_user(certificate_port(listener), host, listener.object,
                              naming.meta().creation_timestamp().value_or(0));
  }

  void add_certificates(const Listener& listener) {
    if (listener.certificates.empty()) return;
    // On the port for Ingresses, only a listener for all hosts has the default certificate.
    if (listener.host.empty() || listener.port != ports_.https) {
      std::string& pem = to_.entrance.default_certificates[listener.port];
      if (pem.empty() || (listener.host.empty() && !for_all_hosts_.contains(listener.port)))
        pem = listener.certificates.front().pem;
      if (listener.host.empty()) for_all_hosts_.insert(listener.port);
    }
    add_user(listener, listener.host, listener.object);
    std::vector<std::string> hosts;
    if (!listener.host.empty())
      hosts.push_back((listener.host.starts_with('.') ? "*" : "") + listener.host);
    for (const TlsSecret& secret : listener.certificates) {
      to_.certificates.add({certificate_port(listener), std::string(listener.object.ns()),
                            listener.gateway + "/" + listener.name, hosts, secret});
    }
  }

  void report_gateways() {
    for (const Object& gateway : objects_.gateways) {
      std::string name = namespaced_name(gateway), problem;
      GatewayFindings& found = to_.findings.gateways[name];
      bool serves = false, is_insecure = false;
      for (Listener& listener : listeners_) {
        if (listener.gateway != name) continue;
        const bool is_open = listener.served && !listener.closed;
        serves |= is_open;
        is_insecure |= listener.client && listener.client->mode == nginx::ClientMode::kUnverified;
        if (!is_open && problem.empty())
          problem =
              "listener " + listener.name + ": " + listener.findings.conditions.back().message;
        found.listeners.push_back(std::move(listener.findings));
      }
      found.served = serves;
      found.conditions = {
          {"Accepted", serves, problem.empty() ? "Accepted" : "ListenersNotValid", problem},
          {"Programmed", serves, serves ? "Programmed" : "Invalid", serves ? "" : problem}};
      if (backend_certificates_.contains(name))
        found.conditions.push_back(backend_certificates_.at(name).resolved);
      if (is_insecure)
        found.conditions.push_back({"InsecureFrontendValidationMode", true, "ConfigurationChanged",
                                    "clients without a valid certificate are admitted"});
    }
  }

  const GatewayObjects& objects_;
  const Sources& sources_;
  const NodePorts& ports_;
  const BackendPolicies& policies_;
  Output to_;
  std::vector<Listener> listeners_;
  std::map<Host, std::vector<HttpMatch>> hosts_;
  std::set<uint16_t> for_all_hosts_;  // ports with such an HTTPS listener
  std::map<std::string, BackendCertificate> backend_certificates_;  // by Gateway
};

void add_listener_certificates(const CertificateChoice& choice, const acme::HostOwners& owners,
                               Entrance* to) {
  for (const auto& [port, uses_tls] : to->listeners) {
    if (uses_tls)
      std::ranges::move(choice.choose(port, owners), std::back_inserter(to->certificates));
  }
}

void report_own_address(const Object& gateway, const std::string& address, bool is_placed,
                        GatewayFindings* to) {
  auto deny = [&](const char* type, const char* reason, std::string message) {
    *std::ranges::find(to->conditions, type, &Finding::type) = {type, false, reason,
                                                                std::move(message)};
  };
  for (const auto* wanted : Elements(gateway.as<gateway::v1::Gateway>()->spec()->addresses())) {
    const std::string value = string_of(wanted->value());
    if (wanted->type() && text_of(wanted->type()) != "IPAddress")
      deny("Accepted", "UnsupportedAddress", "addresses must have the type IPAddress");
    if (!value.empty() && value != address)
      deny("Programmed", "AddressNotUsable",
           "a Gateway has only one address of its own; remove " + value + " from spec.addresses");
  }
  to->own_address = is_placed ? address : "";
  if (address.empty()) {
    deny("Programmed", "AddressNotAssigned",
         "the Gateway needs a free IPv4 address of the range for load balancers; set or widen it "
         "with kubus up --load-balancer-range");
  } else if (!is_placed) {
    deny("Programmed", "AddressNotAssigned",
         "no node answers for " + address + " yet; see the Gateway's Events");
  }
}

}  // namespace

std::set<uint16_t> further_ports(const std::vector<Object>& gateways, const NodePorts& ports) {
  std::set<uint16_t> out;
  for (const Object& gateway : gateways) {
    const auto* listeners = gateway.as<gateway::v1::Gateway>()->spec()->listeners();
    for (unsigned i = 0; listeners && i < listeners->size(); ++i)
      out.insert(static_cast<uint16_t>(listeners->Get(i)->port().value_or(0)));
  }
  for (uint16_t port : {uint16_t{0}, ports.http, ports.https}) out.erase(port);
  return out;
}

Findings route_gateways(const GatewayObjects& objects, const Sources& sources,
                        const NodePorts& ports, Routing* to) {
  const BackendPolicies policies(objects.policies, sources);
  Findings out;
  GatewayObjects part = objects;
  std::erase_if(part.gateways, [&](const Object& gateway) {
    return objects.own_addresses.contains(namespaced_name(gateway));
  });
  GatewayRouter(part, sources, ports, policies, {*to, out, to->model, to->certificates}).run();
  for (const Object& gateway : objects.gateways) {
    auto own = objects.own_addresses.find(namespaced_name(gateway));
    if (own == objects.own_addresses.end()) continue;
    const auto& [name, address] = *own;
    part.gateways = {gateway};
    Entrance entrance;
    CertificateChoice certificates;
    const NodePorts own_ports{
        .address = address, .http = 0, .https = 0, .busy = ports.busy_everywhere};
    GatewayRouter(part, sources, own_ports, policies, {*to, out, entrance, certificates}).run();
    add_listener_certificates(certificates, sources.hosts.reserved, &entrance);
    if (!address.empty()) to->model.own_addresses[address] = std::move(entrance);
    report_own_address(gateway, address, !objects.unplaced.contains(address), &out.gateways[name]);
  }
  add_listener_certificates(to->certificates, sources.hosts.reserved, &to->model);
  return out;
}

}  // namespace kubus::ingress
