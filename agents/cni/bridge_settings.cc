#include "agents/cni/bridge_settings.h"

#include "schemas/lib/base/json_fields.h"

namespace kubus::cni {

namespace json = boost::json;

std::optional<AddressSettings> usual_address_settings(const json::object& config) {
  constexpr int kMinHostBits = 2;  // of a subnet with room for the gateway and a Pod
  const json::object& ipam = object_in(config, "ipam");
  AddressSettings out{string_in(ipam, "dataDir") + "/" + string_in(config, "name"), {}};
  json::array ranges;
  for (const json::value& given : array_in(ipam, "ranges")) {
    boost::system::error_code code;
    std::string cidr = string_in(given.find_pointer("/0", code), "subnet");
    std::optional<ip::Range> subnet = ip::parse_range(cidr);
    if (!subnet || ip::bits_of(*subnet) > ip::bits_of(subnet->family()) - kMinHostBits)
      return std::nullopt;
    out.subnets.push_back(*subnet);
    ranges.emplace_back(json::array()).get_array().push_back(json::object{{"subnet", cidr}});
  }
  json::object usual{{"type", "host-local"},
                     {"dataDir", text_in(ipam, "dataDir")},
                     {"ranges", ranges},
                     {"routes", array_in(ipam, "routes")}};
  if (ipam != usual || ranges.empty() || text_in(config, "cniVersion") != "0.4.0")
    return std::nullopt;
  return out;
}

std::optional<BridgeSettings> usual_bridge_settings(const json::object& config) {
  std::optional<AddressSettings> addresses = usual_address_settings(config);
  int64_t mtu = number_in(config, "mtu");
  if (!addresses || addresses->subnets.size() != 1 ||
      addresses->subnets[0].family() != ip::Family::kV4 || mtu <= 0 || mtu > UINT16_MAX)
    return std::nullopt;
  // Builds the usual configuration from these values, and compares the two.
  std::string bridge = string_in(config, "bridge");
  json::object ipam = object_in(config, "ipam");
  ipam["routes"].emplace_array().push_back(json::object{{"dst", "0.0.0.0/0"}});
  json::object usual{{"cniVersion", "0.4.0"}, {"name", bridge}, {"type", "bridge"},
                     {"bridge", bridge},      {"mtu", mtu},     {"isGateway", true},
                     {"hairpinMode", true},   {"ipam", ipam}};
  if (const json::value* previous = config.if_contains("prevResult"))
    usual["prevResult"] = *previous;
  if (config != usual) return std::nullopt;
  return BridgeSettings{bridge, static_cast<uint32_t>(mtu), addresses->folder,
                        addresses->subnets[0]};
}

}  // namespace kubus::cni
