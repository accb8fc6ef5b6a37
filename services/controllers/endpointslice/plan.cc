#include "services/controllers/endpointslice/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <map>
#include <set>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/controller.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::endpointslice {
namespace {

namespace json = boost::json;

const core::v1::Pod& pod_in(const Object& object) {
  return *object.as<core::v1::Pod>();
}

std::string_view address_type_of(const Object& slice) {
  return text_of(slice.as<discovery::v1::EndpointSlice>()->address_type());
}

json::array ports_for(const json::object& spec, const Object& pod) {
  json::array out;
  for (const json::value& v : array_in(spec, "ports")) {
    const json::object& p = v.as_object();
    std::string protocol(text_in(p, "protocol").empty() ? "TCP" : text_in(p, "protocol"));
    int64_t number = int_in(p, "targetPort").value_or(0);
    if (std::string_view name = text_in(p, "targetPort"); !name.empty()) {
      number = pods::named_port(pod, name, protocol);
    } else if (number == 0) {
      number = int_in(p, "port").value_or(0);
    }
    if (number == 0) continue;
    json::object port = {{"name", text_in(p, "name")}, {"port", number}, {"protocol", protocol}};
    if (auto app = text_in(p, "appProtocol"); !app.empty()) port["appProtocol"] = app;
    out.push_back(std::move(port));
  }
  return out;
}

// What a slice should say about a Pod. Plans compare it with the slice as it is stored, and build
// JSON only for slices that change. Empty texts are left out.
struct Endpoint {
  const Object* pod = nullptr;
  std::string_view address, hostname, node, zone;
  std::string_view for_zone, for_node;  // hints for the proxies of nodes
  bool ready = false, serving = false, terminating = false;
};

Endpoint endpoint_of(const Object& pod, std::string_view address, std::string_view service,
                     bool publish_all) {
  Endpoint out{.pod = &pod, .address = address, .node = node_of(pod)};
  out.serving = ready(pod);
  out.terminating = pod.terminating();
  out.ready = publish_all || (out.serving && !out.terminating);
  // Other Services of the Pod don't know it by this name.
  const auto* spec = pod_in(pod).spec();
  if (spec && text_of(spec->subdomain()) == service) out.hostname = text_of(spec->hostname());
  return out;
}

json::object json_of(const Endpoint& e) {
  json::object out, hints;
  out["addresses"].emplace_array().emplace_back(e.address);
  out["conditions"].emplace_object() = {
      {"ready", e.ready}, {"serving", e.serving}, {"terminating", e.terminating}};
  out["targetRef"].emplace_object() = {
      {"kind", "Pod"}, {"namespace", e.pod->ns()}, {"name", e.pod->name()}, {"uid", e.pod->uid()}};
  if (!e.node.empty()) out["nodeName"] = e.node;
  if (!e.hostname.empty()) out["hostname"] = e.hostname;
  if (!e.zone.empty()) out["zone"] = e.zone;
  if (!e.for_zone.empty()) hints["forZones"] = json::array{json::object{{"name", e.for_zone}}};
  if (!e.for_node.empty()) hints["forNodes"] = json::array{json::object{{"name", e.for_node}}};
  if (!hints.empty()) out["hints"] = std::move(hints);
  return out;
}

json::array json_of(const std::vector<Endpoint>& endpoints) {
  json::array out;
  out.reserve(endpoints.size());
  for (const Endpoint& e : endpoints) out.push_back(json_of(e));
  return out;
}

template <class Hints>
bool is_hint(const Hints* hints, std::string_view name) {
  Elements all(hints);
  return name.empty() ? all.empty() : all.size() == 1 && text_of(all[0]->name()) == name;
}

bool refers_to(const core::v1::ObjectReference* r, const Object& pod) {
  return r && text_of(r->kind()) == "Pod" && text_of(r->namespace_()) == pod.ns() &&
         text_of(r->name()) == pod.name() && text_of(r->uid()) == pod.uid() &&
         text_of(r->api_version()).empty() && text_of(r->resource_version()).empty() &&
         text_of(r->field_path()).empty();
}

bool is_stored_as(const Endpoint& e, const discovery::v1::Endpoint* stored) {
  using Hints = discovery::v1::EndpointHints;
  Elements addresses(stored->addresses());
  const auto* c = stored->conditions();
  return addresses.size() == 1 && text_of(addresses[0]) == e.address && c &&
         c->ready() == e.ready && c->serving() == e.serving && c->terminating() == e.terminating &&
         refers_to(stored->target_ref(), *e.pod) && text_of(stored->node_name()) == e.node &&
         text_of(stored->hostname()) == e.hostname && text_of(stored->zone()) == e.zone &&
         is_hint(get(stored->hints(), &Hints::for_zones), e.for_zone) &&
         is_hint(get(stored->hints(), &Hints::for_nodes), e.for_node) &&
         Elements(stored->deprecated_topology()).empty();
}

auto endpoints_in(const Object& slice) {
  return Elements(slice.as<discovery::v1::EndpointSlice>()->endpoints());
}

// Returns the slice's ports as the text of canonical_ports().
std::string ports_in(const Object& slice) {
  json::array out;
  for (const auto* p : Elements(slice.as<discovery::v1::EndpointSlice>()->ports())) {
    out.push_back(json::object{{"name", text_of(p->name())},
                               {"protocol", text_of(p->protocol())},
                               {"port", p->port().value_or(0)},
                               {"appProtocol", text_of(p->app_protocol())}});
  }
  return json::serialize(canonical_ports(std::move(out)));
}

json::object labels_in(const Object& object) {
  json::object out;
  for (const auto* l : Elements(object.meta().labels()))
    out[text_of(l->key())] = text_of(l->value());
  return out;
}

// A slice with its next endpoints.
struct Draft {
  Object slice;
  std::vector<Endpoint> endpoints = {};
};

// Adds what the slices of one family need to a plan.
class Planner {
 public:
  Planner(const Observed& o, ip::Family family, size_t max_endpoints, Plan* plan)
      : o_(o),
        family_(family),
        max_endpoints_(max_endpoints),
        spec_(part_of(o.service, "spec")),
        publish_all_(flag_in(spec_, "publishNotReadyAddresses")),
        labels_(inherited_labels(o.service)),
        plan_(*plan) {
    labels_[kServiceName] = o.service.name();
    labels_[kManagedBy] = kManager;
  }

  void run() {
    build_endpoints();
    if (!o_.unreachable.empty()) avoid_unreachable();
    std::string_view distribution = text_in(spec_, "trafficDistribution");
    for (auto& [ports, endpoints] : wanted_) {
      for (auto& [uid, endpoint] : endpoints) place(&endpoint, distribution);
    }
    std::map<std::string, std::vector<Draft>> drafts;
    for (const Object& s : o_.slices) {
      if (s.terminating() || address_type_of(s) != ip::name_of(family_)) continue;
      std::string ports = ports_in(s);
      wanted_.count(ports) ? drafts[ports].push_back({s}) : unused_.push_back(s);
    }
    for (auto& [ports, endpoints] : wanted_) fill(ports, std::move(endpoints), &drafts[ports]);
    plan_.remove.insert(plan_.remove.end(), unused_.begin(), unused_.end());
  }

 private:
  using Endpoints = std::map<std::string_view, Endpoint>;  // by the Pod's uid

  void build_endpoints() {
    // Only named ports differ between Pods.
    bool by_name = std::ranges::any_of(array_in(spec_, "ports"), [](const json::value& port) {
      return !text_in(port.as_object(), "targetPort").empty();
    });
    Endpoints* endpoints = nullptr;
    for (const Object& p : o_.pods) {
      std::string_view address = pods::reported_address(p, family_);
      if (address.empty() || pods::is_finished(p)) continue;
      if (endpoints == nullptr || by_name)
        endpoints = &wanted_[json::serialize(canonical_ports(ports_for(spec_, p)))];
      endpoints->emplace(p.uid(), endpoint_of(p, address, o_.service.name(), publish_all_));
    }
    // A Service without endpoints has one empty slice.
    if (wanted_.empty()) wanted_[json::serialize(canonical_ports({}))];
  }

  void avoid_unreachable() {
    auto unreachable = [this](const Endpoint& e) { return o_.unreachable.contains(e.node); };
    std::set<std::string> served;  // names of ports
    for (const auto& [ports, endpoints] : wanted_) {
      bool serves = std::ranges::any_of(
          endpoints, [&](const auto& e) { return !unreachable(e.second) && e.second.ready; });
      if (serves) served.merge(port_names(ports));
    }
    for (auto& [ports, endpoints] : wanted_) {
      if (!std::ranges::includes(served, port_names(ports))) continue;
      for (auto& [uid, endpoint] : endpoints) {
        if (!unreachable(endpoint)) continue;
        endpoint.ready = publish_all_;
        endpoint.serving = false;
      }
    }
  }

  // An endpoint without ports counts as one with an unnamed port.
  static std::set<std::string> port_names(const std::string& ports) {
    std::set<std::string> out;
    json::value list = json::parse(ports);
    for (const json::value& port : list.as_array()) out.emplace(text_in(port.as_object(), "name"));
    if (out.empty()) out.emplace();
    return out;
  }

  void place(Endpoint* endpoint, std::string_view distribution) const {
    auto zone = o_.zones.find(endpoint->node);
    if (zone != o_.zones.end()) endpoint->zone = zone->second;
    if (!endpoint->ready) return;
    if (!distribution.empty()) endpoint->for_zone = endpoint->zone;
    if (distribution == "PreferSameNode") endpoint->for_node = endpoint->node;
  }

  void fill(const std::string& ports, Endpoints endpoints, std::vector<Draft>* drafts) {
    for (Draft& d : *drafts) {
      for (const auto* e : endpoints_in(d.slice)) {
        auto at = endpoints.find(text_of(get(e->target_ref(), &core::v1::ObjectReference::uid)));
        if (at == endpoints.end()) continue;
        d.endpoints.push_back(at->second);
        endpoints.erase(at);
      }
    }
    for (Draft& d : *drafts) take(&endpoints, &d.endpoints);
    while (!endpoints.empty()) {
      std::vector<Endpoint> next;
      take(&endpoints, &next);
      create(ports, next);
    }
    bool any = created_;
    for (Draft& d : *drafts) {
      bool empty = d.endpoints.empty();
      bool last = !any && wanted_.size() == 1 && &d == &drafts->front() &&
                  std::all_of(drafts->begin(), drafts->end(),
                              [](const Draft& x) { return x.endpoints.empty(); });
      if (empty && !last) {
        plan_.remove.push_back(d.slice);
      } else {
        change(d, {});
      }
    }
    if (drafts->empty() && !any) create(ports, {});
  }

  // Moves as many as fit.
  void take(Endpoints* from, std::vector<Endpoint>* to) const {
    while (to->size() < max_endpoints_ && !from->empty()) {
      to->push_back(from->begin()->second);
      from->erase(from->begin());
    }
  }

  void create(const std::string& ports, const std::vector<Endpoint>& endpoints) {
    created_ = true;
    auto spare = std::ranges::find_if(
        unused_, [this](const Object& s) { return controller_of(s).uid == o_.service.uid(); });
    if (spare != unused_.end()) {
      change({*spare, endpoints}, {{"ports", json::parse(ports)}});
      unused_.erase(spare);
      return;
    }
    plan_.create.push_back(
        {{"metadata", json::object{{"labels", labels_},
                                   {"ownerReferences", json::array{controller_ref(o_.service)}}}},
         {"addressType", ip::name_of(family_)},
         {"ports", json::parse(ports)},
         {"endpoints", json_of(endpoints)}});
  }

  void change(const Draft& d, json::object patch) {
    auto stored = endpoints_in(d.slice);
    bool same = stored.size() == d.endpoints.size() &&
                std::equal(d.endpoints.begin(), d.endpoints.end(), stored.begin(), is_stored_as);
    if (!same) patch["endpoints"] = json_of(d.endpoints);
    if (json::object changes = map_patch(labels_in(d.slice), labels_); !changes.empty())
      patch["metadata"] = json::object{{"labels", std::move(changes)}};
    if (!patch.empty()) plan_.change.push_back({d.slice, json::serialize(patch)});
  }

  const Observed& o_;
  ip::Family family_;
  size_t max_endpoints_;
  json::object spec_;
  bool publish_all_;
  json::object labels_;                      // of each slice
  std::map<std::string, Endpoints> wanted_;  // by ports
  std::vector<Object> unused_;
  bool created_ = false;
  Plan& plan_;
};

}  // namespace

json::array canonical_ports(json::array ports) {
  for (json::value& v : ports) {
    json::object& p = v.as_object();
    json::object out = {{"name", text_in(p, "name")},
                        {"protocol", text_in(p, "protocol")},
                        {"port", int_in(p, "port").value_or(0)}};
    if (auto app = text_in(p, "appProtocol"); !app.empty()) out["appProtocol"] = app;
    v = std::move(out);
  }
  std::sort(ports.begin(), ports.end(), [](const json::value& a, const json::value& b) {
    return json::serialize(a) < json::serialize(b);
  });
  return ports;
}

json::object inherited_labels(const Object& service) {
  constexpr std::string_view kHeadless = "service.kubernetes.io/headless";
  json::object out = labels_in(service);
  out.erase(kHeadless);
  const auto* spec = service.as<core::v1::Service>()->spec();
  if (spec && text_of(spec->cluster_ip()) == "None") out[kHeadless] = "";
  return out;
}

std::vector<std::string> families_of(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::vector<std::string> out = strings_of(spec ? spec->ip_families() : nullptr);
  if (out.empty()) out.emplace_back("IPv4");
  return out;
}

bool is_managed(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  return spec && !Elements(spec->selector()).empty() && text_of(spec->type()) != "ExternalName";
}

Plan plan(const Observed& observed, size_t max_endpoints) {
  Plan out;
  std::vector<std::string> families = families_of(observed.service);
  for (const std::string& family : families)
    Planner(observed, ip::family_named(family), max_endpoints, &out).run();
  for (const Object& slice : observed.slices) {
    if (!slice.terminating() && std::ranges::count(families, address_type_of(slice)) == 0)
      out.remove.push_back(slice);
  }
  return out;
}

}  // namespace kubus::controllers::endpointslice
