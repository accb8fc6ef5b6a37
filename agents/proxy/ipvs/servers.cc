#include "agents/proxy/ipvs/servers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "agents/proxy/nft/family.h"

namespace kubus::proxy {
namespace {

constexpr const char* kReplaceAll = "-C\n";

std::string key_of(const Frontend& f, const std::string& address) {
  const char* protocol = f.protocol == "tcp" ? "-t" : f.protocol == "udp" ? "-u" : "--sctp-service";
  return fmt::format("{} {}:{}", protocol, address, f.port);
}

std::string added(const std::string& key, const std::string& endpoint) {
  return fmt::format("-a {} -r {} -m -w 1\n", key, endpoint);
}

std::string removed(const std::string& key, const std::string& endpoint) {
  return fmt::format("-d {} -r {}\n", key, endpoint);
}

std::string created(const std::string& key, const std::string& options,
                    const std::set<std::string>& endpoints) {
  std::string out = fmt::format("-A {} {}\n", key, options);
  for (const std::string& e : endpoints) out += added(key, e);
  return out;
}

// Routes, and the nftables rules for what IPVS doesn't do.
std::string frame(const RuleOptions& options) {
  std::string t = ipvs_table(options.name), out;
  const std::string pods = nft_networks(options.pod_cidrs()), &services = options.service_cidr;
  if (!services.empty()) {
    out += fmt::format("ip route replace local {} dev lo table local proto {}\n", services,
                       kRouteProtocol);
  }
  out += fmt::format("add table ip {0}\ndelete table ip {0}\nadd table ip {0}\n", t);
  // Pairs of an address with itself: nftables can't compare two fields.
  out += fmt::format(
      "add set ip {} clients {{ type ipv4_addr . ipv4_addr; flags dynamic,timeout; timeout 1m; "
      "}}\n",
      t);
  auto chain = [&](const char* name, const char* type, int priority,
                   const std::vector<std::string>& rules) {
    out += fmt::format("add chain ip {0} {1} {{ type {2} hook {1} priority {3}; }}\n", t, name,
                       type, priority);
    for (const std::string& rule : rules)
      out += fmt::format("add rule ip {} {} {}\n", t, name, rule);
  };
  chain("prerouting", "filter", -150,
        {fmt::format("ip saddr {0} ip daddr != {0} ct state new update @clients {{ ip saddr . ip "
                     "saddr }}",
                     pods)});
  // Before the network plugin's rules, which masquerade what leaves the node: Pods see each other's
  // addresses.
  chain("postrouting", "nat", 99,
        {fmt::format("ct original ip daddr != {0} ip daddr {0} ip saddr != {0} masquerade", pods),
         "ip saddr . ip daddr @clients masquerade",
         fmt::format("ip saddr {0} ip daddr {0} snat to ip saddr", pods)});
  if (services.empty()) return out;
  // After IPVS, which takes what it forwards. The node's DNS agent may have an address there.
  // The node itself connects from the Service's address, so replies are sent to that, too. So are
  // the prompts of conntrack/resets.h, which belong to no tracked connection.
  chain("input", "filter", 101,
        {"ct state established,related accept", "iif lo tcp flags == syn | ack accept",
         "meta l4proto { tcp, udp } th dport 53 accept",
         fmt::format("ip daddr {} meta l4proto tcp reject with tcp reset", services),
         fmt::format("ip daddr {} reject", services)});
  return out;
}

}  // namespace

std::string ipvs_table(const std::string& name) {
  return name + "-ipvs";
}

// IPVS doesn't tell clients apart: with policy Local all get the local endpoints, and what only
// some clients may use isn't served.
VirtualServers::Servers VirtualServers::servers_of(const std::string& service,
                                                   const std::vector<Frontend>& frontends) const {
  Servers out;
  for (const Frontend& f : frontends) {
    if (!f.sources.empty() || f.protocol.empty()) continue;
    Server server{service, f.affinity > 0 ? fmt::format("-s rr -p {}", f.affinity) : "-s rr", {}};
    for (const Endpoint& e : f.outside ? *f.outside : f.endpoints)
      server.endpoints.insert(fmt::format("{}:{}", e.address, e.port));
    if (server.endpoints.empty()) continue;
    for (const std::string& address :
         f.address.empty() ? node_addresses_ : std::vector<std::string>{f.address})
      out.emplace(key_of(f, address), server);
  }
  return out;
}

void VirtualServers::set(const std::string& service, const std::vector<Frontend>& frontends) {
  Servers now = servers_of(service, frontends);
  std::set<std::string> before = std::exchange(keys_[service], {});
  for (const std::string& key : before) {
    if (!now.count(key)) drop(service, key);
  }
  for (auto& [key, server] : now) {
    std::vector<Server>& claims = claims_[key];
    auto own = std::find_if(claims.begin(), claims.end(),
                            [&](const Server& s) { return s.service == service; });
    own == claims.end() ? claims.push_back(std::move(server)) : void(*own = std::move(server));
    keys_[service].insert(key);
    changed_.insert(key);
  }
  if (now.empty()) keys_.erase(service);
}

void VirtualServers::drop(const std::string& service, const std::string& key) {
  auto at = claims_.find(key);
  std::erase_if(at->second, [&](const Server& s) { return s.service == service; });
  if (at->second.empty()) claims_.erase(at);
  changed_.insert(key);
}

std::string VirtualServers::changes() {
  std::string out;
  for (const std::string& key : std::exchange(changed_, {})) {
    auto claims = claims_.find(key);
    auto before = written_.find(key);
    if (claims == claims_.end()) {
      if (before == written_.end()) continue;
      for (const std::string& e : before->second.endpoints) out += removed(key, e);
      out += fmt::format("-D {}\n", key);
      written_.erase(before);
      continue;
    }
    const Server& now = claims->second.front();
    if (before == written_.end()) {
      out += created(key, now.options, now.endpoints);
    } else {
      const Server& old = before->second;
      if (old.options != now.options) out += fmt::format("-E {} {}\n", key, now.options);
      for (const std::string& e : now.endpoints)
        if (!old.endpoints.count(e)) out += added(key, e);
      for (const std::string& e : old.endpoints)
        if (!now.endpoints.count(e)) out += removed(key, e);
    }
    written_[key] = now;
  }
  return out;
}

std::string VirtualServers::whole() {
  changed_.clear();
  written_.clear();
  for (const auto& [key, claims] : claims_) written_.emplace(key, claims.front());
  return text();
}

std::string VirtualServers::text() const {
  std::string out = frame(options_) + kReplaceAll;
  for (const auto& [key, claims] : claims_)
    out += created(key, claims.front().options, claims.front().endpoints);
  return out;
}

}  // namespace kubus::proxy
