// Fills a Network from JSON.
#pragma once

#include "schemas/lib/codec/codec.h"
#include "services/bridge/http/network.h"

namespace kubus::bridge {

inline void put_into(Network& network, std::string_view resource, const std::string& ns,
                     const std::string& name, boost::json::value value) {
  value.as_object().emplace("metadata", boost::json::object{{"name", name}});
  const auto& kind =
      schema::builtin_kind(resource == "endpointslices" ? "discovery.k8s.io" : "", resource);
  Payload bytes(*codec::from_value(kind, value, nullptr));
  network.set(resource, ns, name, Object::from(kind, std::move(bytes)).value_or(Object()));
}

}  // namespace kubus::bridge
