#include "services/common/host/node/pod_network/dns_slices.h"

#include <algorithm>

#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::pod_network {

bool is_dns_slice(const Object& slice) {
  // Other writers needn't mark the slices of a headless Service.
  if (slice.label("endpointslice.kubernetes.io/managed-by") != "endpointslice-controller.k8s.io")
    return true;
  if (slice.label("service.kubernetes.io/headless")) return true;
  if (slice.ns() == "kube-system" && slice.label("kubernetes.io/service-name") == "kube-dns")
    return true;
  const auto* endpoints = slice.as<discovery::v1::EndpointSlice>()->endpoints();
  return endpoints && std::any_of(endpoints->begin(), endpoints->end(),
                                  [](const auto* e) { return !text_of(e->hostname()).empty(); });
}

}  // namespace kubus::pod_network
