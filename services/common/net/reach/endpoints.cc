#include "services/common/net/reach/endpoints.h"

#include <fmt/format.h>

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/endpoints.h"

namespace kubus::reach {

std::string slices_of(std::string_view service) {
  return fmt::format("kubernetes.io/service-name={}", service);
}

Result<std::vector<Endpoint>> endpoints_of(const Object& service, const std::vector<Object>& slices,
                                           int port) {
  using core::v1::ServiceSpec;
  const ServiceSpec* spec = service.as<core::v1::Service>()->spec();
  if (text_of(get(spec, &ServiceSpec::type)) == "ExternalName")
    return std::vector<Endpoint>{{string_of(spec->external_name()), port}};
  if (const auto* p = agents::find_port(service, "", port)) {
    std::vector<Endpoint> out;
    auto found = agents::endpoints_of_port(slices, text_of(p->name()), "TCP", std::nullopt);
    for (const agents::PortEndpoint& e : found.ready) {
      Endpoint& added = out.emplace_back(Endpoint{e.address, e.port});
      const auto* ref = e.endpoint->target_ref();
      if (!e.is_pod || text_of(ref->namespace_()) != service.ns()) continue;
      added.pod = string_of(ref->name());
      added.node = string_of(e.endpoint->node_name());
    }
    if (!out.empty()) return out;
    return Error(Code::kUnavailable,
                 fmt::format("{} for service \"{}\"", phrase::kNoEndpoints, service.name()));
  }
  return Error(Code::kNotFound,
               fmt::format("service \"{}\" has no TCP port {}", service.name(), port));
}

}  // namespace kubus::reach
