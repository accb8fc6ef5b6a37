#include "agents/ingress/gateway_watch.h"

#include <algorithm>

#include "agents/ingress/routing/gateway_status.h"
#include "schemas/gateway/v1/gateway_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"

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

size_t parents_in_status(const Object& route) {
  const auto* status = route.as<gateway::v1::HTTPRoute>()->status();
  return Elements(get(status, &gateway::v1::HTTPRouteStatus::parents)).size();
}

// Whether an object whose status was right needs no new check. Nodes can disagree about a route:
// their versions of Kubus or of haproxy may differ, and nodes of 0.3.0 never yield. So a node
// reports its findings once, and leaves it at that if another one overwrites them.
bool is_still_checked(const Object& checked, const Object& now) {
  if (checked.revision() == now.revision()) return true;
  return now.kind().builtin_resource() == "httproutes" && checked.uid() == now.uid() &&
         checked.generation() == now.generation() &&
         parents_in_status(checked) == parents_in_status(now);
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
      grants_(ports, client, {.kind = &kind_of("referencegrants")}),
      namespaces_(ports, client, {.kind = &schema::builtin_kind("", "namespaces")}),
      status_(ports, client, {.name = "gateway"}, {&classes_, &gateways_, &routes_},
              [this](kit::Pass& pass) { write_status(pass); }) {
  objects_.ns = [this](std::string_view name) { return namespaces_.find("", name); };
  for (kit::Informer* informer : {&classes_, &gateways_, &routes_, &grants_, &namespaces_}) {
    informer->on_change([this](const kit::Informer::Change&) { on_change(); });
    informer->on_synced([this] { on_change(); });
  }
  for (kit::Informer* informer : {&classes_, &gateways_, &routes_}) informer->start();
}

bool GatewayWatch::synced() const {
  if (!classes_.synced() || !gateways_.synced() || !routes_.synced()) return false;
  return !follows_others_ || (grants_.synced() && namespaces_.synced());
}

void GatewayWatch::on_change() {
  if (!classes_.synced() || !gateways_.synced()) return;
  find_gateways();
  if (!follows_others_ && !objects_.gateways.empty()) {
    follows_others_ = true;
    for (kit::Informer* informer : {&grants_, &namespaces_}) informer->start();
  }
  if (!synced()) return;
  objects_.routes = objects_of(routes_);
  objects_.grants = objects_of(grants_);
  changed_();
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
  std::set<std::string> out;
  for (const Object& gateway : objects_.gateways) {
    for (std::string& name : secrets_of_gateway(gateway, objects_.grants))
      out.insert(std::move(name));
  }
  return out;
}

void GatewayWatch::report(Findings findings) {
  if (std::exchange(reported_, addresses_) != addresses_) checked_.clear();
  std::map<std::string, Object> checked;
  auto check = [&](const Object& object, bool same) {
    std::string key = object.key().str();
    auto known = checked_.find(key);
    if (same && known != checked_.end() && is_still_checked(known->second, object)) {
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
    check(o, findings.routes[namespaced_name(o)] == findings_.routes[namespaced_name(o)]);
  checked_ = std::move(checked);
}

// Returns an empty Object if there is none.
Object GatewayWatch::find(const std::string& key) const {
  size_t resource = key.find('/'), name = key.rfind('/');
  std::string ns = resource == name ? "" : key.substr(resource + 1, name - resource - 1);
  for (const kit::Informer* informer : {&classes_, &gateways_, &routes_}) {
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
  if (resource == "httproutes") {
    return route_status(object, value_or_empty(findings_.routes, namespaced_name(object)), now);
  }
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
