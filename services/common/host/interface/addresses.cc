#include "services/common/host/interface/addresses.h"

#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/attr.h>
#include <netlink/errno.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>
#include <sys/socket.h>

#include <algorithm>
#include <functional>
#include "services/common/host/interface/interfaces.h"

namespace kubus::agents {
namespace {

// A connection to the kernel's routing subsystem.
class Netlink {
 public:
  Netlink() : socket_(nl_socket_alloc()) { connected_ = nl_connect(socket_, NETLINK_ROUTE); }
  ~Netlink() { nl_socket_free(socket_); }
  Netlink(const Netlink&) = delete;

  // Returns 0 or libnl's error.
  template <class Header>
  int run(int type, int flags, const Header& header,
          const std::function<void(nl_msg*)>& fill = {}) {
    if (connected_ < 0) return connected_;
    nl_msg* message = nlmsg_alloc_simple(type, flags);
    nlmsg_append(message, const_cast<Header*>(&header), sizeof header, NLMSG_ALIGNTO);
    if (fill) fill(message);
    return nl_send_sync(socket_, message);  // frees the message
  }

 private:
  nl_sock* socket_;
  int connected_ = 0;
};

int create_interface(Netlink* netlink, const std::string& name, const char* kind) {
  ifinfomsg link{};
  link.ifi_flags = link.ifi_change = IFF_UP;
  return netlink->run(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, link, [&](nl_msg* message) {
    nla_put_string(message, IFLA_IFNAME, name.c_str());
    nlattr* info = nla_nest_start(message, IFLA_LINKINFO);
    nla_put_string(message, IFLA_INFO_KIND, kind);
    nla_nest_end(message, info);
  });
}

int change_address(Netlink* netlink, int type, const std::string& interface,
                   const ip::Address& address, uint32_t seconds = UINT32_MAX) {
  ifaddrmsg header{};
  header.ifa_family = ip::socket_family(address.family);
  header.ifa_prefixlen = static_cast<uint8_t>(ip::bits_of(address.family));
  header.ifa_index = ::if_nametoindex(interface.c_str());
  int flags = type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_REPLACE : 0;
  std::vector<uint8_t> bytes = ip::bytes_of(address);
  return netlink->run(type, flags, header, [&](nl_msg* message) {
    for (int attribute : {IFA_LOCAL, IFA_ADDRESS})
      nla_put(message, attribute, static_cast<int>(bytes.size()), bytes.data());
    bool v6 = address.family == ip::Family::kV6;
    if (v6) nla_put_u32(message, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    ifa_cacheinfo lifetimes{};
    lifetimes.ifa_valid = seconds;
    lifetimes.ifa_prefered = v6 ? 0 : seconds;
    nla_put(message, IFA_CACHEINFO, sizeof lifetimes, &lifetimes);
  });
}

Status status_of(int error, const std::string& doing) {
  if (error >= 0) return {};
  return Error(Code::kUnavailable, "cannot " + doing + ": " + nl_geterror(error));
}

Status remove_interface(const std::string& interface) {
  ifinfomsg link{};
  link.ifi_index = static_cast<int>(::if_nametoindex(interface.c_str()));
  if (link.ifi_index == 0) return {};
  return status_of(Netlink().run(RTM_DELLINK, 0, link), "remove the interface " + interface);
}

// Removes the copies first: only the interface shows which addresses are copies.
Status remove_address(Netlink* netlink, const InterfaceAddress& held,
                      const std::vector<InterfaceAddress>& present) {
  int error = 0;
  for (const InterfaceAddress& other : present) {
    bool copy = held.address.family == ip::Family::kV6 && other.address == held.address &&
                other.alone() && other.interface != held.interface;
    if (copy && error >= 0)
      error = change_address(netlink, RTM_DELADDR, other.interface, other.address);
  }
  if (error >= 0) error = change_address(netlink, RTM_DELADDR, held.interface, held.address);
  return status_of(error, "remove an address of " + held.interface);
}

Status add_address(Netlink* netlink, const std::string& interface, const ip::Address& address,
                   const std::vector<InterfaceAddress>& present) {
  std::vector<std::string> holders{interface};
  for (const InterfaceAddress& other : present) {
    if (address.family == ip::Family::kV6 && other.network.contains(address))
      holders.push_back(other.interface);
  }
  for (const std::string& holder : holders) {
    bool has = std::ranges::any_of(present, [&](const InterfaceAddress& a) {
      return a.interface == holder && a.address == address;
    });
    int error = has ? 0 : change_address(netlink, RTM_NEWADDR, holder, address);
    if (error < 0)
      return status_of(error, "give " + holder + " the address " + ip::text_of(address));
  }
  return {};
}

}  // namespace

Status hold_addresses(const std::string& interface, const std::set<std::string>& addresses) {
  std::set<ip::Address> wanted;
  for (const std::string& text : addresses) {
    auto address = ip::parse_address(text);
    if (!address) return Error(Code::kInvalid, "\"" + text + "\" isn't an IP address");
    wanted.insert(*address);
  }
  Netlink netlink;
  std::vector<InterfaceAddress> present = interface_addresses();
  for (const InterfaceAddress& held : present) {
    if (held.interface != interface || wanted.contains(held.address)) continue;
    if (Status s = remove_address(&netlink, held, present); !s) return s;
  }
  if (wanted.empty()) return remove_interface(interface);
  if (::if_nametoindex(interface.c_str()) == 0) {
    int error = create_interface(&netlink, interface, "dummy");
    // The kernel lacks that kind. A bridge without ports does the same, and Pods need bridges.
    if (error == -NLE_OPNOTSUPP) error = create_interface(&netlink, interface, "bridge");
    if (error < 0) return status_of(error, "create the interface " + interface);
  }
  for (const ip::Address& address : wanted) {
    if (Status s = add_address(&netlink, interface, address, present); !s) return s;
  }
  return {};
}

Status lease_address(const std::string& interface, const ip::Address& address, uint32_t seconds) {
  Netlink netlink;
  int type = seconds == 0 ? RTM_DELADDR : RTM_NEWADDR;
  return status_of(change_address(&netlink, type, interface, address, seconds),
                   "change the address " + ip::text_of(address) + " of " + interface);
}

}  // namespace kubus::agents
