// Where the kubelet of a Node listens.
#pragma once

#include <cstdint>
#include <string>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus {

struct KubeletAddress {
  std::string address;  // the first InternalIP; "": unknown
  uint16_t port = 0;
};

inline KubeletAddress kubelet_address(const core::v1::Node& node) {
  KubeletAddress out;
  const auto* status = node.status();
  if (!status || !status->addresses()) return out;
  for (const auto* address : *status->addresses()) {
    if (text_of(address->type()) == "InternalIP" && out.address.empty())
      out.address = text_of(address->address());
  }
  const auto* daemons = status->daemon_endpoints();
  if (daemons && daemons->kubelet_endpoint())
    out.port = static_cast<uint16_t>(daemons->kubelet_endpoint()->port().value_or(0));
  return out;
}

}  // namespace kubus
