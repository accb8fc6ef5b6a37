#include "agents/proxy/mode.h"

#include "agents/proxy/host.h"
#include "agents/proxy/iptables/chains.h"
#include "agents/proxy/iptables/iptables.h"
#include "agents/proxy/ipvs/ipvs.h"
#include "agents/proxy/ipvs/servers.h"
#include "agents/proxy/nft/family.h"
#include "agents/proxy/nft/nftables.h"
#include "agents/proxy/nft/table.h"
#include "schemas/lib/base/ip.h"

namespace kubus::proxy {
namespace {

// Where IPVS serves NodePorts.
std::vector<std::string> node_addresses() {
  std::vector<std::string> out;
  for (const ip::Address& address : own_addresses()) {
    std::string text = ip::text_of(address);
    if (address.family == ip::Family::kV4 && !text.starts_with("127."))
      out.push_back(std::move(text));
  }
  return out;
}

}  // namespace

std::string_view name_of(Mode mode) {
  switch (mode) {
    case Mode::kNftables:
      return "nftables";
    case Mode::kIptables:
      return "iptables";
    case Mode::kIpvs:
      return "ipvs";
  }
  return "";
}

Result<Mode> mode_named(std::string_view name) {
  std::string known;
  for (Mode mode : kModes) {
    if (name == name_of(mode)) return mode;
    known += (known.empty() ? "" : " or ") + std::string(name_of(mode));
  }
  return Error(Code::kBadRequest, "the mode of the proxy must be " + known);
}

Adapter make_adapter(Mode mode, const bus::Ports& ports, boost::asio::io_context& loop,
                     const RuleOptions& options, const std::optional<RuleOptions>& ipv6) {
  if (mode == Mode::kIptables)
    return {std::make_unique<Chains>(options), std::make_unique<Iptables>(ports, options.name)};
  if (mode == Mode::kIpvs) {
    return {std::make_unique<VirtualServers>(options, node_addresses()),
            std::make_unique<Ipvs>(ports)};
  }
  auto nftables = std::make_unique<Nftables>(ports.workers);
  if (Status s = nftables->watch(loop, options.name); !s) ports.log.warn(s.error().message);
  if (ipv6) return {std::make_unique<DualStackTables>(options, *ipv6), std::move(nftables)};
  return {std::make_unique<Table>(options), std::move(nftables)};
}

Status write_rules(Mode mode, const std::string& name, const std::string& commands) {
  if (mode == Mode::kIpvs) return Ipvs::run(commands);
  return mode == Mode::kIptables ? Iptables::run(name, commands) : Nftables::run(commands);
}

Status remove_rules(Mode mode, const std::string& name) {
  if (mode == Mode::kIpvs) return Ipvs::remove(name);
  if (mode == Mode::kIptables) return Iptables::remove(name);
  return Nftables::present(name) ? Nftables::run(removal(name)) : Status();
}

bool has_rules(Mode mode, const std::string& name) {
  if (mode == Mode::kIpvs) return Ipvs::present(name);
  return mode == Mode::kIptables ? Iptables::present(name) : Nftables::present(name);
}

}  // namespace kubus::proxy
