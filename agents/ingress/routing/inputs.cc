#include "agents/ingress/routing/inputs.h"

#include <algorithm>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::ingress {

Routing route_all(const Inputs& inputs, const Exclusions& exclusions, Findings* findings) {
  auto certificate = [&](const std::string& name) {
    const Suspect secret{Suspect::Kind::kSecret, name};
    if (exclusions.contains(secret))
      return TlsSecret{"", requests::kRefusedByProxy, secret.refusal()};
    return inputs.secrets.at(name).tls;
  };
  auto slices = [&](const std::string& name) {
    if (exclusions.contains({Suspect::Kind::kService, name})) return std::vector<Object>();
    return inputs.slices(name);
  };
  const Sources sources{
      .service = inputs.service,
      .slices = slices,
      .secret = certificate,
      .passwords = [&](const std::string& name) { return inputs.secrets.at(name).object; },
      .hosts = inputs.hosts,
      .exclusions = exclusions,
      .grants = inputs.gateways.grants,
      .extends_annotations = inputs.extends_annotations,
      .config_map =
          [&](const std::string& name) { return value_or_empty(inputs.authorities, name); },
      .ns = inputs.gateways.ns};
  Routing out = route_ingresses(inputs.ingresses, sources);
  Findings found = route_gateways(inputs.gateways, sources, inputs.ports, &out);
  if (findings) *findings = std::move(found);
  std::string fallback;
  if (!inputs.default_certificate.empty()) fallback = certificate(inputs.default_certificate).pem;
  if (!fallback.empty()) out.model.default_certificates.emplace(inputs.ports.https, fallback);
  for (Certificate& chosen : out.certificates.choose(0, inputs.hosts.reserved)) {
    if (chosen.pem.empty()) chosen.pem = fallback;
    out.model.certificates.push_back(std::move(chosen));
  }
  return out;
}

std::vector<Suspect> suspects_in(const Inputs& inputs) {
  using Kind = Suspect::Kind;
  struct Dated {
    int64_t effective = 0;  // no route comes before a Gateway
    Kind kind = Kind::kIngress;
    int64_t created = 0;
    std::string name;
    auto operator<=>(const Dated&) const = default;
  };
  std::vector<Dated> dated;
  auto add = [&](const std::vector<Object>& objects, Kind kind, int64_t earliest) {
    int64_t newest = 0;
    for (const Object& object : objects) {
      int64_t created = object.meta().creation_timestamp().value_or(0);
      const Kind own = is_grpc_route(object) ? Kind::kGrpcRoute : kind;
      dated.push_back({std::max(created, earliest), own, created, namespaced_name(object)});
      newest = std::max(newest, created);
    }
    return newest;
  };
  add(inputs.ingresses, Kind::kIngress, 0);
  int64_t newest_gateway = add(inputs.gateways.gateways, Kind::kGateway, 0);
  add(inputs.gateways.routes, Kind::kHttpRoute, newest_gateway);
  std::sort(dated.begin(), dated.end());

  std::vector<Suspect> out;
  for (const auto& [name, secret] : inputs.secrets) {
    if (!secret.tls.pem.empty()) out.push_back({Kind::kSecret, name});
  }
  for (Dated& object : dated) out.push_back({object.kind, std::move(object.name)});
  const Routing routing = route_all(inputs, {}, nullptr);
  for (const std::string& name : routing.services) out.push_back({Kind::kService, name});
  return out;
}

}  // namespace kubus::ingress
