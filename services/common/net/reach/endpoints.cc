#include "services/common/net/reach/endpoints.h"

#include <fmt/format.h>

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::reach {
namespace {

void add_ready_endpoints(const Object& object, std::string_view port_name,
                         std::vector<Endpoint>* out) {
  const auto& slice = *object.as<discovery::v1::EndpointSlice>();
  for (const auto* port : Elements(slice.ports())) {
    if (text_of(port->name()) != port_name || !port->port()) continue;
    for (const auto* e : Elements(slice.endpoints())) {
      bool ready = get(e->conditions(), &discovery::v1::EndpointConditions::ready).value_or(true);
      if (!ready || Elements(e->addresses()).empty()) continue;
      Endpoint& added = out->emplace_back(Endpoint{e->addresses()->Get(0)->str(), *port->port()});
      const auto* ref = e->target_ref();
      if (ref == nullptr || text_of(ref->kind()) != "Pod" ||
          text_of(ref->namespace_()) != object.ns())
        continue;
      added.pod = string_of(ref->name());
      added.node = string_of(e->node_name());
    }
  }
}

}  // namespace

std::string slices_of(std::string_view service) {
  return fmt::format("kubernetes.io/service-name={}", service);
}

Result<std::vector<Endpoint>> endpoints_of(const Object& service, const std::vector<Object>& slices,
                                           int port) {
  using core::v1::ServiceSpec;
  const ServiceSpec* spec = service.as<core::v1::Service>()->spec();
  if (text_of(get(spec, &ServiceSpec::type)) == "ExternalName")
    return std::vector<Endpoint>{{string_of(spec->external_name()), port}};
  for (const auto* p : Elements(get(spec, &ServiceSpec::ports))) {
    if (p->port() != port || text_of(p->protocol()) != "TCP") continue;
    std::vector<Endpoint> out;
    for (const Object& slice : slices) add_ready_endpoints(slice, text_of(p->name()), &out);
    if (!out.empty()) return out;
    return Error(Code::kUnavailable,
                 fmt::format("no endpoints available for service \"{}\"", service.name()));
  }
  return Error(Code::kNotFound,
               fmt::format("service \"{}\" has no TCP port {}", service.name(), port));
}

}  // namespace kubus::reach
