// Where the endpoints of Services are. Pure.
#pragma once

#include <set>
#include <string>

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"

namespace kubus::cloud {

// Returns "NAMESPACE/NAME"; "" if the slice belongs to no Service, or is an empty Object.
inline std::string service_of_slice(const Object& slice) {
  auto name = slice ? slice.label("kubernetes.io/service-name") : std::nullopt;
  return name ? std::string(slice.ns()) + "/" + std::string(*name) : "";
}

inline std::set<std::string> ready_nodes(const Object& slice) {
  std::set<std::string> out;
  const auto* endpoints = slice.as<discovery::v1::EndpointSlice>()->endpoints();
  if (endpoints == nullptr) return out;
  for (const auto* e : *endpoints) {
    bool ready = e->conditions() == nullptr || e->conditions()->ready().value_or(true);
    if (ready && e->node_name() != nullptr) out.insert(e->node_name()->str());
  }
  return out;
}

inline bool is_local(const Object& service) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  return spec != nullptr && text_of(spec->external_traffic_policy()) == "Local";
}

}  // namespace kubus::cloud
