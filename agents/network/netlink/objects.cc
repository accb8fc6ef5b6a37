#include "agents/network/netlink/objects.h"

#include <netlink/addr.h>
#include <netlink/errno.h>

namespace kubus::network {

Status status_of(int error, const std::string& doing) {
  if (error >= 0) return {};
  return Error(error == -NLE_EXIST ? Code::kConflict : Code::kUnavailable,
               "cannot " + doing + ": " + nl_geterror(error));
}

AddressPointer nl_address(const ip::Address& address) {
  return nl_network({address, address});
}

AddressPointer nl_network(const ip::Range& network) {
  std::vector<uint8_t> bytes = ip::bytes_of(network.first);
  AddressPointer out(
      nl_addr_build(ip::socket_family(network.family()), bytes.data(), bytes.size()));
  nl_addr_set_prefixlen(out.get(), ip::bits_of(network));
  return out;
}

ip::Address address_of(nl_addr* address) {
  if (!address) return {};
  return ip::from_bytes(nl_addr_get_binary_addr(address), nl_addr_get_len(address));
}

}  // namespace kubus::network
