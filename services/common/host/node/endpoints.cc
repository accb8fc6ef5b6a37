#include "services/common/host/node/endpoints.h"

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::agents {
namespace {

// Returns the port's number in this slice; 0: it has no such port.
uint16_t number_in(const discovery::v1::EndpointSlice& slice, std::string_view name,
                   std::string_view protocol) {
  if (!slice.ports()) return 0;
  for (const auto* p : *slice.ports()) {
    std::string_view of = text_of(p->protocol());
    int number = p->port().value_or(0);
    if (text_of(p->name()) == name && (of.empty() ? "TCP" : of) == protocol && number > 0 &&
        number <= UINT16_MAX)
      return static_cast<uint16_t>(number);
  }
  return 0;
}

void add(const discovery::v1::Endpoint& e, uint16_t port, std::optional<ip::Family> family,
         PortEndpoints* to) {
  if (!e.addresses() || e.addresses()->size() == 0) return;
  std::string_view address = text_of(e.addresses()->Get(0));
  PortEndpoint found{family ? ip::canonical(address, *family) : std::string(address), port, &e};
  if (found.address.empty()) return;
  found.is_pod = e.target_ref() && text_of(e.target_ref()->kind()) == "Pod";
  const auto* c = e.conditions();
  if (!c || c->ready().value_or(true)) {
    to->ready.push_back(std::move(found));
  } else if (c->serving().value_or(false) && c->terminating().value_or(false)) {
    to->ending.push_back(std::move(found));
  }
}

}  // namespace

const core::v1::ServicePort* find_port(const Object& service, std::string_view name, int number) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  const auto* ports = spec ? spec->ports() : nullptr;
  if (!ports) return nullptr;
  for (const auto* p : *ports) {
    if (p->protocol() && text_of(p->protocol()) != "TCP") continue;
    if (name.empty() ? p->port() == number : text_of(p->name()) == name) return p;
  }
  return nullptr;
}

PortEndpoints endpoints_of_port(const std::vector<Object>& slices, std::string_view port,
                                std::string_view protocol, std::optional<ip::Family> family,
                                uint16_t fixed_port) {
  PortEndpoints out;
  for (const Object& object : slices) {
    const auto* slice = object.as<discovery::v1::EndpointSlice>();
    uint16_t number = fixed_port != 0 ? fixed_port : number_in(*slice, port, protocol);
    if (number == 0 || !slice->endpoints()) continue;
    for (const auto* e : *slice->endpoints()) add(*e, number, family, &out);
  }
  return out;
}

}  // namespace kubus::agents
