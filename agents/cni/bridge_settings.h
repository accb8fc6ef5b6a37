// Recognizes the configurations that Kubus writes for the plugins "bridge" and "host-local". Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::cni {

struct AddressSettings {
  std::string folder;  // see addresses.h
  std::vector<ip::Range> subnets;
};

// Returns nullopt if "ipam" has any other field, or a range that isn't one entire subnet.
std::optional<AddressSettings> usual_address_settings(const boost::json::object& config);

// Of an IPv4 cluster.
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
