#include "agents/ingress/routing/gateways.h"

#include <algorithm>
#include <map>
#include <optional>

#include "agents/ingress/routing/grants.h"
#include "agents/ingress/routing/http_rules.h"
#include "agents/ingress/routing/listeners.h"
#include "agents/ingress/routing/places.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::ingress {
namespace {

using gateway::v1::HTTPRouteSpec;
using gateway::v1::ParentReference;

// Whether all hosts that `host` stands for are among those of `pattern`; both as in Model.
bool covers(std::string_view pattern, std::string_view host) {
  return pattern.empty() || pattern == host || (pattern[0] == '.' && host.ends_with(pattern));
}

Finding refused(const char* reason, std::string message) {
  return {"Accepted", false, reason, std::move(message)};
}

template <class F>
void each_certificate(const Object& gateway, F f) {
  const auto* listeners = gateway.as<gateway::v1::Gateway>()->spec()->listeners();
  for (unsigned i = 0; listeners && i < listeners->size(); ++i) {
    const auto* tls = listeners->Get(i)->tls();
    const auto* refs = tls ? tls->certificate_refs() : nullptr;
    for (unsigned j = 0; refs && j < refs->size(); ++j) f(*refs->Get(j));
  }
}

class GatewayRouter {
 public:
  GatewayRouter(const GatewayObjects& objects, const Sources& sources, const NodePorts& ports,
                Routing* to)
      : objects_(objects),
        sources_(sources),
        ports_(ports),
        to_(*to),
        listeners_(find_listeners(objects, sources, ports)) {}

  Findings run() {
    for (const Object& route : objects_.routes) add(route);
    for (const Listener& listener : listeners_) {
      if (!listener.served) continue;
      if (listener.port != ports_.http && listener.port != ports_.https)
        to_.model.listeners[listener.port] = listener.tls;
      // Requests for its host are for no other listener, even if it has no routes.
      if (!listener.host.empty()) hosts_[{listener.port, listener.host}];
      add_certificates(listener);
    }
    std::map<std::string, Places> taken;
    for (const Route& r : to_.model.routes) taken[r.host].emplace(r.match, r.path);
    for (auto& [host, matches] : hosts_) {
      bool shared = host.port == ports_.http || host.port == ports_.https;
      add_host(host, std::move(matches), shared ? taken[host.name] : Places(), &to_.model);
    }
    report_gateways();
    return std::move(out_);
  }

 private:
  using RouteHosts = std::map<Host, bool>;  // whether a listener refuses the requests

  void add(const Object& route) {
    const HTTPRouteSpec& spec = *route.as<gateway::v1::HTTPRoute>()->spec();
    std::optional<HttpRules> rules;
    RouteHosts hosts;
    for (unsigned i = 0; spec.parent_refs() && i < spec.parent_refs()->size(); ++i) {
      const ParentReference& parent = *spec.parent_refs()->Get(i);
      std::string gateway = gateway_of(parent, route);
      if (gateway.empty()) continue;
      if (!rules) rules = read_rules(route, sources_, objects_.grants);
      ParentFindings found{i, rules->conditions};
      bool valid = found.conditions[0].holds || !rules->matches.empty();  // closed rules count
      std::string taken;
      Finding attached = attach(gateway, parent, route, valid ? &hosts : nullptr, &taken);
      if (attached.holds && found.conditions[0].holds && !taken.empty() &&
          std::ranges::count(found.conditions, "PartiallyInvalid", &Finding::type) == 0)
        found.conditions.push_back({"PartiallyInvalid", true, acme::fault::kHostTaken, taken});
      if (!attached.holds) found.conditions[0] = std::move(attached);
      out_.routes[namespaced_name(route)].push_back(std::move(found));
    }
    if (!rules) return;
    to_.services.merge(rules->services);
    if (hosts.empty()) return;
    to_.model.backends.merge(rules->backends.backends);
    to_.model.handling.merge(rules->backends.handling);
    for (const auto& [host, closed] : hosts) {
      std::vector<HttpMatch>& matches = hosts_[host];
      for (const HttpMatch& match : rules->matches) {
        matches.push_back(match);
        if (closed) matches.back().close();
      }
    }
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

  // Adds the hosts for which requests reach the route through the parent; not if `hosts` is null.
  // `taken` gets the refusal of a host that belongs to the namespace of neither.
  Finding attach(const std::string& gateway, const ParentReference& parent, const Object& route,
                 RouteHosts* hosts, std::string* taken) {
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
        std::string refusal = sources_.check_owner(name, route.ns());
        if (refusal.empty() || gateway.starts_with(sources_.owners.at(name) + "/")) return false;
        *taken = std::move(refusal);
        return true;
      });
      if (names.empty()) continue;
      matches = true;
      ++listener.findings.attached_routes;
      for (const std::string& name : names) {
        if (!hosts || !listener.served || !is_for(listener, name)) continue;
        (*hosts)[{listener.port, name}] |= listener.closed;
        add_user(listener, name, route);
      }
    }
    if (!exists) return refused("NoMatchingParent", "the Gateway has no such listener");
    if (!admitted)
      return refused("NotAllowedByListeners",
                     "no listener allows routes of this kind and namespace");
    if (!matches && !taken->empty()) return refused(acme::fault::kHostTaken, *taken);
    if (!matches)
      return refused("NoMatchingListenerHostname", "no listener has one of the route's hostnames");
    return {"Accepted", true, "Accepted"};
  }

  static std::vector<std::string> common_hosts(const Listener& listener, const Object& route) {
    const auto* wanted = route.as<gateway::v1::HTTPRoute>()->spec()->hostnames();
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
      std::string& pem = to_.model.default_certificates[listener.port];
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
      GatewayFindings& found = out_.gateways[name];
      bool serves = false;
      for (Listener& listener : listeners_) {
        if (listener.gateway != name) continue;
        const bool is_open = listener.served && !listener.closed;
        serves |= is_open;
        if (!is_open && problem.empty())
          problem =
              "listener " + listener.name + ": " + listener.findings.conditions.back().message;
        found.listeners.push_back(std::move(listener.findings));
      }
      found.served = serves;
      found.conditions = {
          {"Accepted", serves, problem.empty() ? "Accepted" : "ListenersNotValid", problem},
          {"Programmed", serves, serves ? "Programmed" : "Invalid", serves ? "" : problem}};
    }
  }

  const GatewayObjects& objects_;
  const Sources& sources_;
  const NodePorts& ports_;
  Routing& to_;
  std::vector<Listener> listeners_;
  std::map<Host, std::vector<HttpMatch>> hosts_;
  std::set<uint16_t> for_all_hosts_;  // ports with such an HTTPS listener
  Findings out_;
};

}  // namespace

std::vector<std::string> secrets_of_gateway(const Object& gateway,
                                            const std::vector<Object>& grants) {
  std::vector<std::string> out;
  each_certificate(gateway, [&](const gateway::v1::SecretObjectReference& ref) {
    std::string ns = ref.namespace_() ? ref.namespace_()->str() : std::string(gateway.ns());
    if (is_permitted({gateway, "", "Secret", ns, text_of(ref.name())}, grants))
      out.push_back(ns + "/" + string_of(ref.name()));
  });
  return out;
}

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
  return GatewayRouter(objects, sources, ports, to).run();
}

}  // namespace kubus::ingress
