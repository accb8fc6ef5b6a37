#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <set>

#include "agents/machine/commands/doctor/checks.h"
#include "services/common/host/interface/interfaces.h"
#include "services/common/host/interface/neighbours.h"

namespace kubus::machine::commands {

Check check_ingress_address(const Layout& layout, const ClusterConfig& config) {
  constexpr int kAnswerMs = 300;
  const std::string& text = config.ingress_address;
  const ip::Address address = ip::parse_address(text).value_or(ip::Address());
  const std::vector<agents::AttachedNetwork> own = agents::attached_networks();
  auto network =
      std::ranges::find_if(own, [&](const auto& n) { return n.range.contains(address); });
  auto socket = agents::NeighbourSocket::open(ip::Family::kV4);
  Check out{"visitors"};
  if (network == own.end() || !socket) {
    out.summary = fmt::format("not tried: this machine can't ask the network of {}", text);
    if (network == own.end() && config.ingress && !config.node.empty())
      out.warnings.push_back(
          {fmt::format("this machine can't hold {}, which is in none of its networks", text),
           "unless other nodes are in that network, choose another --ingress-address"});
    return out;
  }
  (*socket)->send(network->interface, {address, network->mac}, false);
  ::poll(nullptr, 0, kAnswerMs);
  std::set<agents::Mac> holders;
  for (const agents::Neighbour& other : (*socket)->receive()) {
    bool is_own = std::ranges::count(own, other.mac, &agents::AttachedNetwork::mac) > 0;
    if (other.address == address && !is_own) holders.insert(other.mac);
  }
  for (const agents::InterfaceAddress& one : agents::interface_addresses()) {
    if (one.address == address) holders.insert(network->mac);
  }
  out.summary = fmt::format("one machine holds {}", text);
  if (holders.empty())
    out.warnings.push_back(
        {fmt::format("no machine holds {}", text),
         "if an Ingress or a Gateway exists, read " + layout.logs() + "/ingress.log"});
  if (holders.size() > 1)
    out.warnings.push_back(
        {fmt::format("{} network interfaces answer for {}", holders.size(), text),
         "let VRRP (IP protocol 112) pass between the machines, and give no "
         "other computer this address"});
  return out;
}

}  // namespace kubus::machine::commands
