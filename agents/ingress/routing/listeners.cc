#include "agents/ingress/routing/listeners.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <tuple>

#include "agents/ingress/routing/gateway_tls.h"
#include "agents/ingress/routing/protections.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::ingress {
namespace {

using Spec = gateway::v1::Listener;

// Why a listener isn't served: the condition that says so, besides Programmed.
using Refusal = std::optional<Finding>;

class ListenerReader {
 public:
  ListenerReader(const GatewayObjects& objects, const Sources& sources, const NodePorts& ports)
      : objects_(objects), sources_(sources), ports_(ports) {}

  std::vector<Listener> run() {
    std::vector<Object> gateways = objects_.gateways;
    std::sort(gateways.begin(), gateways.end(), [](const Object& a, const Object& b) {
      auto order = [](const Object& o) {
        return std::make_tuple(o.meta().creation_timestamp().value_or(0), o.ns(), o.name());
      };
      return order(a) < order(b);
    });
    for (const Object& gateway : gateways) {
      const auto* all = gateway.as<gateway::v1::Gateway>()->spec()->listeners();
      const std::vector<std::string> unenforced = unenforced_in_listeners(gateway);
      for (unsigned i = 0; all && i < all->size(); ++i) {
        read(gateway, *all->Get(i), i, i < unenforced.size() ? unenforced[i] : "");
      }
    }
    return std::move(out_);
  }

 private:
  void read(const Object& gateway, const Spec& spec, unsigned place,
            const std::string& unenforced) {
    Listener listener{.gateway = namespaced_name(gateway),
                      .object = gateway,
                      .name = string_of(spec.name()),
                      .port = static_cast<uint16_t>(spec.port().value_or(0)),
                      .tls = text_of(spec.protocol()) == "HTTPS",
                      .host = host_of(text_of(spec.hostname()))};
    listener.findings.name = listener.name;
    Finding accepted{"Accepted", true, "Accepted"}, conflicted{"Conflicted", false, "NoConflicts"};
    if (Refusal refusal = check_port(spec, listener)) accepted = *refusal;
    if (!objects_.own_addresses.contains(listener.gateway) && !has_address(gateway))
      accepted = {"Accepted", false, "PortUnavailable",
                  "no node that serves Gateways has one of the requested addresses"};
    Refusal conflict = accepted.holds ? check_conflicts(listener) : std::nullopt;
    if (conflict) conflicted = *conflict;
    const std::string taken = sources_.hosts.refusal(listener.host, gateway);
    if (!listener.host.empty() && !taken.empty())
      conflicted = {"Conflicted", true, "HostnameConflict", taken};
    Finding resolved = resolve(gateway, spec, &listener);
    read_namespaces(gateway, spec, place, &listener);
    listener.served =
        accepted.holds && !conflicted.holds && (!listener.tls || !listener.certificates.empty());
    const Exclusion exclusion = sources_.exclusion_of({Suspect::Kind::kGateway, listener.gateway});
    if (exclusion >= Exclusion::kRoughlyClosed) listener.certificates.clear();
    if (exclusion == Exclusion::kAbsent) listener.served = false;
    if (listener.served) protocols_.emplace(listener.port, listener.tls);
    Finding programmed = listener.served ? Finding{"Programmed", true, "Programmed"}
                                         : Finding{"Programmed", false, "Invalid",
                                                   !accepted.holds    ? accepted.message
                                                   : conflicted.holds ? conflicted.message
                                                                      : resolved.message};
    // A closed listener keeps its routes, so that their requests reach no other listener.
    if (Refusal refusal = check_protections(listener, unenforced, resolved)) {
      listener.closed = true;
      accepted = *refusal;
      programmed = {"Programmed", false, "Invalid", refusal->message};
    }
    listener.findings.conditions = {accepted, conflicted, resolved, programmed};
    out_.push_back(std::move(listener));
  }

  Refusal check_protections(const Listener& listener, const std::string& unenforced,
                            const Finding& resolved) const {
    if (!unenforced.empty())
      return Finding{"Accepted", false, requests::kUnsupportedProtection, unenforced};
    const std::optional<ClientGuard>& client = listener.client;
    if (client && client->mode == nginx::ClientMode::kRequired && client->authority.empty())
      return Finding{"Accepted", false, "NoValidCACertificate",
                     "it demands client certificates, but has no valid CA: " + resolved.message};
    const Suspect gateway{Suspect::Kind::kGateway, listener.gateway};
    if (sources_.exclusions.contains(gateway))
      return Finding{"Accepted", false, requests::kRefusedByProxy, gateway.refusal()};
    return std::nullopt;
  }

  // Whether the Gateway can have an address that it requests.
  bool has_address(const Object& gateway) const {
    const auto* wanted = gateway.as<gateway::v1::Gateway>()->spec()->addresses();
    return !wanted || wanted->size() == 0 ||
           std::any_of(wanted->begin(), wanted->end(), [&](const gateway::v1::GatewayAddress* a) {
             return text_of(a->value()).empty() || text_of(a->value()) == ports_.address;
           });
  }

  Refusal check_port(const Spec& spec, const Listener& listener) const {
    auto refuse = [](const char* reason, std::string message) {
      return Finding{"Accepted", false, reason, std::move(message)};
    };
    std::string protocol = string_of(spec.protocol()), port = std::to_string(listener.port);
    if (protocol != "HTTP" && protocol != "HTTPS")
      return refuse("UnsupportedProtocol", "the protocol " + protocol + " isn't supported");
    if (spec.tls() && text_of(spec.tls()->mode()) == "Passthrough")
      return refuse("UnsupportedProtocol", "the TLS mode Passthrough isn't supported");
    if (listener.port == 0 || spec.port() != listener.port)
      return refuse("PortUnavailable", "the port must be between 1 and 65535");
    if (listener.host.size() > kMaxHostBytes)
      return refuse("UnsupportedValue", "the hostname is too long");
    if (listener.port == (listener.tls ? ports_.http : ports_.https))
      return refuse("PortUnavailable",
                    "port " + port + " of the node is for " + (listener.tls ? "HTTP" : "HTTPS"));
    if (ports_.busy.contains(listener.port))
      return refuse("PortUnavailable", "another program uses port " + port + " of the node");
    return std::nullopt;
  }

  Refusal check_conflicts(const Listener& listener) const {
    auto protocol = protocols_.find(listener.port);
    if (protocol != protocols_.end() && protocol->second != listener.tls)
      return Finding{"Conflicted", true, "ProtocolConflict",
                     "another listener uses the port with another protocol"};
    for (const Listener& other : out_) {
      if (other.served && other.gateway == listener.gateway && other.port == listener.port &&
          other.host == listener.host)
        return Finding{"Conflicted", true, "HostnameConflict",
                       "the listener " + other.name + " has the same port and host"};
    }
    return std::nullopt;
  }

  Finding resolve(const Object& gateway, const Spec& spec, Listener* listener) {
    TlsReferences references(gateway, sources_, objects_.grants);
    if (const auto* validation = client_validation_of(gateway, spec)) {
      listener->client = ClientGuard{.authority = references.authorities(*validation)};
      if (admits_all_clients(*validation)) listener->client->mode = nginx::ClientMode::kUnverified;
    }
    std::vector<std::string> supported;
    if (listener->tls || text_of(spec.protocol()) == "HTTP") supported = {"HTTPRoute", "GRPCRoute"};
    const Elements kinds(get(spec.allowed_routes(), &gateway::v1::AllowedRoutes::kinds));
    if (kinds.empty()) listener->findings.kinds = supported;
    for (const auto* kind : kinds) {
      std::string_view group = kind->group() ? text_of(kind->group()) : gateway.kind().group;
      const std::string name = string_of(kind->kind());
      if (group == gateway.kind().group && is_among(supported, name)) {
        listener->findings.kinds.push_back(name);
      } else {
        references.refuse("InvalidRouteKinds", "routes of the kind " + name + " aren't supported");
      }
    }
    if (!listener->tls) return references.resolved();
    const Elements refs(get(spec.tls(), &gateway::v1::ListenerTLS::certificate_refs));
    if (refs.empty())
      references.refuse("InvalidCertificateRef", "the listener has no certificateRefs");
    for (const auto* ref : refs) {
      TlsSecret secret = references.certificate(*ref, "InvalidCertificateRef");
      if (!secret.pem.empty()) listener->certificates.push_back(std::move(secret));
    }
    return references.resolved();
  }

  static void read_namespaces(const Object& gateway, const Spec& spec, unsigned place,
                              Listener* listener) {
    const auto* allowed = spec.allowed_routes() ? spec.allowed_routes()->namespaces() : nullptr;
    std::string_view from = allowed && allowed->from() ? text_of(allowed->from()) : "Same";
    if (from == "All") return;
    if (from != "Selector") {
      listener->only_namespace = from == "Same" ? gateway.ns() : "";
      return;
    }
    listener->namespaces = *selectors::LabelSelector::from_value(nullptr);
    if (!allowed->selector()) return;
    boost::json::value object = codec::to_value(gateway.kind(), gateway.bytes());
    auto selector = selectors::LabelSelector::from_value(object.at_pointer(
        "/spec/listeners/" + std::to_string(place) + "/allowedRoutes/namespaces/selector"));
    if (selector) listener->namespaces = *std::move(selector);
  }

  const GatewayObjects& objects_;
  const Sources& sources_;
  const NodePorts& ports_;
  std::map<uint16_t, bool> protocols_;  // of served ports: whether they use TLS
  std::vector<Listener> out_;
};

}  // namespace

std::string host_of(std::string_view hostname) {
  return to_lower(hostname.starts_with("*.") ? hostname.substr(1) : hostname);
}

std::vector<Listener> find_listeners(const GatewayObjects& objects, const Sources& sources,
                                     const NodePorts& ports) {
  return ListenerReader(objects, sources, ports).run();
}

bool admits(const Listener& listener, const Object& route, const GatewayObjects& objects) {
  if (!is_among(listener.findings.kinds, route.kind().kind)) return false;
  if (listener.only_namespace) return *listener.only_namespace == route.ns();
  if (!listener.namespaces) return true;
  Object ns = objects.ns(route.ns());
  return ns && listener.namespaces->matches([&](std::string_view key) { return ns.label(key); });
}

}  // namespace kubus::ingress
