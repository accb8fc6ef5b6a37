// The endpoints behind a port of a Service, for everything that sends connections to them. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/object.h"

namespace kubus::core::v1 {
struct ServicePort;
}

namespace kubus::discovery::v1 {
struct Endpoint;
}

namespace kubus::agents {

// Returns the Service's TCP port with that name or, if it is empty, number; nullptr: there is none.
const core::v1::ServicePort* find_port(const Object& service, std::string_view name, int number);

struct PortEndpoint {
  std::string address;
  uint16_t port = 0;
  const discovery::v1::Endpoint* endpoint = nullptr;  // in its slice
  bool is_pod = false;
};

// New connections go to ready endpoints. If there are none, terminating ones that still serve take
// them.
struct PortEndpoints {
  std::vector<PortEndpoint> ready, ending;

  const std::vector<PortEndpoint>& usable() const& { return ready.empty() ? ending : ready; }
  std::vector<PortEndpoint> usable() && { return std::move(ready.empty() ? ending : ready); }
};

// `slices`: those of the Service; they must outlive the result. `port`: the name of the Service's
// port. `protocol`: TCP, UDP or SCTP. Without a `family`, all addresses and names count. A
// `fixed_port` other than 0 replaces the slices' ports.
PortEndpoints endpoints_of_port(const std::vector<Object>& slices, std::string_view port,
                                std::string_view protocol,
                                std::optional<ip::Family> family = ip::Family::kV4,
                                uint16_t fixed_port = 0);

}  // namespace kubus::agents
