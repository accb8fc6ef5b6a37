#include "agents/ingress/routing/gateway_status.h"

#include <array>
#include <boost/json.hpp>

#include "agents/ingress/routing/ingresses.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/requests/refusals.h"

namespace kubus::ingress {
namespace {

namespace json = boost::json;

// In alphabetical order, as the API demands.
constexpr const char* kFeatures[] = {"BackendTLSPolicy",
                                     "GRPCRoute",
                                     "GRPCRouteNamedRouteRule",
                                     "GRPCRouteRequestHeaderModifier",
                                     "Gateway",
                                     "GatewayAddressEmpty",
                                     "GatewayBackendClientCertificate",
                                     "GatewayFrontendClientCertificateValidation",
                                     "GatewayFrontendClientCertificateValidationInsecureFallback",
                                     "GatewayHTTPListenerIsolation",
                                     "GatewayPort8080",
                                     "GatewayStaticAddresses",
                                     "HTTPRoute",
                                     "HTTPRoute303RedirectStatusCode",
                                     "HTTPRoute307RedirectStatusCode",
                                     "HTTPRoute308RedirectStatusCode",
                                     "HTTPRouteBackendProtocolH2C",
                                     "HTTPRouteBackendProtocolWebSocket",
                                     "HTTPRouteBackendRequestHeaderModification",
                                     "HTTPRouteBackendTimeout",
                                     "HTTPRouteBackendURLRewrite",
                                     "HTTPRouteCORS",
                                     "HTTPRouteDestinationPortMatching",
                                     "HTTPRouteHostRewrite",
                                     "HTTPRouteMethodMatching",
                                     "HTTPRouteNamedRouteRule",
                                     "HTTPRouteParentRefPort",
                                     "HTTPRoutePathRedirect",
                                     "HTTPRoutePathRewrite",
                                     "HTTPRoutePortRedirect",
                                     "HTTPRouteQueryParamMatching",
                                     "HTTPRouteRequestTimeout",
                                     "HTTPRouteResponseHeaderModification",
                                     "HTTPRouteSchemeRedirect",
                                     "ReferenceGrant"};
constexpr const char* kUnsupportedFeatures =
    "unsupported features: BackendTLSPolicySANValidation, ClusterTrustBundle, "
    "GatewayAddressRoutability, GatewayAddressRoutabilityCluster, "
    "GatewayHTTPSListenerDetectMisdirectedRequests, GatewayInfrastructure, GatewayListenerFilters, "
    "GatewayRouteHostnameIntersectionPrecedence, HTTPRouteExternalAuth, "
    "HTTPRouteExternalAuthForwardBody, HTTPRouteExternalAuthHTTP, HTTPRouteRequestMirror, "
    "HTTPRouteRequestMultipleMirrors, HTTPRouteRequestPercentageMirror, HTTPRouteRetryCodes, "
    "HTTPRouteRetryConnectionError, ListenerSet, TCPRoute, TLSRoute, UDPRoute";

// Conditions of other types belong to other controllers.
constexpr std::array<std::string_view, 7> kOwnConditions = {
    "Accepted",         "Conflicted", requests::kHostConflict, "InsecureFrontendValidationMode",
    "PartiallyInvalid", "Programmed", "ResolvedRefs"};
constexpr size_t kMaxAncestors = 16;  // of the API

// Returns the element of a list with that value, or null.
const json::value& element(const json::value& list, std::string_view key,
                           const json::value& value) {
  static const json::value kNone;
  if (!list.is_array()) return kNone;
  for (const json::value& e : list.get_array()) {
    if (value_in(e, key) == value) return e;
  }
  return kNone;
}

class StatusWriter {
 public:
  using Entries = std::vector<std::pair<json::value, std::vector<Finding>>>;

  StatusWriter(const Object& object, int64_t now)
      : object_(codec::to_value(object.kind(), object.bytes())),
        generation_(object.generation()),
        now_(codec::format_time(now)) {}

  const json::value& object() const { return object_; }
  const json::value& status() const { return value_in(object_, "status"); }

  // Conditions keep the time of their last change.
  json::array conditions(const std::vector<Finding>& findings, const json::value& before) const {
    json::array out;
    for (const Finding& f : findings) {
      json::object c{{"type", f.type},
                     {"status", f.holds ? "True" : "False"},
                     {"observedGeneration", generation_},
                     {"lastTransitionTime", now_},
                     {"reason", f.reason},
                     {"message", f.message}};
      const json::value& old = element(before, "type", c["type"]);
      if (value_in(old, "status") == c["status"])
        c["lastTransitionTime"] = value_in(old, "lastTransitionTime");
      out.push_back(std::move(c));
    }
    if (!before.is_array()) return out;
    for (const json::value& c : before.get_array()) {
      if (!is_among(kOwnConditions, text_in(c, "type"))) out.push_back(c);
    }
    return out;
  }

  // Returns the patch that replaces this controller's entries in the parents or ancestors.
  // `entries`: for each the value of its field `key`, and its conditions.
  std::string patch_entries(const char* list, const char* key, const Entries& entries,
                            size_t limit = SIZE_MAX) const {
    json::array out;
    json::value own = json::array();
    for (const json::value& entry : array_in(status(), list))
      (text_in(entry, "controllerName") == kController ? own.get_array() : out).push_back(entry);
    if (entries.empty() && own.get_array().empty()) return "";
    for (const auto& [ref, findings] : entries) {
      if (out.size() >= limit) break;
      const json::value& old = element(own, key, ref);
      out.push_back(
          json::object{{key, ref},
                       {"controllerName", kController},
                       {"conditions", conditions(findings, value_in(old, "conditions"))}});
    }
    return patch({{list, std::move(out)}});
  }

  std::string patch(json::object wanted) const {
    bool same = true;
    for (const auto& [name, value] : wanted) same &= value_in(status(), name) == value;
    return same ? "" : json::serialize(json::object{{"status", std::move(wanted)}});
  }

 private:
  json::value object_;
  int64_t generation_;
  std::string now_;
};

std::set<std::string> listed_addresses(const Object& gateway) {
  std::set<std::string> out;
  const auto* status = gateway.as<gateway::v1::Gateway>()->status();
  if (!status || !status->addresses()) return out;
  for (const auto* address : *status->addresses()) out.insert(string_of(address->value()));
  return out;
}

// Whether each holder of the visitors' address can serve it. Other ports may be busy on some nodes.
bool suits_every_node(const Object& gateway) {
  constexpr int kHttp = 80, kHttps = 443;
  const auto* spec = gateway.as<gateway::v1::Gateway>()->spec();
  for (const auto* listener : Elements(spec->listeners())) {
    const int port = listener->port().value_or(0);
    if (port != kHttp && port != kHttps) return false;
  }
  return spec->addresses() == nullptr || spec->addresses()->size() == 0;
}

}  // namespace

std::string class_status(const Object& gateway_class, int64_t now) {
  StatusWriter writer(gateway_class, now);
  Finding accepted{"Accepted", true, "Accepted", kUnsupportedFeatures};
  if (gateway_class.as<gateway::v1::GatewayClass>()->spec()->parameters_ref())
    accepted = {"Accepted", false, "InvalidParameters", "the controller has no parameters"};
  json::array features;
  for (const char* feature : kFeatures) features.push_back(json::object{{"name", feature}});
  return writer.patch(
      {{"conditions", writer.conditions({accepted}, value_in(writer.status(), "conditions"))},
       {"supportedFeatures", std::move(features)}});
}

std::string gateway_status(const Object& gateway, const GatewayFindings& findings,
                           const Addresses& addresses, int64_t now) {
  if (!addresses.is_known()) return "";
  StatusWriter writer(gateway, now);
  std::set<std::string> serving = addresses.updated(listed_addresses(gateway), findings.served);
  std::string reporter = *(serving.empty() ? addresses.serving : serving).begin();
  if (findings.own_address) {
    reporter = addresses.own;
    serving.clear();
    if (!findings.own_address->empty()) serving.insert(*findings.own_address);
  } else if (!addresses.shared.empty() && suits_every_node(gateway)) {
    reporter = *addresses.serving.begin();
    if (reporter != addresses.own) return "";
    serving.clear();
    if (findings.served) serving.insert(addresses.shared);
  }
  json::value list;  // null if it is empty, as in a stored object
  if (!serving.empty()) list.emplace_array();
  for (const std::string& address : serving)
    list.get_array().push_back(json::object{{"type", "IPAddress"}, {"value", address}});
  json::object status;
  status["addresses"] = std::move(list);
  if (reporter != addresses.own) return writer.patch(std::move(status));
  json::array listeners;
  for (const ListenerFindings& l : findings.listeners) {
    json::array kinds;
    for (const std::string& kind : l.kinds)
      kinds.push_back(json::object{{"group", gateway.kind().group}, {"kind", kind}});
    const json::value& before =
        element(value_in(writer.status(), "listeners"), "name", json::value(l.name));
    listeners.push_back(json::object{
        {"name", l.name},
        {"supportedKinds", std::move(kinds)},
        {"attachedRoutes", l.attached_routes},
        {"conditions", writer.conditions(l.conditions, value_in(before, "conditions"))}});
  }
  status["conditions"] =
      writer.conditions(findings.conditions, value_in(writer.status(), "conditions"));
  status["listeners"] = std::move(listeners);
  return writer.patch(std::move(status));
}

std::string route_status(const Object& route, const std::vector<ParentFindings>& parents,
                         int64_t now) {
  StatusWriter writer(route, now);
  const json::array& refs = array_in(value_in(writer.object(), "spec"), "parentRefs");
  StatusWriter::Entries entries;
  for (const ParentFindings& p : parents) {
    // The route may have changed since.
    if (p.parent < refs.size()) entries.emplace_back(refs[p.parent], p.conditions);
  }
  return writer.patch_entries("parents", "parentRef", entries);
}

std::string policy_status(const Object& policy, const PolicyFindings& findings, int64_t now) {
  StatusWriter::Entries entries;
  for (std::string_view name : findings.gateways) {
    const std::string_view ns = take_until(&name, '/');
    json::object ref{
        {"group", policy.kind().group}, {"kind", "Gateway"}, {"namespace", ns}, {"name", name}};
    entries.emplace_back(std::move(ref), findings.conditions);
  }
  return StatusWriter(policy, now)
      .patch_entries("ancestors", "ancestorRef", entries, kMaxAncestors);
}

}  // namespace kubus::ingress
