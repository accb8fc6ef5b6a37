#include "services/controllers/endpointslice/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <map>
#include <set>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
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

// Hints for the proxies of nodes: by zone, and with PreferSameNode by node, too.
json::object hints_of(std::string_view distribution, const json::object& endpoint) {
  json::object out;
  auto add = [&](const char* hint, std::string_view name) {
    if (!name.empty()) out[hint] = json::array{json::object{{"name", name}}};
  };
  if (!distribution.empty()) add("forZones", text_in(endpoint, "zone"));
  if (distribution == "PreferSameNode") add("forNodes", text_in(endpoint, "nodeName"));
  return out;
}

json::object endpoint_of(const Object& pod, std::string_view address, std::string_view service,
                         const json::object& service_spec) {
  bool is_ready = ready(pod), terminating = pod.terminating();
  bool is_published =
      flag_in(service_spec, "publishNotReadyAddresses") || (is_ready && !terminating);
  json::object out = {
      {"addresses", json::array{address}},
      {"conditions",
       json::object{{"ready", is_published}, {"serving", is_ready}, {"terminating", terminating}}},
      {"targetRef",
       json::object{
           {"kind", "Pod"}, {"namespace", pod.ns()}, {"name", pod.name()}, {"uid", pod.uid()}}}};
  const auto* spec = pod_in(pod).spec();
  if (spec && !text_of(spec->node_name()).empty()) out["nodeName"] = text_of(spec->node_name());
  // Other Services of the Pod don't know it by this name.
  if (spec && !text_of(spec->hostname()).empty() && text_of(spec->subdomain()) == service)
    out["hostname"] = text_of(spec->hostname());
  return out;
}

std::string uid_of(const json::value& endpoint) {
  return std::string(text_in(object_in(endpoint.as_object(), "targetRef"), "uid"));
}

// A slice with its present and its next endpoints.
struct Draft {
  Object slice;
  json::array before, endpoints;
  json::object labels;
};

// Adds what the slices of one family need to a plan.
class Planner {
 public:
  Planner(const Observed& o, ip::Family family, size_t max_endpoints, Plan* plan)
      : o_(o),
        family_(family),
        max_endpoints_(max_endpoints),
        whole_(codec::to_value(o.service.kind(), o.service.bytes())),
        spec_(object_in(whole_.as_object(), "spec")),
        plan_(*plan) {}

  void run() {
    build_endpoints();
    if (!o_.unreachable.empty()) avoid_unreachable();
    for (auto& [ports, endpoints] : wanted_) {
      for (auto& [uid, endpoint] : endpoints) place(&endpoint);
    }
    std::map<std::string, std::vector<Draft>> drafts;
    for (const Object& s : o_.slices) {
      if (s.terminating() || address_type_of(s) != ip::name_of(family_)) continue;
      json::value v = codec::to_value(s.kind(), s.bytes());
      Draft d{s,
              std::move(make_array(v.as_object(), "endpoints")),
              {},
              object_in(object_in(v.as_object(), "metadata"), "labels")};
      drafts[json::serialize(canonical_ports(array_in(v.as_object(), "ports")))].push_back(
          std::move(d));
    }
    for (auto& [ports, list] : drafts) {
      if (!wanted_.count(ports)) unused_.insert(unused_.end(), list.begin(), list.end());
    }
    for (auto& [ports, endpoints] : wanted_) fill(ports, std::move(endpoints), &drafts[ports]);
    for (const Draft& d : unused_) plan_.remove.push_back(d.slice);
  }

 private:
  using Endpoints = std::map<std::string, json::object>;  // by the Pod's uid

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
      endpoints->emplace(p.uid(), endpoint_of(p, address, o_.service.name(), spec_));
    }
    // A Service without endpoints has one empty slice.
    if (wanted_.empty()) wanted_[json::serialize(canonical_ports({}))];
  }

  void avoid_unreachable() {
    auto unreachable = [this](const json::object& endpoint) {
      return o_.unreachable.contains(text_in(endpoint, "nodeName"));
    };
    std::set<std::string> served;  // names of ports
    for (const auto& [ports, endpoints] : wanted_) {
      bool serves = std::ranges::any_of(endpoints, [&](const auto& e) {
        const json::object& conditions = object_in(e.second, "conditions");
        return !unreachable(e.second) && flag_in(conditions, "ready");
      });
      if (serves) served.merge(port_names(ports));
    }
    for (auto& [ports, endpoints] : wanted_) {
      if (!std::ranges::includes(served, port_names(ports))) continue;
      for (auto& [uid, endpoint] : endpoints) {
        if (!unreachable(endpoint)) continue;
        json::object& conditions = endpoint["conditions"].as_object();
        conditions["ready"] = flag_in(spec_, "publishNotReadyAddresses");
        conditions["serving"] = false;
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

  void place(json::object* endpoint) const {
    auto zone = o_.zones.find(text_in(*endpoint, "nodeName"));
    if (zone != o_.zones.end()) (*endpoint)["zone"] = zone->second;
    if (!flag_in(object_in(*endpoint, "conditions"), "ready")) return;
    json::object hints = hints_of(text_in(spec_, "trafficDistribution"), *endpoint);
    if (!hints.empty()) (*endpoint)["hints"] = std::move(hints);
  }

  void fill(const std::string& ports, Endpoints endpoints, std::vector<Draft>* drafts) {
    for (Draft& d : *drafts) {
      for (const json::value& e : d.before) {
        auto at = endpoints.find(uid_of(e));
        if (at == endpoints.end()) continue;
        d.endpoints.push_back(std::move(at->second));
        endpoints.erase(at);
      }
    }
    for (Draft& d : *drafts) {
      while (d.endpoints.size() < max_endpoints_ && !endpoints.empty())
        take(&endpoints, &d.endpoints);
    }
    while (!endpoints.empty()) {
      Draft d;
      while (d.endpoints.size() < max_endpoints_ && !endpoints.empty())
        take(&endpoints, &d.endpoints);
      create(ports, std::move(d.endpoints));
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
        change(d);
      }
    }
    if (drafts->empty() && !any) create(ports, {});
  }

  static void take(Endpoints* from, json::array* to) {
    to->push_back(std::move(from->begin()->second));
    from->erase(from->begin());
  }

  json::object labels() const {
    json::object out = inherited_labels(whole_.as_object());
    out[kServiceName] = o_.service.name();
    out[kManagedBy] = kManager;
    return out;
  }

  void create(const std::string& ports, json::array endpoints) {
    created_ = true;
    plan_.create.push_back(
        {{"metadata", json::object{{"labels", labels()},
                                   {"ownerReferences", json::array{controller_ref(o_.service)}}}},
         {"addressType", ip::name_of(family_)},
         {"ports", json::parse(ports)},
         {"endpoints", std::move(endpoints)}});
  }

  void change(const Draft& d) {
    json::object patch;
    if (!same_endpoints(d.endpoints, d.before)) patch["endpoints"] = d.endpoints;
    if (json::object changes = map_patch(d.labels, labels()); !changes.empty())
      patch["metadata"] = json::object{{"labels", std::move(changes)}};
    if (!patch.empty()) plan_.change.push_back({d.slice, json::serialize(patch)});
  }

  bool same_endpoints(const json::array& a, const json::array& b) const {
    return std::ranges::equal(a, b, [this](const json::value& x, const json::value& y) {
      return x == y || canonical(x) == canonical(y);
    });
  }

  // The codec drops empty fields and sorts the others, so both sides pass through it.
  std::string canonical(const json::value& endpoint) const {
    json::array endpoints(1, endpoint);
    const schema::KindInfo& kind = schema::builtin_kind("discovery.k8s.io", "endpointslices");
    std::vector<codec::Problem> problems;
    json::object slice = {{"metadata", json::object{{"name", "x"}}},
                          {"addressType", ip::name_of(family_)},
                          {"endpoints", endpoints}};
    auto bytes = codec::from_value(kind, slice, &problems);
    if (!bytes) return json::serialize(endpoints);
    return json::serialize(
        array_in(codec::to_value(kind, ByteView(*bytes)).as_object(), "endpoints"));
  }

  const Observed& o_;
  ip::Family family_;
  size_t max_endpoints_;
  json::value whole_;
  const json::object& spec_;
  std::map<std::string, Endpoints> wanted_;  // by ports
  std::vector<Draft> unused_;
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

json::object inherited_labels(const json::object& service) {
  constexpr std::string_view kHeadless = "service.kubernetes.io/headless";
  json::object out = object_in(object_in(service, "metadata"), "labels");
  out.erase(kHeadless);
  if (text_in(object_in(service, "spec"), "clusterIP") == "None") out[kHeadless] = "";
  return out;
}

std::vector<std::string> families_of(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::vector<std::string> out = strings_of(spec ? spec->ip_families() : nullptr);
  if (out.empty()) out.emplace_back("IPv4");
  return out;
}

bool is_managed(const Object& service) {
  json::value whole = codec::to_value(service.kind(), service.bytes());
  const json::object& spec = object_in(whole.as_object(), "spec");
  return !object_in(spec, "selector").empty() && text_in(spec, "type") != "ExternalName";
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
