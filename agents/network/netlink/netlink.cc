#include "agents/network/netlink/netlink.h"
#include "services/common/host/interface/machines.h"

#include <linux/if_arp.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/errno.h>
#include <netlink/route/link/vxlan.h>
#include <sys/socket.h>

#include <cstring>

namespace kubus::network {
namespace {

constexpr uint16_t kVxlanPort = 8472;
// Each route through the tunnel has the MTU of its path.
constexpr uint32_t kTunnelMtu = 65000;

AddressPointer nl_mac(const Mac& mac) {
  return AddressPointer(nl_addr_build(AF_LLC, mac.data(), mac.size()));
}

// The machine's gateway in the tunnel, if the hardware address is one of mac_of().
ip::Address gateway_of(nl_addr* mac) {
  if (!mac || nl_addr_get_len(mac) != sizeof(Mac)) return {};
  const auto* bytes = static_cast<const uint8_t*>(nl_addr_get_binary_addr(mac));
  ip::Address out = ip::from_bytes(bytes + 2, sizeof(Mac) - 2);
  return std::memcmp(mac_of(out).data(), bytes, sizeof(Mac)) == 0 ? out : ip::Address();
}

std::string name_of(int interface) {
  char name[IF_NAMESIZE] = "";
  return ::if_indextoname(static_cast<unsigned>(interface), name) ? name : "";
}

// The entry that gives a gateway its hardware address.
NeighbourPointer address_entry(int interface, const ip::Address& gateway) {
  NeighbourPointer out(rtnl_neigh_alloc());
  rtnl_neigh_set_ifindex(out.get(), interface);
  rtnl_neigh_set_dst(out.get(), nl_address(gateway).get());
  rtnl_neigh_set_lladdr(out.get(), nl_mac(mac_of(gateway)).get());
  rtnl_neigh_set_state(out.get(), NUD_PERMANENT);
  return out;
}

// The entry that says behind which machine a hardware address is.
NeighbourPointer forwarding_entry(int interface, const ip::Address& gateway,
                                  const ip::Address& machine) {
  NeighbourPointer out(rtnl_neigh_alloc());
  rtnl_neigh_set_ifindex(out.get(), interface);
  rtnl_neigh_set_lladdr(out.get(), nl_mac(mac_of(gateway)).get());
  rtnl_neigh_set_dst(out.get(), nl_address(machine).get());
  rtnl_neigh_set_family(out.get(), AF_BRIDGE);
  rtnl_neigh_set_flags(out.get(), NTF_SELF);
  rtnl_neigh_set_state(out.get(), NUD_PERMANENT);
  return out;
}

// Returns an event's attribute as an address of that family; null if it is absent.
AddressPointer address_in(nlmsghdr* event, int header_size, int type, int family) {
  nlattr* found = nlmsg_find_attr(event, header_size, type);
  return AddressPointer(found ? nl_addr_alloc_attr(found, family) : nullptr);
}

// Each interface gets link-local and multicast routes, also that of a Pod.
bool is_link_route(nlmsghdr* event) {
  constexpr ip::Number kLinkLocal = ip::Number{0xfe80} << 112;
  if (static_cast<const rtmsg*>(nlmsg_data(event))->rtm_family != AF_INET6) return false;
  return address_of(address_in(event, sizeof(rtmsg), RTA_DST, AF_INET6).get()).number >= kLinkLocal;
}

int ignore_absent(int error) {
  return error == -NLE_OBJ_NOTFOUND || error == -NLE_NODEV ? 0 : error;
}

}  // namespace

Result<std::unique_ptr<Netlink>> Netlink::open(const Cluster& cluster) {
  std::unique_ptr<Netlink> out(new Netlink(cluster));
  out->socket_.reset(nl_socket_alloc());
  int error = nl_connect(out->socket_.get(), NETLINK_ROUTE);
  if (Status s = status_of(error, "read the kernel's routes"); !s) return s.error();
  return out;
}

// ---- reading ----

Result<State> Netlink::read() {
  State out;
  out.tunnel = read_tunnel();
  if (Status s = read_machines(&out); !s) return s.error();
  if (Status s = read_routes(AF_INET, &out); !s) return s.error();
  if (Status s = cluster_.pods.v6 ? read_routes(AF_INET6, &out) : Status(); !s) return s.error();
  own_routes_ = out.routes;
  return out;
}

// An interface of that name that has another form, or is down, has the address 0.
std::optional<Tunnel> Netlink::read_tunnel() {
  rtnl_link* found = nullptr;
  tunnel_ = 0;
  if (rtnl_link_get_kernel(socket_.get(), 0, cluster_.device.c_str(), &found) < 0) return {};
  LinkPointer link(found);
  tunnel_ = rtnl_link_get_ifindex(found);
  Tunnel out{cluster_.device, 0, {}};
  if (!rtnl_link_is_vxlan(found) || !(rtnl_link_get_flags(found) & IFF_UP)) return out;
  rtnl_link_vxlan_get_id(found, &out.id);
  nl_cache* all = nullptr;
  if (rtnl_addr_alloc_cache(socket_.get(), &all) < 0) return out;
  ip::Address expected = gateway_of(rtnl_link_get_addr(found));
  for_each<rtnl_addr>(CachePointer(all), [&](rtnl_addr* a) {
    if (rtnl_addr_get_ifindex(a) != tunnel_) return;
    ip::Address address = address_of(rtnl_addr_get_local(a));
    if (address == expected) out.address = address;
    if (address.family == ip::Family::kV6 && cluster_.pods.contains({address, address}))
      out.ipv6_address = address;
  });
  return out;
}

Status Netlink::read_machines(State* to) {
  if (tunnel_ == 0) return {};
  nl_cache* all = nullptr;
  int error = rtnl_neigh_alloc_cache_flags(socket_.get(), &all, NL_CACHE_AF_ITER);
  if (Status s = status_of(error, "read the neighbours of " + cluster_.device); !s) return s;
  std::map<ip::Address, int> resolved;  // the number of families
  for_each<rtnl_neigh>(CachePointer(all), [&](rtnl_neigh* n) {
    if (rtnl_neigh_get_ifindex(n) != tunnel_) return;
    ip::Address gateway = gateway_of(rtnl_neigh_get_lladdr(n));
    ip::Address address = address_of(rtnl_neigh_get_dst(n));
    if (gateway.number == 0 || address.number == 0) return;
    if (rtnl_neigh_get_family(n) == AF_BRIDGE) {
      to->machines[gateway] = address;
    } else {
      resolved[gateway] += (address == gateway || address == ipv6_gateway(gateway)) &&
                           (rtnl_neigh_get_state(n) & NUD_PERMANENT);
    }
  });
  for (const auto& [gateway, families] : resolved) to->machines.try_emplace(gateway);
  for (auto& [gateway, machine] : to->machines) {
    if (resolved[gateway] < (cluster_.pods.v6 ? 2 : 1)) machine = {};
  }
  return {};
}

bool Netlink::is_own(rtnl_route* route) const {
  ip::Address first = address_of(rtnl_route_get_dst(route));
  const uint8_t protocol = rtnl_route_get_protocol(route);
  if ((protocol != kProtocol && protocol != agents::kRoutesOfGuests) ||
      rtnl_route_get_table(route) != RT_TABLE_MAIN || rtnl_route_get_nnexthops(route) != 1)
    return false;
  if (cluster_.pods.contains({first, first})) return true;
  // The addresses of machines behind NAT.
  return cluster_.wireguard && name_of(rtnl_route_nh_get_ifindex(rtnl_route_nexthop_n(route, 0))) ==
                                   cluster_.wireguard->device;
}

Status Netlink::read_routes(int family, State* to) {
  nl_cache* all = nullptr;
  int error = rtnl_route_alloc_cache(socket_.get(), family, 0, &all);
  if (Status s = status_of(error, "read the kernel's routes"); !s) return s;
  for_each<rtnl_route>(CachePointer(all), [&](rtnl_route* r) {
    if (!is_own(r)) return;
    nl_addr* range = rtnl_route_get_dst(r);
    auto bits = static_cast<int>(nl_addr_get_prefixlen(range));
    rtnl_nexthop* hop = rtnl_route_nexthop_n(r, 0);
    Route& route = to->routes[ip::network_of(address_of(range), bits)];
    route.device = name_of(rtnl_route_nh_get_ifindex(hop));
    route.gateway = address_of(rtnl_route_nh_get_gateway(hop));
    rtnl_route_get_metric(r, RTAX_MTU, &route.mtu);
    route.to_guest = rtnl_route_get_protocol(r) == agents::kRoutesOfGuests;
  });
  return {};
}

// Returns the entry of the routing table that an address matches. Unlike rtnl_route_lookup(), it
// leaves out what the kernel learned about the path: that expires.
RoutePointer Netlink::find_route(const ip::Address& address) {
  rtmsg header{};
  header.rtm_family = ip::socket_family(address.family);
  header.rtm_dst_len = static_cast<uint8_t>(ip::bits_of(address.family));
  header.rtm_flags = RTM_F_FIB_MATCH;
  nl_msg* message = nlmsg_alloc_simple(RTM_GETROUTE, NLM_F_REQUEST);
  nlmsg_append(message, &header, sizeof header, NLMSG_ALIGNTO);
  nla_put_addr(message, RTA_DST, nl_address(address).get());
  int sent = nl_send_auto(socket_.get(), message);
  nlmsg_free(message);
  if (sent < 0) return nullptr;
  rtnl_route* found = nullptr;
  auto take = [](nl_msg* answer, void* to) {
    auto** route = static_cast<rtnl_route**>(to);
    if (!*route) rtnl_route_parse(nlmsg_hdr(answer), route);
    return int{NL_OK};
  };
  nl_cb* callbacks = nl_cb_alloc(NL_CB_DEFAULT);
  nl_cb_set(callbacks, NL_CB_VALID, NL_CB_CUSTOM, take, &found);
  // The answer, then the acknowledgement, which an error replaces.
  if (nl_recvmsgs(socket_.get(), callbacks) >= 0) nl_wait_for_ack(socket_.get());
  nl_cb_put(callbacks);
  return RoutePointer(found);
}

Path Netlink::path_to(const ip::Address& address) {
  RoutePointer route = find_route(address);
  if (!route || rtnl_route_get_nnexthops(route.get()) == 0) return {};
  if (rtnl_route_get_type(route.get()) == RTN_LOCAL) return {Path::Kind::kHere, "", 0};
  if (rtnl_route_get_type(route.get()) != RTN_UNICAST) return {};
  rtnl_nexthop* hop = rtnl_route_nexthop_n(route.get(), 0);
  rtnl_link* found = nullptr;
  int interface = rtnl_route_nh_get_ifindex(hop);
  used_.insert(interface);
  if (rtnl_link_get_kernel(socket_.get(), interface, nullptr, &found) < 0) return {};
  LinkPointer link(found);
  Path out{Path::Kind::kRouted, rtnl_link_get_name(found), rtnl_link_get_mtu(found)};
  rtnl_route_get_metric(route.get(), RTAX_MTU, &out.mtu);
  bool ethernet = rtnl_link_get_arptype(found) == ARPHRD_ETHER &&
                  !(rtnl_link_get_flags(found) & (IFF_NOARP | IFF_POINTOPOINT));
  if (ethernet && !rtnl_route_nh_get_gateway(hop) && !rtnl_route_nh_get_via(hop))
    out.kind = Path::Kind::kSegment;
  return out;
}

// ---- changes ----

Status Netlink::create(const Tunnel& tunnel) {
  if (Status s = remove_tunnel(); !s) return s;
  LinkPointer link(rtnl_link_vxlan_alloc());
  rtnl_link_set_name(link.get(), tunnel.device.c_str());
  rtnl_link_set_addr(link.get(), nl_mac(mac_of(tunnel.address)).get());
  rtnl_link_set_mtu(link.get(), kTunnelMtu);
  rtnl_link_set_flags(link.get(), IFF_UP);
  rtnl_link_vxlan_set_id(link.get(), tunnel.id);
  rtnl_link_vxlan_set_port(link.get(), kVxlanPort);
  rtnl_link_vxlan_disable_learning(link.get());
  int error = rtnl_link_add(socket_.get(), link.get(), NLM_F_CREATE | NLM_F_EXCL);
  if (error == -NLE_EXIST) {
    return Error(Code::kConflict, "another interface has the VXLAN number " +
                                      std::to_string(tunnel.id) +
                                      ", which derives from the Pod range");
  }
  if (Status s = status_of(error, "create the interface " + tunnel.device); !s) return s;
  tunnel_ = static_cast<int>(::if_nametoindex(tunnel.device.c_str()));
  if (Status s = add_tunnel_address(tunnel.address); !s) return s;
  return tunnel.ipv6_address ? add_tunnel_address(*tunnel.ipv6_address) : Status();
}

Status Netlink::add_tunnel_address(const ip::Address& address) {
  InterfaceAddressPointer entry(rtnl_addr_alloc());
  rtnl_addr_set_ifindex(entry.get(), tunnel_);
  rtnl_addr_set_local(entry.get(), nl_address(address).get());
  if (address.family == ip::Family::kV6) rtnl_addr_set_flags(entry.get(), IFA_F_NODAD);
  return status_of(rtnl_addr_add(socket_.get(), entry.get(), 0),
                   "give " + cluster_.device + " an address");
}

Status Netlink::remove_tunnel() {
  tunnel_ = 0;
  LinkPointer link(rtnl_link_alloc());
  rtnl_link_set_name(link.get(), cluster_.device.c_str());
  if (::if_nametoindex(cluster_.device.c_str()) == 0) return {};
  return status_of(rtnl_link_delete(socket_.get(), link.get()),
                   "remove the interface " + cluster_.device);
}

std::vector<NeighbourPointer> Netlink::entries_of(const ip::Address& gateway,
                                                  const ip::Address& machine) const {
  std::vector<NeighbourPointer> out;
  out.push_back(address_entry(tunnel_, gateway));
  if (cluster_.pods.v6) out.push_back(address_entry(tunnel_, ipv6_gateway(gateway)));
  out.push_back(forwarding_entry(tunnel_, gateway, machine));
  return out;
}

Status Netlink::set_machine(const ip::Address& gateway, const ip::Address& machine) {
  for (const NeighbourPointer& entry : entries_of(gateway, machine)) {
    int error = rtnl_neigh_add(socket_.get(), entry.get(), NLM_F_CREATE | NLM_F_REPLACE);
    if (Status s = status_of(error, "add " + ip::text_of(machine) + " to " + cluster_.device); !s)
      return s;
  }
  skip_own_events(gateway);
  return {};
}

Status Netlink::remove_machine(const ip::Address& gateway) {
  for (const NeighbourPointer& entry : entries_of(gateway, {})) {
    int error = ignore_absent(rtnl_neigh_delete(socket_.get(), entry.get(), 0));
    if (Status s = status_of(error, "remove " + ip::text_of(gateway) + " from " + cluster_.device);
        !s)
      return s;
  }
  skip_own_events(gateway);
  return {};
}

RoutePointer Netlink::route_to(const ip::Range& range, bool to_guest) const {
  RoutePointer out(rtnl_route_alloc());
  rtnl_route_set_family(out.get(), ip::socket_family(range.family()));
  rtnl_route_set_table(out.get(), RT_TABLE_MAIN);
  rtnl_route_set_protocol(out.get(), to_guest ? agents::kRoutesOfGuests : kProtocol);
  rtnl_route_set_priority(out.get(), kMetric);
  rtnl_route_set_dst(out.get(), nl_network(range).get());
  return out;
}

Status Netlink::set_route(const ip::Range& range, const Route& route) {
  RoutePointer out = route_to(range, route.to_guest);
  rtnl_nexthop* hop = rtnl_route_nh_alloc();
  rtnl_route_nh_set_ifindex(hop, static_cast<int>(::if_nametoindex(route.device.c_str())));
  bool six = range.family() == ip::Family::kV6, has_gateway = route.gateway.number != 0;
  if (has_gateway) rtnl_route_nh_set_gateway(hop, nl_address(route.gateway).get());
  if (has_gateway && !six) rtnl_route_nh_set_flags(hop, RTNH_F_ONLINK);
  rtnl_route_add_nexthop(out.get(), hop);
  if (route.mtu != 0) rtnl_route_set_metric(out.get(), RTAX_MTU, route.mtu);
  // Forwarded IPv6 packets heed only an MTU that is locked.
  if (route.mtu != 0 && six) rtnl_route_set_metric(out.get(), RTAX_LOCK, 1 << RTAX_MTU);
  int how = own_routes_.count(range) ? NLM_F_REPLACE : NLM_F_EXCL;
  int error = rtnl_route_add(socket_.get(), out.get(), NLM_F_CREATE | how);
  if (error == -NLE_EXIST) {
    return Error(Code::kConflict, "another program has a route to " + ip::cidr_of(range) +
                                      " with the metric " + std::to_string(kMetric));
  }
  if (error >= 0) own_routes_[range] = route;
  return status_of(error, "add a route to " + ip::cidr_of(range));
}

Status Netlink::remove_route(const ip::Range& range) {
  auto known = own_routes_.extract(range);
  RoutePointer out = route_to(range, known && known.mapped().to_guest);
  rtnl_route_set_scope(out.get(), RT_SCOPE_NOWHERE);  // any
  int error = rtnl_route_delete(socket_.get(), out.get(), 0);
  return status_of(ignore_absent(error), "remove the route to " + ip::cidr_of(range));
}

// ---- events ----

void Netlink::on_change(std::function<void()> handler) {
  changed_ = std::move(handler);
}

Status Netlink::watch(boost::asio::io_context& loop) {
  events_.reset(nl_socket_alloc());
  nl_socket_disable_seq_check(events_.get());
  nl_socket_modify_cb(events_.get(), NL_CB_VALID, NL_CB_CUSTOM, on_event, this);
  int error = nl_connect(events_.get(), NETLINK_ROUTE);
  std::vector<int> groups{RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_NEIGH};
  if (cluster_.pods.v6) groups.insert(groups.end(), {RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE});
  for (int group : groups) {
    if (error == 0) error = nl_socket_add_membership(events_.get(), group);
  }
  if (error == 0) error = nl_socket_set_nonblocking(events_.get());
  if (Status s = status_of(error, "watch the kernel's routes"); !s) return s;
  readable_ = std::make_unique<boost::asio::posix::stream_descriptor>(
      loop, ::dup(nl_socket_get_fd(events_.get())));
  wait();
  return {};
}

void Netlink::wait() {
  readable_->async_wait(boost::asio::posix::stream_descriptor::wait_read,
                        [this](const boost::system::error_code& error) {
                          if (error) return;
                          if (take_events() && changed_) changed_();
                          wait();
                        });
}

// The interfaces of Pods, and neighbours on other interfaces, come and go all the time.
bool Netlink::matters(nlmsghdr* event) const {
  const void* body = nlmsg_data(event);
  switch (event->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK: {
      int interface = static_cast<const ifinfomsg*>(body)->ifi_index;
      return interface == tunnel_ || used_.contains(interface);
    }
    case RTM_NEWADDR:
    case RTM_DELADDR: {
      const auto* address = static_cast<const ifaddrmsg*>(body);
      return address->ifa_family != AF_INET6 || address->ifa_scope != RT_SCOPE_LINK;
    }
    case RTM_NEWNEIGH:
    case RTM_DELNEIGH: {
      const auto* entry = static_cast<const ndmsg*>(body);
      if (entry->ndm_ifindex != tunnel_) return false;
      ip::Address about =
          entry->ndm_family == AF_BRIDGE
              ? gateway_of(address_in(event, sizeof(ndmsg), NDA_LLADDR, AF_LLC).get())
              : address_of(address_in(event, sizeof(ndmsg), NDA_DST, entry->ndm_family).get());
      return own_gateway_.number == 0 ||
             (about != own_gateway_ && about != ipv6_gateway(own_gateway_));
    }
    default:
      return event->nlmsg_pid != nl_socket_get_local_port(socket_.get()) && !is_link_route(event);
  }
}

int Netlink::on_event(nl_msg* message, void* self) {
  auto* me = static_cast<Netlink*>(self);
  me->news_ |= me->matters(nlmsg_hdr(message));
  return NL_OK;
}

// Unlike those of routes, events of neighbours don't name who caused them. The kernel has queued
// them when it answers a request.
void Netlink::skip_own_events(const ip::Address& gateway) {
  if (!events_) return;
  own_gateway_ = gateway;
  bool others = take_events();
  own_gateway_ = {};
  if (others && changed_) changed_();
}

// Returns whether anything matters. If the kernel dropped events, something does.
bool Netlink::take_events() {
  news_ = false;
  while (true) {
    int error = nl_recvmsgs_default(events_.get());
    if (error == -NLE_AGAIN) return news_;
    news_ |= error < 0;
    if (error < 0 && error != -NLE_NOMEM) return true;
  }
}

}  // namespace kubus::network
