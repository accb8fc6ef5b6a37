#include "agents/ingress/routing/gateway_status.h"

#include <boost/json.hpp>

#include "agents/ingress/routing/ingresses.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::ingress {
namespace {

namespace json = boost::json;

// In alphabetical order, as the API demands.
constexpr const char* kFeatures[] = {"Gateway",
                                     "GatewayHTTPListenerIsolation",
                                     "GatewayPort8080",
                                     "HTTPRoute",
                                     "HTTPRouteBackendRequestHeaderModification",
                                     "HTTPRouteBackendTimeout",
                                     "HTTPRouteDestinationPortMatching",
                                     "HTTPRouteHostRewrite",
                                     "HTTPRouteMethodMatching",
                                     "HTTPRouteParentRefPort",
                                     "HTTPRoutePathRedirect",
                                     "HTTPRoutePathRewrite",
                                     "HTTPRoutePortRedirect",
                                     "HTTPRouteQueryParamMatching",
                                     "HTTPRouteRequestTimeout",
                                     "HTTPRouteResponseHeaderModification",
                                     "HTTPRouteSchemeRedirect",
                                     "ReferenceGrant"};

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
    return out;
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
  Finding accepted{"Accepted", true, "Accepted"};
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
  if (!addresses.shared.empty() && suits_every_node(gateway)) {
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
    if (l.takes_http_routes)
      kinds.push_back(json::object{{"group", gateway.kind().group}, {"kind", "HTTPRoute"}});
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
  const json::value& before = value_in(writer.status(), "parents");
  json::array out;
  json::value own = json::array();
  for (size_t i = 0; before.is_array() && i < before.get_array().size(); ++i) {
    const json::value& parent = before.get_array()[i];
    bool is_own = value_in(parent, "controllerName") == json::value(kController);
    (is_own ? own.get_array() : out).push_back(parent);
  }
  if (parents.empty() && own.get_array().empty()) return "";
  const json::value& refs = value_in(value_in(writer.object(), "spec"), "parentRefs");
  for (const ParentFindings& p : parents) {
    // The route may have changed since.
    if (!refs.is_array() || p.parent >= refs.get_array().size()) continue;
    const json::value& ref = refs.get_array()[p.parent];
    const json::value& old = element(own, "parentRef", ref);
    out.push_back(
        json::object{{"parentRef", ref},
                     {"controllerName", kController},
                     {"conditions", writer.conditions(p.conditions, value_in(old, "conditions"))}});
  }
  return writer.patch({{"parents", std::move(out)}});
}

}  // namespace kubus::ingress
