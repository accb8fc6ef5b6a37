#include "services/common/host/interface/neighbours.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>

#include "services/common/host/interface/interfaces.h"

namespace kubus::agents {
namespace {

// A solicitation or an advertisement, with the sender's hardware address.
struct Discovery {
  icmp6_hdr header;
  in6_addr target;
  nd_opt_hdr option;
  Mac mac;
};

// Receivers drop messages with another hop limit: they passed a router.
constexpr int kHopLimit = 255;

bool configure_discovery(int socket) {
  icmp6_filter filter{};
  ICMP6_FILTER_SETBLOCKALL(&filter);
  ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &filter);
  auto set = [&](int option, int value) {
    return ::setsockopt(socket, IPPROTO_IPV6, option, &value, sizeof value) == 0;
  };
  return ::setsockopt(socket, IPPROTO_ICMPV6, ICMP6_FILTER, &filter, sizeof filter) == 0 &&
         set(IPV6_MULTICAST_HOPS, kHopLimit) && set(IPV6_MULTICAST_LOOP, 0) &&
         set(IPV6_RECVHOPLIMIT, 1);
}

void send_arp(int socket, unsigned interface, const Neighbour& own, bool claims) {
  std::vector<uint8_t> target = ip::bytes_of(own.address);
  ether_arp packet{};
  packet.arp_hrd = htons(ARPHRD_ETHER);
  packet.arp_pro = htons(ETH_P_IP);
  packet.arp_hln = ETH_ALEN;
  packet.arp_pln = sizeof packet.arp_tpa;
  packet.arp_op = htons(ARPOP_REQUEST);
  std::ranges::copy(own.mac, packet.arp_sha);
  if (claims) std::ranges::copy(target, packet.arp_spa);
  std::ranges::copy(target, packet.arp_tpa);
  sockaddr_ll to{};
  to.sll_family = AF_PACKET;
  to.sll_protocol = htons(ETH_P_ARP);
  to.sll_ifindex = static_cast<int>(interface);
  to.sll_halen = ETH_ALEN;
  std::memset(to.sll_addr, 0xFF, ETH_ALEN);
  ::sendto(socket, &packet, sizeof packet, 0, reinterpret_cast<sockaddr*>(&to), sizeof to);
}

// An advertisement to all machines, or a solicitation to those whose address has the same last
// three bytes.
void send_discovery(int socket, unsigned interface, const Neighbour& own, bool claims) {
  Discovery packet{};
  packet.header.icmp6_type = claims ? ND_NEIGHBOR_ADVERT : ND_NEIGHBOR_SOLICIT;
  if (claims) packet.header.icmp6_data32[0] = ND_NA_FLAG_OVERRIDE;
  std::ranges::copy(ip::bytes_of(own.address), packet.target.s6_addr);
  packet.option.nd_opt_type = claims ? ND_OPT_TARGET_LINKADDR : ND_OPT_SOURCE_LINKADDR;
  packet.option.nd_opt_len = 1;  // times 8 bytes
  packet.mac = own.mac;
  sockaddr_in6 to{};
  to.sin6_family = AF_INET6;
  to.sin6_scope_id = interface;
  ::inet_pton(AF_INET6, claims ? "ff02::1" : "ff02::1:ff00:0", &to.sin6_addr);
  if (!claims) std::memcpy(to.sin6_addr.s6_addr + 13, packet.target.s6_addr + 13, 3);
  ::sendto(socket, &packet, sizeof packet, 0, reinterpret_cast<sockaddr*>(&to), sizeof to);
}

std::vector<Neighbour> receive_arp(int socket) {
  std::vector<Neighbour> out;
  ether_arp packet{};
  while (::recv(socket, &packet, sizeof packet, 0) == sizeof packet)
    out.push_back(
        {ip::from_bytes(packet.arp_spa, sizeof packet.arp_spa), std::to_array(packet.arp_sha)});
  return out;
}

std::vector<Neighbour> receive_discovery(int socket) {
  std::vector<Neighbour> out;
  while (true) {
    Discovery packet{};
    iovec data{&packet, sizeof packet};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    msghdr message{.msg_iov = &data,
                   .msg_iovlen = 1,
                   .msg_control = control,
                   .msg_controllen = sizeof control};
    ssize_t size = ::recvmsg(socket, &message, 0);
    if (size < 0) return out;
    int hops = 0;
    if (cmsghdr* limit = CMSG_FIRSTHDR(&message)) std::memcpy(&hops, CMSG_DATA(limit), sizeof hops);
    if (size == sizeof packet && hops == kHopLimit &&
        packet.option.nd_opt_type == ND_OPT_TARGET_LINKADDR)
      out.push_back({ip::from_bytes(&packet.target, sizeof packet.target), packet.mac});
  }
}

}  // namespace

std::vector<AttachedNetwork> attached_networks() {
  std::vector<AttachedNetwork> out;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return out;
  std::map<std::string, Mac> macs;
  for (const ifaddrs* i = all; i != nullptr; i = i->ifa_next) {
    if (!i->ifa_addr || i->ifa_addr->sa_family != AF_PACKET || (i->ifa_flags & IFF_NOARP)) continue;
    const auto* link = reinterpret_cast<const sockaddr_ll*>(i->ifa_addr);
    if (link->sll_halen == ETH_ALEN && !(i->ifa_flags & IFF_LOOPBACK))
      std::memcpy(macs[i->ifa_name].data(), link->sll_addr, ETH_ALEN);
  }
  ::freeifaddrs(all);
  for (const InterfaceAddress& own : interface_addresses()) {
    auto mac = macs.find(own.interface);
    if (mac != macs.end() && !own.alone()) out.push_back({own.interface, mac->second, own.network});
  }
  return out;
}

Result<std::unique_ptr<NeighbourSocket>> NeighbourSocket::open(ip::Family family) {
  constexpr int kFlags = SOCK_CLOEXEC | SOCK_NONBLOCK;
  bool arp = family == ip::Family::kV4;
  int socket = arp ? ::socket(AF_PACKET, SOCK_DGRAM | kFlags, htons(ETH_P_ARP))
                   : ::socket(AF_INET6, SOCK_RAW | kFlags, IPPROTO_ICMPV6);
  std::unique_ptr<NeighbourSocket> out(socket < 0 ? nullptr : new NeighbourSocket(family, socket));
  if (out && (arp || configure_discovery(socket))) return out;
  return Error(Code::kUnavailable, std::string("cannot open a socket for ") +
                                       (arp ? "ARP: " : "neighbour discovery: ") +
                                       std::strerror(errno));
}

NeighbourSocket::~NeighbourSocket() {
  ::close(socket_);
}

void NeighbourSocket::send(const std::string& interface, const Neighbour& own, bool claims) const {
  unsigned index = ::if_nametoindex(interface.c_str());
  family_ == ip::Family::kV4 ? send_arp(socket_, index, own, claims)
                             : send_discovery(socket_, index, own, claims);
}

std::vector<Neighbour> NeighbourSocket::receive() const {
  return family_ == ip::Family::kV4 ? receive_arp(socket_) : receive_discovery(socket_);
}

}  // namespace kubus::agents
