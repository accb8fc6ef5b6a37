#include "agents/cni/bridge_settings.h"

#include "schemas/lib/base/json_fields.h"

namespace kubus::cni {

namespace json = boost::json;

std::optional<BridgeSettings> usual_bridge_settings(const json::object& config) {
  const json::object& ipam = object_in(config, "ipam");
  boost::system::error_code code;
  std::string cidr = string_in(value_in(ipam, "ranges").find_pointer("/0/0", code), "subnet");
  std::optional<ip::Range> subnet = ip::parse_range(cidr);
  int64_t mtu = number_in(config, "mtu");
  constexpr int kMaxBits = 30;  // of a subnet with room for the gateway and a Pod
  if (!subnet || subnet->family() != ip::Family::kV4 || ip::bits_of(*subnet) > kMaxBits ||
      mtu <= 0 || mtu > UINT16_MAX)
    return std::nullopt;
  // Builds the usual configuration from these values, and compares the two.
  std::string bridge = string_in(config, "bridge"), folder = string_in(ipam, "dataDir");
  json::array range_set, ranges, routes;
  range_set.push_back(json::object{{"subnet", cidr}});
  ranges.push_back(std::move(range_set));
  routes.push_back(json::object{{"dst", "0.0.0.0/0"}});
  json::object usual{
      {"cniVersion", "0.4.0"},
      {"name", bridge},
      {"type", "bridge"},
      {"bridge", bridge},
      {"mtu", mtu},
      {"isGateway", true},
      {"hairpinMode", true},
      {"ipam",
       {{"type", "host-local"}, {"dataDir", folder}, {"ranges", ranges}, {"routes", routes}}}};
  if (const json::value* previous = config.if_contains("prevResult"))
    usual["prevResult"] = *previous;
  if (config != usual) return std::nullopt;
  return BridgeSettings{bridge, static_cast<uint32_t>(mtu), folder + "/" + bridge, *subnet};
}

}  // namespace kubus::cni
