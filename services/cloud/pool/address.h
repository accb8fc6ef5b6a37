// What a LoadBalancerAddress says. Pure.
#pragma once

#include <string>
#include <string_view>

#include "schemas/addresses/v1/loadbalancer_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"

namespace kubus::cloud {

struct AddressSpec {
  std::string_view owner;  // a Service or Gateway, as NAMESPACE/NAME
  std::string_view uid;    // the owner's
  std::string_view node;   // that announces the address; "" : none
  bool of_gateway = false;
};

// The views live as long as the object.
inline AddressSpec spec_of(const Object& address) {
  const auto* spec = address.as<addresses::v1::LoadBalancerAddress>()->spec();
  if (!spec) return {};
  if (!text_of(spec->gateway()).empty())
    return {text_of(spec->gateway()), text_of(spec->gateway_uid()), text_of(spec->node()), true};
  return {text_of(spec->service()), text_of(spec->service_uid()), text_of(spec->node())};
}

}  // namespace kubus::cloud
