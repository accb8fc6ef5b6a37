// Recognizes the configuration of the plugin "bridge" that Kubus writes for an IPv4 cluster. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>

#include "schemas/lib/base/ip.h"

namespace kubus::cni {

struct BridgeSettings {
  std::string bridge;
  uint32_t mtu = 0;
  std::string address_folder;  // see addresses.h
  ip::Range subnet;

  ip::Address gateway() const { return subnet.first + 1; }
};

// Returns nullopt if the configuration has any other field or value: the standard plugin knows
// what those mean.
std::optional<BridgeSettings> usual_bridge_settings(const boost::json::object& config);

}  // namespace kubus::cni
