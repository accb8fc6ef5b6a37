#include "agents/ingress/routing/endpoints.h"

#include <set>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/endpoints.h"

namespace kubus::ingress {

void add_backend(const std::string& name, const core::v1::ServicePort& port,
                 const std::vector<Object>& slices, Model* to) {
  to->backends[name] = endpoints_of(slices, text_of(port.name()));
  std::string_view protocol = text_of(port.app_protocol());
  if (protocol == "kubernetes.io/h2c") to->handling[name].protocol = nginx::Protocol::kHttp2;
  if (protocol == "kubernetes.io/wss") to->handling[name].protocol = nginx::Protocol::kHttps;
}

std::vector<Endpoint> endpoints_of(const std::vector<Object>& slices, std::string_view port) {
  std::set<Endpoint> out;
  for (const auto& e : agents::endpoints_of_port(slices, port, "TCP").usable())
    out.insert({e.address, e.port});
  return {out.begin(), out.end()};
}

}  // namespace kubus::ingress
