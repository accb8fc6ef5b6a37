#include "services/common/host/interface/interfaces.h"

#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <bit>
#include <fstream>
#include <set>

namespace kubus::agents {
namespace {

std::optional<ip::Address> address_in(const sockaddr* any) {
  if (any && any->sa_family == AF_INET)
    return ip::from_bytes(&reinterpret_cast<const sockaddr_in*>(any)->sin_addr, sizeof(in_addr));
  if (!any || any->sa_family != AF_INET6) return std::nullopt;
  const in6_addr* bytes = &reinterpret_cast<const sockaddr_in6*>(any)->sin6_addr;
  if (IN6_IS_ADDR_LINKLOCAL(bytes)) return std::nullopt;
  return ip::from_bytes(bytes, sizeof *bytes);
}

std::string interface_with(const std::string& address) {
  for (const InterfaceAddress& own : interface_addresses()) {
    if (own.address == ip::parse_address(address)) return own.interface;
  }
  return "";
}

}  // namespace

std::vector<InterfaceAddress> interface_addresses() {
  std::vector<InterfaceAddress> out;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return out;
  for (const ifaddrs* i = all; i != nullptr; i = i->ifa_next) {
    auto address = address_in(i->ifa_addr), mask = address_in(i->ifa_netmask);
    if (!address || !mask) continue;
    int bits = 0;
    for (uint8_t byte : ip::bytes_of(*mask)) bits += std::popcount(byte);
    std::string label = i->ifa_name;  // "eth0" or "eth0:1"
    out.push_back({label.substr(0, label.find(':')), *address, ip::network_of(*address, bits)});
  }
  ::freeifaddrs(all);
  return out;
}

std::optional<int> mtu_at(const std::string& address) {
  ifreq request{};
  interface_with(address).copy(request.ifr_name, IFNAMSIZ - 1);
  int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return std::nullopt;
  bool found = ::ioctl(fd, SIOCGIFFLAGS, &request) == 0 && !(request.ifr_flags & IFF_LOOPBACK) &&
               ::ioctl(fd, SIOCGIFMTU, &request) == 0;
  ::close(fd);
  return found ? std::optional(request.ifr_mtu) : std::nullopt;
}

// getifaddrs() doesn't return the flags of addresses.
std::string ipv6_address_beside(const std::string& address) {
  constexpr unsigned kUnfit = IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_DADFAILED, kGlobal = 0;
  std::string interface = interface_with(address), digits, name;
  std::set<std::string> fit;
  std::ifstream in("/proc/net/if_inet6");
  unsigned index = 0, bits = 0, scope = 0, flags = 0;
  while (in >> std::hex >> digits >> index >> bits >> scope >> flags >> name) {
    if (name == interface && scope == kGlobal && !(flags & kUnfit)) fit.insert(digits);
  }
  if (fit.empty()) return "";
  std::string text = *fit.begin();
  for (size_t at = 4; at < text.size(); at += 5) text.insert(at, 1, ':');
  return ip::canonical(text, ip::Family::kV6);
}

}  // namespace kubus::agents
