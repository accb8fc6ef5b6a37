#include "agents/proxy/firewall/kernel.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <linux/neighbour.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <functional>
#include <memory>

#include "agents/proxy/firewall/firewalld.h"
#include "agents/proxy/firewall/placement.h"
#include "agents/proxy/iptables/iptables.h"
#include "agents/proxy/nft/nftables.h"
#include "services/common/host/interface/machines.h"

namespace kubus::proxy {
namespace {

// Only those whose table exists: iptables-legacy would create it.
std::vector<std::string> legacy_programs() {
  std::vector<std::string> out;
  for (const char* family : {"ip", "ip6"}) {
    std::ifstream in(fmt::format("/proc/thread-self/net/{}_tables_names", family));
    for (std::string table; in >> table;) {
      if (table == "filter") out.push_back(fmt::format("{}tables-legacy", family));
    }
  }
  return out;
}

Result<Filter> read_iptables(const std::string& program) {
  auto saved = Iptables::save_filter(program);
  if (!saved) return saved.error();
  return parse_iptables_filter(program, *saved);
}

// `listed` has its chains, without rules.
Result<Filter> read_nftables(const Filter& listed) {
  // iptables refuses to work with its table after nft has added rules to it.
  if (listed.table == "filter" && listed.family != "inet" &&
      (listed.chains.contains("INPUT") || listed.chains.contains("FORWARD"))) {
    auto filter = read_iptables(listed.family + "tables-nft");
    if (filter ? !filter->chains.empty() : filter.error().code != Code::kUnavailable) return filter;
  }
  std::string table = listed.family + " " + listed.table;
  auto read = parse_nftables_filters(Nftables::list_json(fmt::format("list table {}\n", table)));
  if (read.empty()) return Error(Code::kInvalid, fmt::format("can't read the table {}", table));
  return std::move(read.front());
}

Status for_each_filter(const std::function<Status(const Filter&)>& visit) {
  Status all;
  auto add = [&](const Result<Filter>& filter) {
    Status s = filter ? visit(*filter) : Status(filter.error());
    if (all) all = std::move(s);
  };
  for (const std::string& program : legacy_programs()) add(read_iptables(program));
  for (const Filter& listed : parse_nftables_filters(Nftables::list_json("list chains\n"))) {
    bool filters =
        std::ranges::any_of(listed.chains, [](const auto& c) { return c.second.hook.has_value(); });
    bool other_table_of_iptables =
        listed.family != "inet" && (listed.table == "mangle" || listed.table == "security");
    if (filters && !other_table_of_iptables && !listed.table.starts_with("kubus"))
      add(read_nftables(listed));
  }
  return all;
}

Status change_filter(const Filter& filter, const std::string& commands) {
  if (commands.empty()) return {};
  Status s = filter.program.empty() ? Nftables::run(commands)
                                    : Iptables::restore(filter.program, commands);
  if (s) return s;
  return Error(s.error().code, fmt::format("can't change the firewall's table {} {}: {}",
                                           filter.family, filter.table, s.error().message));
}

// Calls `take` with each message of the answer; with none if the request fails.
template <class Header>
void ask_kernel(int protocol, int type, int flags, Header header,
                std::function<void(nlmsghdr*)> take) {
  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket(nl_socket_alloc(), nl_socket_free);
  if (!socket || nl_connect(socket.get(), protocol) != 0) return;
  nl_socket_disable_auto_ack(socket.get());
  auto on_message = [](nl_msg* message, void* function) -> int {
    (*static_cast<std::function<void(nlmsghdr*)>*>(function))(nlmsg_hdr(message));
    return NL_OK;
  };
  nl_socket_modify_cb(socket.get(), NL_CB_VALID, NL_CB_CUSTOM, on_message, &take);
  if (nl_send_simple(socket.get(), type, flags, &header, sizeof header) >= 0)
    nl_recvmsgs_default(socket.get());
}

std::optional<ip::Address> address_attribute(nlmsghdr* message, int header_size, int type) {
  nlattr* found = nlmsg_find_attr(message, header_size, type);
  if (!found) return std::nullopt;
  return ip::from_bytes(nla_data(found), static_cast<size_t>(nla_len(found)));
}

}  // namespace

Status open_firewalls(const std::string& name, const ClusterTraffic& traffic) {
  return for_each_filter([&](const Filter& f) {
    if (has_policies(f, name)) return open_firewalld(f, name, traffic);
    Status changed = change_filter(f, opening_commands(f, name, traffic));
    // Other errors pass, such as those during a reload.
    bool locked = !changed && is_firewalld(f) &&
                  changed.error().message.find(std::strerror(EPERM)) != std::string::npos;
    if (!locked) return changed;
    if (traffic.firewalld_policies) return open_firewalld(f, name, traffic);
    return Status(Error(Code::kForbidden,
                        "firewalld has locked its table; `kubus up --restart --firewalld-policies "
                        "on` opens it for Pods"));
  });
}

Status close_firewalls(const std::string& name) {
  Status policies = close_firewalld(name);
  Status chains =
      for_each_filter([&](const Filter& f) { return change_filter(f, closing_commands(f, name)); });
  return policies ? chains : policies;
}

Result<std::string> describe_firewalls(const std::string& name) {
  std::string out;
  Status read = for_each_filter([&](const Filter& f) {
    out += describe_obstacles(f, name);
    return Status();
  });
  if (!read) return read.error();
  return out;
}

uint32_t nftables_generation() {
  uint32_t out = 0;
  ask_kernel(NETLINK_NETFILTER, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN, 0, nfgenmsg{},
             [&](nlmsghdr* message) {
               if (nlattr* id = nlmsg_find_attr(message, sizeof(nfgenmsg), NFTA_GEN_ID))
                 out = ntohl(nla_get_u32(id));
             });
  return out;
}

std::string legacy_rules() {
  std::string out;
  for (const std::string& program : legacy_programs()) {
    auto filter = read_iptables(program);
    if (!filter) continue;
    for (const auto& [name, chain] : filter->chains) {
      out += fmt::format("{} {}\n", name, chain.drops_by_policy);
      for (const FilterRule& rule : chain.rules) out += rule.handle;
    }
  }
  return out;
}

std::set<ip::Address> peer_addresses(const ip::ClusterRanges& pods, const std::string& tunnel) {
  std::set<ip::Address> out;
  // It exists as soon as there are other nodes.
  auto index = static_cast<int>(::if_nametoindex(tunnel.c_str()));
  if (index == 0) return out;
  ask_kernel(NETLINK_ROUTE, RTM_GETROUTE, NLM_F_DUMP, rtmsg{}, [&](nlmsghdr* message) {
    const uint8_t protocol = static_cast<const rtmsg*>(nlmsg_data(message))->rtm_protocol;
    if (protocol != agents::kRoutesOfNodes && protocol != agents::kRoutesOfGuests) return;
    auto to = address_attribute(message, sizeof(rtmsg), RTA_DST),
         via = address_attribute(message, sizeof(rtmsg), RTA_GATEWAY);
    nlattr* interface = nlmsg_find_attr(message, sizeof(rtmsg), RTA_OIF);
    if (to && via && pods.contains({*to, *to}) && interface && nla_get_s32(interface) != index)
      out.insert(*via);
  });
  ndmsg entries{};
  entries.ndm_family = AF_BRIDGE;
  ask_kernel(NETLINK_ROUTE, RTM_GETNEIGH, NLM_F_DUMP, entries, [&](nlmsghdr* message) {
    if (static_cast<const ndmsg*>(nlmsg_data(message))->ndm_ifindex != index) return;
    if (auto node = address_attribute(message, sizeof(ndmsg), NDA_DST)) out.insert(*node);
  });
  return out;
}

}  // namespace kubus::proxy
