#include "agents/ingress/routing/inputs.h"

#include <algorithm>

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
      .owners = inputs.owners,
      .exclusions = exclusions};
  Routing out = route_ingresses(inputs.ingresses, sources);
  Findings found = route_gateways(inputs.gateways, sources, inputs.ports, &out);
  if (findings) *findings = std::move(found);
  out.model.certificates = out.certificates.choose(0, inputs.owners);
  for (const auto& [port, uses_tls] : out.model.listeners) {
    if (!uses_tls) continue;
    std::ranges::move(out.certificates.choose(port, inputs.owners),
                      std::back_inserter(out.model.certificates));
  }
  return out;
}

std::vector<Suspect> suspects_in(const Inputs& inputs) {
  using Kind = Suspect::Kind;
  struct Dated {
    int64_t effective = 0;  // no HTTPRoute comes before a Gateway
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
      dated.push_back({std::max(created, earliest), kind, created, namespaced_name(object)});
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
