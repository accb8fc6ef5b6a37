#include "agents/ingress/test_requests/ways.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/requests/report.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/endpoints.h"
#include "services/common/net/messages/messages.h"

namespace kubus::ingress {
namespace {

// The dummy address of RFC 7600. It is in no local network, so it passes no list of such networks.
constexpr const char* kTestSource = "192.0.0.8";

// Returns the target's object; empty unless the target follows from it.
Object tested_object(const Served& served, const test_requests::Order& order,
                     const test_requests::Target& target) {
  Object object = served.find(target.resource, order.ns + "/" + target.name);
  if (std::ranges::count(test_requests::targets_of(object, order.paths), target) == 0) return {};
  return object;
}

// Whether the cluster has found all endpoints by the Service's selector.
bool has_only_own_pods(const std::vector<Object>& slices) {
  return std::ranges::all_of(slices, [](const Object& slice) {
    return slice.label("endpointslice.kubernetes.io/managed-by") ==
           "endpointslice-controller.k8s.io";
  });
}

bool stays_in_namespace(const Served& served, const std::string& ns, const std::string& backend) {
  if (!served.model.backends.contains(backend)) return true;  // haproxy answers itself
  std::string_view rest = backend;
  if (take_until(&rest, '/') != ns) return false;
  return has_only_own_pods(served.slices(ns + "/" + std::string(take_until(&rest, '/'))));
}

bool host_includes(std::string_view pattern, std::string_view host) {
  return pattern == host || (pattern.starts_with("*.") && host.ends_with(pattern.substr(1)));
}

bool has_certificate(const Model& model, const std::string& host) {
  return std::ranges::any_of(model.certificates, [&](const Certificate& c) {
    return c.port == 0 && !c.pem.empty() && std::ranges::any_of(c.hosts, [&](const auto& name) {
             return host_includes(name, host);
           });
  });
}

// A rule of the tested route, with one of its backends.
struct Candidate {
  uint16_t port = 0;
  std::string host;
  Option option;
};

std::vector<Candidate> candidates_of(const Served& served, const Entrance& entrance,
                                     const Object& route, const std::string& host) {
  const Model& model = served.model;
  std::vector<Candidate> out;
  auto consider = [&](uint16_t port, const Option& option) {
    auto rule = model.rules.find(option.rule);
    if (rule == model.rules.end() || rule->second.uid != route.uid()) return;
    // A Gateway's listener may narrow the hosts of an HTTPRoute.
    const std::string& own = rule->second.host;
    if (!host.empty() && !host_includes(host, own)) return;
    if (port == 0) {
      bool tls = option.https_only || has_certificate(model, own);
      port = tls ? served.settings.https_port : served.settings.http_port;
    }
    out.push_back({port, own, option});
  };
  for (const Route& r : entrance.routes) {
    consider(r.port, {{}, r.backend, r.https_only, r.rule});
    auto choice = model.choices.find(r.backend);
    if (choice == model.choices.end()) continue;
    for (const Option& option : choice->second) consider(r.port, option);
  }
  return out;
}

bool port_has_tls(const Served& served, const Entrance& entrance, uint16_t port) {
  auto listener = entrance.listeners.find(port);
  if (listener != entrance.listeners.end()) return listener->second;
  return port == served.settings.https_port;
}

// Such a host is meant to have TLS, even if its Secret is missing.
bool lists_for_tls(const Object& route, const std::string& host) {
  const boost::json::value spec = codec::part_to_value(route.kind(), route.bytes(), "spec");
  return std::ranges::any_of(array_in(spec, "tls"), [&](const boost::json::value& entry) {
    return std::ranges::any_of(array_in(entry, "hosts"), [&](const boost::json::value& name) {
      return name.is_string() && host_includes(name.get_string(), host);
    });
  });
}

// Searches as haproxy does: by the name, by its wildcard, and then the default.
std::vector<std::string> certificates_for(const Entrance& entrance, uint16_t port,
                                          const std::string& host) {
  const uint16_t listed_port = entrance.listeners.contains(port) ? port : 0;
  for (const std::string& name : {host, "*" + host.substr(std::min(host.find('.'), host.size()))}) {
    std::vector<std::string> out;
    for (const Certificate& c : entrance.certificates) {
      const bool on_port = c.port == listed_port || c.port == port;
      if (on_port && std::ranges::count(c.hosts, name) > 0 &&
          std::ranges::count(c.exceptions, host) == 0)
        out.push_back(c.pem);
    }
    if (!out.empty()) return out;
  }
  return {value_or_empty(entrance.default_certificates, port)};
}

}  // namespace

std::optional<TestEntrance> entrance_of(const Served& served, const test_requests::Order& order,
                                        const test_requests::Target& route) {
  Object object = tested_object(served, order, route);
  if (!object) return std::nullopt;
  const Entrance* entrance = &served.model;
  std::string address;
  std::vector<Candidate> candidates = candidates_of(served, *entrance, object, route.host);
  for (const auto& own : served.model.own_addresses) {
    if (!candidates.empty()) break;
    address = own.first;
    entrance = &own.second;
    candidates = candidates_of(served, *entrance, object, route.host);
  }
  if (candidates.empty()) return std::nullopt;
  const Candidate& best = *std::ranges::max_element(candidates, {}, [&](const Candidate& c) {
    return std::pair(c.host == route.host, port_has_tls(served, *entrance, c.port));
  });
  TestEntrance out{best.port, best.host, {}, port_has_tls(served, *entrance, best.port), address};
  if (out.host.empty()) out.host = served.settings.address;
  if (out.host.starts_with('*')) out.host = kTestClient + out.host.substr(1);
  if (!best.host.empty() && (out.tls || lists_for_tls(object, out.host))) {
    out.certificates =
        certificates_for(*entrance, out.tls ? out.port : served.settings.https_port, out.host);
  }
  for (const auto& [port, host, option] : candidates) {
    if (host == best.host && stays_in_namespace(served, order.ns, option.backend))
      out.backends.insert(
          fmt::format("{}{}{:x}", proxy_name(option.backend), kRuleMark, option.rule));
  }
  if (out.backends.empty()) return std::nullopt;
  return out;
}

std::optional<std::vector<PodEndpoint>> pods_behind(const Served& served,
                                                    const test_requests::Order& order,
                                                    const test_requests::Target& service) {
  Object object = tested_object(served, order, service);
  if (!object) return std::nullopt;
  const auto* port = agents::find_port(object, "", service.port);
  std::vector<Object> slices = served.slices(order.ns + "/" + service.name);
  if (port == nullptr || !has_only_own_pods(slices)) return std::nullopt;
  std::vector<PodEndpoint> out;
  for (const auto& e :
       agents::endpoints_of_port(slices, text_of(port->name()), "TCP", std::nullopt).usable()) {
    if (!e.is_pod) return std::nullopt;
    // With publishNotReadyAddresses, a Pod that still starts is listed as ready.
    const auto* conditions = e.endpoint->conditions();
    if (conditions != nullptr && !conditions->serving().value_or(true)) continue;
    out.push_back({{e.address, e.port}, string_of(e.endpoint->target_ref()->name())});
  }
  // A Pod with two addresses may listen only on that of IPv4.
  auto is_v6 = [](const PodEndpoint& e) {
    return e.endpoint.address.find(':') != std::string::npos;
  };
  if (!std::ranges::all_of(out, is_v6)) std::erase_if(out, is_v6);
  return out;
}

std::string test_request_text(const TestEntrance& entrance, const std::string& path) {
  http::Headers headers{{"Host", encode(entrance.host, ".-_", "%")},
                        {"User-Agent", kTestClient},
                        {"Accept", "text/html,*/*"},
                        {"Connection", "close"},
                        {kTestHeader, fmt::format("{}", fmt::join(entrance.backends, ","))}};
  return fmt::format("PROXY TCP4 {0} {0} 1024 {1}\r\n", kTestSource, entrance.port) +
         http::request_head("GET", path, headers, 0);
}

}  // namespace kubus::ingress
