#include "services/common/kinds/balancing/node_addresses.h"

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"

namespace kubus::balancing {
namespace {

// An absent list has no elements.
template <class List, class Test>
bool any_in(const List* list, const Test& test) {
  return list != nullptr && std::any_of(list->begin(), list->end(), test);
}

const core::v1::ServiceSpec* spec_of(const Object& service) {
  return service ? service.as<core::v1::Service>()->spec() : nullptr;
}

const core::v1::ServiceStatus* status_of(const Object& service) {
  return service ? service.as<core::v1::Service>()->status() : nullptr;
}

}  // namespace

bool is_balancer(const Object& service) {
  const auto* spec = spec_of(service);
  return spec != nullptr && text_of(spec->type()) == "LoadBalancer";
}

bool has_condition(const Object& service) {
  const auto* status = status_of(service);
  return status != nullptr && any_in(status->conditions(), [](const auto* c) {
           return text_of(c->type()) == kCondition;
         });
}

std::vector<Port> ports_of(const Object& service) {
  std::vector<Port> out;
  const auto* spec = spec_of(service);
  if (spec == nullptr || spec->ports() == nullptr) return out;
  for (const auto* port : *spec->ports())
    out.push_back(
        {port->port().value_or(0), port->protocol() != nullptr ? port->protocol()->str() : "TCP"});
  return out;
}

bool restricts_clients(const Object& service) {
  const auto* spec = spec_of(service);
  return spec != nullptr &&
         any_in(spec->load_balancer_source_ranges(), [](const auto*) { return true; });
}

std::string request_of(const Object& service) {
  std::string out(service.uid());
  for (const Port& port : ports_of(service)) out += " " + port.text();
  return restricts_clients(service) ? out + " restricted" : out;
}

bool is_granted(const Object& service, const Port& port, std::string_view address) {
  if (!is_balancer(service) || !has_condition(service)) return false;
  const auto* balancer = status_of(service)->load_balancer();
  return balancer != nullptr && any_in(balancer->ingress(), [&](const auto* entry) {
           return text_of(entry->ip_mode()) == "Proxy" &&
                  (address.empty() || text_of(entry->ip()) == address) &&
                  any_in(entry->ports(), [&](const auto* p) {
                    return p->port() == port.number && text_of(p->protocol()) == port.protocol;
                  });
         });
}

std::vector<std::string> addresses_of(const Object& node) {
  std::vector<std::string> out;
  const auto* status = node ? node.as<core::v1::Node>()->status() : nullptr;
  if (status == nullptr || status->addresses() == nullptr) return out;
  for (const auto* entry : *status->addresses()) {
    auto address = ip::parse_address(text_of(entry->address()));
    if (address && text_of(entry->type()) == "InternalIP") out.push_back(ip::text_of(*address));
  }
  return out;
}

}  // namespace kubus::balancing
