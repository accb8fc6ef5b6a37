// Ports that Kubus starts to use long after `kubus up`, and that load balancers must leave free.
#pragma once

#include <cstdint>

namespace kubus::machine {

inline constexpr uint16_t kUsualProgramsPort = 4225;   // during `kubus upgrade`
inline constexpr uint16_t kUsualRoutePort = 4226;      // of a replicated control plane
inline constexpr uint16_t kUsualWireguardPort = 4228;  // UDP
inline constexpr uint16_t kUsualImagesPort = 10270;

}  // namespace kubus::machine
