#include "agents/ingress/gateway_watch.h"

#include <algorithm>

#include "agents/ingress/routing/gateway_status.h"
#include "agents/ingress/routing/gateway_tls.h"
#include "bus/selections.h"
#include "schemas/addresses/v1/loadbalancer_generated.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/gateways/own_address.h"

namespace kubus::ingress {
namespace {

const schema::KindInfo& kind_of(std::string_view resource) {
  return schema::builtin_kind("gateway.networking.k8s.io", resource);
}

std::vector<Object> objects_of(const kit::Informer& informer) {
  std::vector<Object> out;
  for (const auto& [key, object] : informer.all()) out.push_back(object);
  return out;
}

bool is_own(const Object& gateway_class) {
  const auto* spec = gateway_class.as<gateway::v1::GatewayClass>()->spec();
  return text_of(spec->controller_name()) == kController && !spec->parameters_ref();
}

size_t entries_in_status(const Object& object) {
  const boost::json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  return array_in(status, "parents").size() + array_in(status, "ancestors").size() +
         std::min<size_t>(array_in(status, "conditions").size(), 1);
}

// Whether an object whose status was right needs no new check. Nodes can disagree about it: their
// versions of Kubus or of haproxy may differ, and nodes of 0.3.0 never yield. So a node reports its
// findings once, and leaves it at that if another one overwrites them. Only for a Gateway at the
// nodes' addresses do all releases agree on who writes what.
bool is_still_checked(const Object& checked, const Object& now, const GatewayObjects& objects) {
  if (checked.revision() == now.revision()) return true;
  if (now.kind().builtin_resource() == "gateways" &&
      !objects.own_addresses.contains(namespaced_name(now)))
    return false;
  return checked.uid() == now.uid() && checked.generation() == now.generation() &&
         entries_in_status(checked) == entries_in_status(now);
}

std::vector<ParentFindings> findings_of_route(const Findings& all, const Object& route) {
  return value_or_empty(is_grpc_route(route) ? all.grpc_routes : all.routes,
                        namespaced_name(route));
}

}  // namespace

GatewayWatch::GatewayWatch(bus::Ports ports, kit::Client& client, const Addresses& addresses,
                           std::function<void()> changed)
    : ports_(ports),
      addresses_(addresses),
      changed_(std::move(changed)),
      classes_(ports, client, {.kind = &kind_of("gatewayclasses")}),
      gateways_(ports, client, {.kind = &kind_of("gateways")}),
      routes_(ports, client, {.kind = &kind_of("httproutes")}),
      grpc_routes_(ports, client, {.kind = &kind_of("grpcroutes")}),
      policies_(ports, client, {.kind = &kind_of("backendtlspolicies")}),
      grants_(ports, client, {.kind = &kind_of("referencegrants")}),
      namespaces_(ports, client, {.kind = &schema::builtin_kind("", "namespaces")}),
      authorities_(
          ports, client,
          {.kind = &schema::builtin_kind("", "configmaps"), .node = bus::kAuthoritiesSelection}),
      assigned_(ports, client,
                {.kind = &schema::builtin_kind("kubus.io", "loadbalanceraddresses")}),
      status_(ports, client, {.name = "gateway"}, {&classes_, &gateways_, &routes_},
              [this](kit::Pass& pass) { write_status(pass); }) {
  objects_.ns = [this](std::string_view name) { return namespaces_.find("", name); };
  for (kit::Informer* informer : {&classes_, &gateways_, &routes_}) follow(*informer);
}

void GatewayWatch::follow(kit::Informer& informer) {
  if (is_among(followed_, &informer)) return;
  followed_.push_back(&informer);
  informer.on_change([this](const kit::Informer::Change&) { on_change(); });
  informer.on_synced([this] { on_change(); });
  if (&informer == &grpc_routes_ || &informer == &policies_) status_.follow(informer);
  informer.start();
}

bool GatewayWatch::synced() const {
  return std::ranges::all_of(followed_, &kit::Informer::synced);
}

void GatewayWatch::on_change() {
  if (!synced()) return;
  find_gateways();
  if (!objects_.gateways.empty()) {
    for (kit::Informer* informer : {&grpc_routes_, &policies_, &grants_, &namespaces_})
      follow(*informer);
  }
  objects_.routes = objects_of(routes_);
  std::ranges::move(objects_of(grpc_routes_), std::back_inserter(objects_.routes));
  objects_.policies = objects_of(policies_);
  objects_.grants = objects_of(grants_);
  if (tls_needs_of(objects_).config_maps) follow(authorities_);
  if (synced()) changed_();
}

void GatewayWatch::find_own_addresses(const std::vector<ip::Range>& load_balancer_range) {
  gateways::AddressRange range{load_balancer_range, addresses_.serving};
  range.nodes.insert(addresses_.own);
  objects_.own_addresses.clear();
  objects_.unplaced.clear();
  for (const Object& gateway : objects_.gateways) {
    const auto* class_name = gateway.as<gateway::v1::Gateway>()->spec()->gateway_class_name();
    if (!gateways::requests_own_address(gateway, classes_.find("", text_of(class_name)), range))
      continue;
    // A store of 0.3.0 would refuse this list, but it doesn't show the range either.
    if (!range.ranges.empty()) follow(assigned_);
    std::string& address = objects_.own_addresses[namespaced_name(gateway)];
    for (const auto& [key, assigned] : assigned_.all()) {
      const auto* spec = assigned.as<addresses::v1::LoadBalancerAddress>()->spec();
      if (!spec || text_of(spec->gateway_uid()) != gateway.uid()) continue;
      address = ip::canonical(assigned.name(), ip::Family::kV4);
      if (text_of(spec->node()).empty()) objects_.unplaced.insert(address);
    }
  }
}

void GatewayWatch::find_gateways() {
  std::set<std::string, std::less<>> classes;
  for (const auto& [key, object] : classes_.all()) {
    if (is_own(object)) classes.emplace(object.name());
  }
  objects_.gateways.clear();
  for (const auto& [key, gateway] : gateways_.all()) {
    const auto* spec = gateway.as<gateway::v1::Gateway>()->spec();
    if (classes.contains(text_of(spec->gateway_class_name()))) objects_.gateways.push_back(gateway);
  }
}

std::set<std::string> GatewayWatch::secrets() const {
  return tls_needs_of(objects_).secrets;
}

std::map<std::string, Object> GatewayWatch::authorities() const {
  std::map<std::string, Object> out;
  for (const auto& [key, object] : authorities_.all()) out[namespaced_name(object)] = object;
  return out;
}

void GatewayWatch::report(Findings findings) {
  if (std::exchange(reported_, addresses_) != addresses_) checked_.clear();
  std::map<std::string, Object> checked;
  auto check = [&](const Object& object, bool same) {
    std::string key = object.key().str();
    auto known = checked_.find(key);
    if (same && known != checked_.end() && is_still_checked(known->second, object, objects_)) {
      checked.insert(*known);
    } else {
      status_.add(key);
    }
  };
  std::swap(findings, findings_);
  for (const auto& [key, object] : classes_.all()) check(object, true);
  for (const Object& o : objects_.gateways)
    check(o, findings.gateways[namespaced_name(o)] == findings_.gateways[namespaced_name(o)]);
  for (const Object& o : objects_.routes)
    check(o, findings_of_route(findings, o) == findings_of_route(findings_, o));
  for (const Object& o : objects_.policies)
    check(o, findings.policies[namespaced_name(o)] == findings_.policies[namespaced_name(o)]);
  checked_ = std::move(checked);
}

// Returns an empty Object if there is none.
Object GatewayWatch::find(const std::string& key) const {
  size_t resource = key.find('/'), name = key.rfind('/');
  std::string ns = resource == name ? "" : key.substr(resource + 1, name - resource - 1);
  for (const kit::Informer* informer : followed_) {
    if (informer->options().kind->qualified_resource() == key.substr(0, resource))
      return informer->find(ns, key.substr(name + 1));
  }
  return {};
}

std::string GatewayWatch::status_of(const Object& object) const {
  int64_t now = ports_.clock.wall_seconds();
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "gatewayclasses") {
    std::string_view controller =
        text_of(object.as<gateway::v1::GatewayClass>()->spec()->controller_name());
    return controller == kController ? class_status(object, now) : "";
  }
  if (resource == "httproutes" || resource == "grpcroutes")
    return route_status(object, findings_of_route(findings_, object), now);
  if (resource == "backendtlspolicies")
    return policy_status(object, value_or_empty(findings_.policies, namespaced_name(object)), now);
  auto gateway = findings_.gateways.find(namespaced_name(object));
  bool known = gateway != findings_.gateways.end() && !gateway->second.conditions.empty();
  return known ? gateway_status(object, gateway->second, addresses_, now) : "";
}

void GatewayWatch::write_status(kit::Pass& pass) {
  Object object = find(pass.key());
  if (!object) return;
  std::string patch = status_of(object);
  if (patch.empty()) {
    checked_[pass.key()] = object;
  } else {
    // Other nodes and controllers write the status, too.
    pass.merge_patch(object.key(), patch, "status", object.uid(), object.revision());
  }
}

}  // namespace kubus::ingress
