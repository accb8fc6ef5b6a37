// Routes that stop working: the nodes refuse them, or their Services no longer lead to a program.
// A fork has no Ingress agents, so this asks the agents' own routing about both states.
#include <fmt/format.h>

#include <algorithm>

#include "agents/ingress/routing/gateways.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/gateways/own_address.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;

constexpr std::string_view kGatewayGroup = "gateway.networking.k8s.io";

json::value spec_in(const Object& object) {
  return object ? codec::part_to_value(object.kind(), object.bytes(), "spec") : json::value();
}

// `place`: NAMESPACE/NAME.
ObjectKey key_at(std::string_view group, std::string_view resource, const std::string& place) {
  size_t slash = place.find('/');
  return {&schema::builtin_kind(group, resource), place.substr(0, slash), place.substr(slash + 1)};
}

// A port of a Service, by its number or its name.
struct Backend {
  ObjectKey service;
  json::value port;
};

// Returns the backends that get requests.
std::vector<Backend> backends_of(const Object& route) {
  std::vector<Backend> out;
  auto add = [&](const json::value& named, const json::value& port) {
    std::string_view ns = text_in(named, "namespace"), kind = text_in(named, "kind");
    if (!named.is_object() || number_in(named, "weight", 1) == 0 ||
        (!kind.empty() && kind != "Service"))
      return;
    out.push_back({{&schema::builtin_kind("", "services"),
                    std::string(ns.empty() ? route.ns() : ns), string_in(named, "name")},
                   port});
  };
  auto add_of_ingress = [&](const json::value& backend) {
    const json::value &named = value_in(backend, "service"), &port = value_in(named, "port");
    add(named, value_in(port, text_in(port, "name").empty() ? "number" : "name"));
  };
  json::value spec = spec_in(route);
  add_of_ingress(value_in(spec, "defaultBackend"));
  for (const json::value& rule : array_in(spec, "rules")) {
    for (const json::value& path : array_in(object_in(rule, "http"), "paths"))
      add_of_ingress(value_in(path, "backend"));
    for (const json::value& named : array_in(rule, "backendRefs"))
      add(named, value_in(named, "port"));
  }
  return out;
}

// What the objects show about the program behind a backend.
struct Reach {
  enum class Kind : uint8_t {
    kUnknown,    // nothing; a missing Service or port is a fault of the route itself
    kNoPod,      // no Pod is ready for the port
    kOtherPort,  // the Pod declares or probes ports, but not this one
    kDeclared,
  };
  Kind kind = Kind::kUnknown;
  int64_t port = 0;  // of the Pod
};

Reach reach_of_pod(const Object& pod, int64_t port) {
  std::set<int64_t> known;
  json::value spec = spec_in(pod);
  for (const char* list : {"initContainers", "containers"}) {
    for (const json::value& container : array_in(spec, list)) {
      for (const json::value& declared : array_in(container, "ports"))
        known.insert(number_in(declared, "containerPort"));
      for (const char* probe : {"readinessProbe", "livenessProbe", "startupProbe"}) {
        for (const auto& action : object_in(container, probe))
          known.insert(number_in(action.value(), "port"));
      }
    }
  }
  known.erase(0);
  using enum Reach::Kind;
  return {known.empty() ? kUnknown : known.contains(port) ? kDeclared : kOtherPort, port};
}

using Refusals = std::map<ObjectKey, std::map<std::string, std::string>>;  // message → reason

// The routes before the change, or after it.
class RouteState {
 public:
  // `revision` 0: the present. `earlier`: the state before the change, or null.
  RouteState(Trial& trial, Revision revision, RouteState* earlier)
      : view_(trial.fork.admin(), revision, {}), earlier_(earlier) {}

  Object find(const ObjectKey& key) { return view_.find(key).value_or(Object()); }
  std::vector<Object> all(std::string_view group, std::string_view resource) {
    auto out =
        view_.list(schema::builtin_kind(group, resource), "").value_or(std::vector<Object>());
    std::ranges::transform(out, out.begin(), builtin_view);
    return out;
  }
  std::vector<Object> gateway_routes() {
    std::vector<Object> out = all(kGatewayGroup, "httproutes");
    std::ranges::move(all(kGatewayGroup, "grpcroutes"), std::back_inserter(out));
    return out;
  }
  const Status& status() const { return view_.status(); }

  // Returns why the nodes don't serve routes and Gateways, or parts of them.
  Refusals refusals() {
    ingress::Sources sources{
        .service = [&](const std::string& place) { return find(key_at("", "services", place)); },
        .slices = [](const std::string&) { return std::vector<Object>(); },
        .secret = [&](const std::string& place) { return certificate(place); },
        .passwords = [&](const std::string& place) { return secret(place); },
        .grants = all(kGatewayGroup, "referencegrants"),
        .extends_annotations = setting("ingressExtendedAnnotations") == true,
        .config_map =
            [&](const std::string& place) { return find(key_at("", "configmaps", place)); }};
    std::vector<Object> ingresses = all("networking.k8s.io", "ingresses"),
                        classes = all("networking.k8s.io", "ingressclasses");
    std::erase_if(ingresses,
                  [&](const Object& one) { return !hosts::is_own_ingress(one, classes); });
    std::vector<Object> claimants = own_gateways();
    std::ranges::copy(ingresses, std::back_inserter(claimants));
    std::ranges::move(gateway_routes(), std::back_inserter(claimants));
    sources.hosts = ingress::HostRights::of(find(settings::key()),
                                            all("coordination.k8s.io", "leases"), claimants);
    ingress::Routing routing = ingress::route_ingresses(std::move(ingresses), sources);
    Refusals out;
    for (const ingress::Problem& problem : routing.problems) {
      if (problem.is_self_contained) self_contained_.insert(problem.message);
      // The passwords are concealed here.
      if (problem.refuses && problem.reason != "InvalidPasswords")
        out[key_at("networking.k8s.io", "ingresses", problem.ingress)][problem.message] =
            problem.reason;
    }
    add_gateway_refusals(sources, &routing, &out);
    rules_ = std::move(routing.model.rules);
    return out;
  }

  // Whether a message of refusals() quotes only the refused object.
  bool is_self_contained(const std::string& message) const {
    return self_contained_.contains(message);
  }

  // Returns the rules that the nodes serve.
  const ingress::Rules& rules() {
    if (!rules_) refusals();
    return *rules_;
  }

  Reach reach(const Backend& backend) {
    Object service = find(backend.service);
    json::value spec = spec_in(service);
    const json::array& ports = array_in(spec, "ports");
    auto port = std::ranges::find(ports, backend.port, [&](const json::value& one) {
      return value_in(one, backend.port.is_string() ? "name" : "port");
    });
    if (port == ports.end() || object_in(spec, "selector").empty()) return {};
    for (const Object& slice : view_.slices(service).value_or(std::vector<Object>())) {
      json::value whole = codec::to_value(slice.kind(), slice.bytes());
      for (const json::value& target : array_in(whole, "ports")) {
        if (text_in(target, "name") != text_in(*port, "name")) continue;
        for (const json::value& endpoint : array_in(whole, "endpoints")) {
          if (!flag_in(object_in(endpoint, "conditions"), "ready", true)) continue;
          return reach_of_pod(find({&schema::builtin_kind("", "pods"), backend.service.ns,
                                    string_in(object_in(endpoint, "targetRef"), "name")}),
                              number_in(target, "port"));
        }
      }
    }
    return {Reach::Kind::kNoPod};
  }

 private:
  // Certificates are concealed here. An issuer may still create one that didn't exist before.
  ingress::TlsSecret certificate(const std::string& place) {
    ObjectKey key = key_at("", "secrets", place);
    if (earlier_ == nullptr || find(key) || !earlier_->find(key)) return {"concealed", ""};
    return {"", "SecretNotFound", "there is no Secret " + place};
  }

  // The cluster's own authority stands in for a concealed one.
  Object secret(const std::string& place) {
    Object found = find(key_at("", "secrets", place));
    Object own = find(key_at("", "configmaps", "kube-system/kube-root-ca.crt"));
    if (!found || !own) return found;
    json::value whole = codec::to_value(found.kind(), found.bytes());
    json::object& data = make_object(whole.as_object(), "data");
    if (!data.contains("ca.crt")) return found;
    const json::value authority = codec::to_value(own.kind(), own.bytes());
    data.clear();  // a concealed list of revocations would be invalid too
    data["ca.crt"] = codec::base64(as_bytes(text_in(object_in(authority, "data"), "ca.crt")));
    auto bytes = codec::from_value(found.kind(), whole, nullptr);
    return bytes ? Object::trusted(found.kind(), Payload(*std::move(bytes))) : found;
  }

  json::value setting(std::string_view name) {
    const json::value spec = spec_in(find(settings::key()));
    return value_in(spec, name);
  }

  // A fork assigns no addresses, so this assumes that a range has enough of them.
  void assume_own_addresses(ingress::GatewayObjects* objects) {
    gateways::AddressRange range;
    if (const json::value text = setting("loadBalancerRange"); text.is_string())
      range.ranges = ip::parse_range_list(text.get_string()).value_or(range.ranges);
    for (const Object& gateway : objects->gateways) {
      if (gateways::requests_own_address(gateway, class_of(gateway), range))
        objects->own_addresses[namespaced_name(gateway)] = range.ranges.empty() ? "" : "192.0.2.1";
    }
  }

  static void add_refusals_of(
      std::string_view resource,
      const std::map<std::string, std::vector<ingress::ParentFindings>>& routes, Refusals* out) {
    for (const auto& [place, parents] : routes) {
      for (const ingress::ParentFindings& parent : parents) {
        for (const ingress::Finding& c : parent.conditions) {
          if (c.holds == (c.type == "PartiallyInvalid"))
            (*out)[key_at(kGatewayGroup, resource, place)][c.message] = c.reason;
        }
      }
    }
  }

  Object class_of(const Object& gateway) {
    return find({&schema::builtin_kind(kGatewayGroup, "gatewayclasses"), "",
                 string_in(spec_in(gateway), "gatewayClassName")});
  }

  std::vector<Object> own_gateways() {
    std::vector<Object> out = all(kGatewayGroup, "gateways");
    std::erase_if(out, [&](const Object& gateway) {
      return text_in(spec_in(class_of(gateway)), "controllerName") != ingress::kController;
    });
    return out;
  }

  void add_gateway_refusals(const ingress::Sources& sources, ingress::Routing* routing,
                            Refusals* out) {
    ingress::GatewayObjects objects{
        own_gateways(), gateway_routes(), sources.grants, [&](std::string_view name) {
          return find({&schema::builtin_kind("", "namespaces"), "", std::string(name)});
        }};
    objects.policies = all(kGatewayGroup, "backendtlspolicies");
    assume_own_addresses(&objects);
    ingress::Findings findings = ingress::route_gateways(objects, sources, {}, routing);
    add_refusals_of("httproutes", findings.routes, out);
    add_refusals_of("grpcroutes", findings.grpc_routes, out);
    for (const auto& [place, gateway] : findings.gateways) {
      for (const ingress::ListenerFindings& listener : gateway.listeners) {
        auto c = std::ranges::find(listener.conditions, "Programmed", &ingress::Finding::type);
        if (c == listener.conditions.end() || c->holds) continue;
        (*out)[key_at(kGatewayGroup, "gateways", place)]
              [fmt::format("its listener {}: {}", listener.name, c->message)] = c->reason;
      }
    }
    for (const Object& route : objects.routes) add_missing_parents(route, out);
  }

  void add_missing_parents(const Object& route, Refusals* out) {
    json::value spec = spec_in(route);
    for (const json::value& parent : array_in(spec, "parentRefs")) {
      std::string_view kind = text_in(parent, "kind"), ns = text_in(parent, "namespace");
      if (!kind.empty() && kind != "Gateway") continue;
      std::string place =
          fmt::format("{}/{}", ns.empty() ? route.ns() : ns, text_in(parent, "name"));
      Object gateway = find(key_at(kGatewayGroup, "gateways", place));
      if (gateway && class_of(gateway)) continue;
      (*out)[route.key()][fmt::format("the Gateway {} or its class doesn't exist", place)] =
          "GatewayNotFound";
    }
  }

  diagnosis::SourceView view_;
  RouteState* earlier_;
  std::optional<ingress::Rules> rules_;
  std::set<std::string> self_contained_;
};

class RouteReader {
 public:
  explicit RouteReader(Trial& trial)
      : trial_(trial), before_(trial, trial.fork.start(), nullptr), after_(trial, {}, &before_) {}

  void read() && {
    std::vector<Object> routes = after_.all("networking.k8s.io", "ingresses");
    std::ranges::move(after_.gateway_routes(), std::back_inserter(routes));
    if (!routes.empty() && !trial_.empties_node) read_refusals();
    if (!trial_.empties_node) read_lost_hosts();
    for (const Object& route : routes) read_backends(route);
    if (trial_.status) trial_.status = before_.status();
    if (trial_.status) trial_.status = after_.status();
  }

 private:
  void read_refusals() {
    Refusals now = after_.refusals(), former = now.empty() ? Refusals() : before_.refusals();
    for (const auto& [key, faults] : now) {
      auto fault = std::ranges::find_if(
          faults, [&known = former[key]](const auto& one) { return !known.contains(one.first); });
      if (fault == faults.end()) continue;
      refused_.insert(key);
      // A message can name Services, Secrets and routes of any namespace.
      Sight& sight = trial_.sight();
      bool quotes = sight.lists(*key.kind, "") &&
                    sight.lists(schema::builtin_kind("", "services"), "") &&
                    sight.lists(schema::builtin_kind("", "secrets"), "");
      quotes |= after_.is_self_contained(fault->first);
      Note& note =
          trial_.note("RouteRefused", Level::kProblem, key,
                      fmt::format("{} {} not be served, or only in part: {}.", trial_.name(key),
                                  kWould, printable(quotes ? fault->first : fault->second)));
      plan::Consequence& c = note.consequence;
      c.reason = fault->second;
      if (before_.find(key) || !c.reason.ends_with("NotFound") || !has_makers()) continue;
      c.level = Level::kWarning;
      c.certain = false;
      c.text += " That depends on a program that isn't rehearsed.";
    }
  }

  // It is only a warning, because people also remove a host on purpose.
  void read_lost_hosts() {
    std::set<std::pair<std::string, std::string>> kept;  // namespace and host
    for (const auto& [id, rule] : after_.rules()) kept.emplace(rule.route.ns, rule.host);
    std::map<ObjectKey, std::set<std::string>> lost;
    for (const auto& [id, rule] : before_.rules()) {
      if (kept.contains({rule.route.ns, rule.host})) continue;
      const auto& [ns, resource, name] = rule.route;
      ObjectKey key{&requests::route_kind(resource), ns, name};
      // A route that is refused, or has lost its class, has a note of its own.
      if (after_.find(key) && (refused_.contains(key) || !trial_.written.contains(key))) continue;
      lost[key].insert(rule.host.empty() ? "requests for any host" : printable(rule.host));
    }
    for (const auto& [key, hosts] : lost)
      trial_.note("HostUnserved", Level::kWarning, key,
                  fmt::format("{} {} no longer be served by {}.",
                              enumeration({hosts.begin(), hosts.end()}), kWould, trial_.name(key)));
  }

  // Whether the change has custom objects or Jobs, whose programs can create what is missing.
  bool has_makers() const {
    return std::ranges::any_of(trial_.written, [](const ObjectKey& key) {
      return diagnosis::is_custom(*key.kind) || key.kind->builtin_resource() == "jobs";
    });
  }

  // A new route stops nothing, and its Pods may come later.
  void read_backends(const Object& route) {
    Object was = before_.find(route.key());
    if (!was) return;
    std::vector<Backend> former = backends_of(was);
    for (const Backend& backend : backends_of(route)) {
      if (was.revision() == route.revision() && !touches(backend.service)) continue;
      using enum Reach::Kind;
      Reach now = after_.reach(backend);
      if (now.kind != kNoPod && now.kind != kOtherPort) continue;
      // A backend that the route didn't have is compared with all that it had.
      bool is_kept = std::ranges::count(former, backend.service, &Backend::service) > 0;
      bool worked = std::ranges::any_of(former, [&](const Backend& old) {
        if (is_kept && old.service != backend.service) return false;
        if (is_kept && old.port != backend.port && has_port(former, backend)) return false;
        Reach::Kind then = before_.reach(old).kind;
        return now.kind == kNoPod ? then != kNoPod : then == kDeclared;
      });
      if (worked && note_broken(route.key(), backend.service, now)) return;
    }
  }

  static bool has_port(const std::vector<Backend>& all, const Backend& wanted) {
    return std::ranges::any_of(all, [&](const Backend& one) {
      return one.service == wanted.service && one.port == wanted.port;
    });
  }

  bool touches(const ObjectKey& service) const {
    return trial_.written.contains(service) || trial_.record.backends.contains(service);
  }

  // Returns whether it has added a note.
  bool note_broken(const ObjectKey& route, const ObjectKey& service, Reach reach) {
    bool no_pod = reach.kind == Reach::Kind::kNoPod;
    for (Note& note : trial_.notes) {
      plan::Consequence& c = note.consequence;
      if (!no_pod || c.object.ns != service.ns) continue;
      // The Pods may only wait for an operator.
      if (c.type == "ProblemOpens" && c.level == Level::kWarning && !c.certain) return false;
      if (c.object.kind != "Service" || c.object.name != service.name || c.level > Level::kWarning)
        continue;
      c.level = Level::kProblem;
      return false;
    }
    std::string fault =
        no_pod ? "without a ready Pod"
               : fmt::format("and so to the port {}, which its Pods don't declare", reach.port);
    Note& note =
        trial_.note("RouteBroken", Level::kProblem, route,
                    fmt::format("{} {} stop working: it leads to {}{} {}.", trial_.name(route),
                                kWould, trial_.name(service), no_pod ? "" : ",", fault));
    // A program can listen on a port that it doesn't declare.
    note.consequence.certain = no_pod;
    note.visible = note.visible && trial_.sight().reads(service) &&
                   trial_.sight().lists(schema::builtin_kind("", "pods"), service.ns);
    return true;
  }

  Trial& trial_;
  RouteState before_, after_;
  std::set<ObjectKey> refused_;  // since the change
};

}  // namespace

void note_routes(Trial& trial) {
  auto bears_on_routes = [](const auto& entry) {
    const schema::KindInfo& kind = *entry.first.first.kind;
    std::string_view resource = kind.builtin_resource();
    return kind.group.ends_with("networking.k8s.io") || resource == "services" ||
           resource == "secrets" || resource == "namespaces" || resource == "configmaps" ||
           resource == "clustersettings";
  };
  if (!trial.record.backends.empty() || std::ranges::any_of(trial.record.spans, bears_on_routes))
    RouteReader(trial).read();
}

}  // namespace kubus::rehearsal
