#include "agents/proxy/balancer/lan.h"

#include <fmt/format.h>
#include <net/if.h>

#include "agents/proxy/nft/family.h"
#include "services/common/host/interface/addresses.h"

namespace kubus::proxy {
namespace {

std::string listed_addresses(ip::Family family, const std::set<std::string>& addresses) {
  std::string list;
  for (const std::string& text : addresses) {
    std::string address = ip::canonical(text, family);
    if (!address.empty()) list += (list.empty() ? "" : ", ") + address;
  }
  return list;
}

// Admits connections by their socket, because a listener may name the port of another program, such
// as sshd. Only haproxy binds these addresses transparently. The translation changes nothing, but
// keeps NodePorts and hostPorts from taking the connection.
std::string gateway_rules(const std::string& table, const std::set<std::string>& addresses) {
  std::string list = listed_addresses(ip::Family::kV4, addresses);
  if (list.empty()) return "";
  return fmt::format(R"(add chain ip {0} gateways
add rule ip {0} gateways ct state established,related accept
add rule ip {0} gateways socket wildcard 1 return
add rule ip {0} gateways socket transparent 1 accept
insert rule ip {0} input ip daddr {{ {1} }} jump gateways
add chain ip {0} prerouting {{ type nat hook prerouting priority -102; }}
add rule ip {0} prerouting ip daddr {{ {1} }} dnat to ip daddr
add chain ip {0} output {{ type nat hook output priority -102; }}
add rule ip {0} output ip daddr {{ {1} }} dnat to ip daddr
)",
                     table, list);
}

// After the translation of addresses, what still has one of these belongs to no Service.
std::string rejecting_table(const std::string& name, ip::Family family,
                            const std::set<std::string>& addresses) {
  std::string list = listed_addresses(family, addresses);
  if (list.empty()) return "";
  std::string unserved = "  " + nft_family(family) + " daddr { " + list + " } meta l4proto ";
  return "table " + nft_family(family) + " " + name +
         " {\n chain input {\n  type filter hook input priority -90;\n" + unserved +
         "tcp reject with tcp reset\n" + unserved +
         (family == ip::Family::kV6 ? "!= icmpv6" : "!= icmp") + " reject\n }\n}\n";
}

}  // namespace

std::string balancer_interface(const std::string& id) {
  return "lb-" + id;
}

Status hold_balancer_addresses(const std::string& interface, const std::set<std::string>& addresses,
                               const RunNftables& run, const std::set<std::string>& of_gateways) {
  if (addresses.empty() && ::if_nametoindex(interface.c_str()) == 0) return {};
  std::string table = "kubus-" + interface, rules = removal(table);
  for (ip::Family family : ip::kFamilies) rules += rejecting_table(table, family, addresses);
  if (Status s = run(rules + gateway_rules(table, of_gateways)); !s) return s;
  return agents::hold_addresses(interface, addresses);
}

Status Lan::hold(const std::set<std::string>& addresses, const std::set<std::string>& of_gateways) {
  if (Status s = hold_balancer_addresses(interface_, addresses, run_, of_gateways); !s) return s;
  held_ = addresses;
  of_gateways_ = of_gateways;
  std::set<ip::Family> families;
  for (const std::string& address : addresses) families.insert(ip::family_of(address));
  std::erase_if(sockets_, [&](const auto& socket) { return !families.contains(socket.first); });
  for (ip::Family family : families) {
    if (sockets_.contains(family)) continue;
    auto socket = agents::NeighbourSocket::open(family);
    if (!socket) return socket.error();
    sockets_[family] = *std::move(socket);
  }
  return {};
}

void Lan::announce(const std::string& address) {
  send(address, true);
}

void Lan::probe(const std::string& address) {
  // An interface that was down has lost its IPv6 addresses. After a failure, the next probe tries
  // again.
  if (ip::family_of(address) == ip::Family::kV6) (void)agents::hold_addresses(interface_, held_);
  send(address, false);
}

void Lan::send(const std::string& address, bool claims) {
  auto target = ip::parse_address(address);
  if (!target || !sockets_.contains(target->family)) return;
  for (const agents::AttachedNetwork& network : agents::attached_networks()) {
    if (network.range.contains(*target))
      sockets_.at(target->family)->send(network.interface, {*target, network.mac}, claims);
  }
}

std::set<std::string> Lan::take_conflicts(const std::set<std::string>& held) {
  std::set<std::string> out;
  std::set<agents::Mac> own;
  for (const auto& [family, socket] : sockets_) {
    for (const agents::Neighbour& claim : socket->receive()) {
      std::string address = ip::text_of(claim.address);
      if (!held.contains(address)) continue;
      if (own.empty()) {
        for (const agents::AttachedNetwork& network : agents::attached_networks())
          own.insert(network.mac);
      }
      if (!own.contains(claim.mac)) out.insert(std::move(address));
    }
  }
  return out;
}

std::string Lan::networks() const {
  std::string out;
  for (const agents::AttachedNetwork& n : agents::attached_networks())
    out += (out.empty() ? "" : " ") + ip::cidr_of(n.range);
  return out;
}

}  // namespace kubus::proxy
