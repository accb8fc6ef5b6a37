#include "agents/proxy/ipvs/messages.h"

#include <arpa/inet.h>
#include <linux/ip_vs.h>
#include <netinet/in.h>
#include <netlink/attr.h>
#include <netlink/genl/genl.h>
#include <netlink/msg.h>

#include <charconv>
#include <map>
#include <optional>
#include <sstream>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::proxy {
namespace {

const std::map<std::string, int> kCommands = {
    {"-A", IPVS_CMD_NEW_SERVICE}, {"-E", IPVS_CMD_SET_SERVICE}, {"-D", IPVS_CMD_DEL_SERVICE},
    {"-a", IPVS_CMD_NEW_DEST},    {"-d", IPVS_CMD_DEL_DEST},    {"-e", IPVS_CMD_SET_DEST},
    {"-C", IPVS_CMD_FLUSH}};
const std::map<std::string, uint16_t> kProtocols = {
    {"-t", IPPROTO_TCP}, {"-u", IPPROTO_UDP}, {"--sctp-service", IPPROTO_SCTP}};

struct AddressAndPort {
  in_addr address;
  uint16_t port;  // both in network byte order
};

std::optional<AddressAndPort> parse_place(const std::string& text) {
  size_t colon = text.find(':');
  auto address = ip::parse_address(text.substr(0, colon));
  uint16_t port = 0;
  const char* end = text.data() + text.size();
  if (!address || colon == std::string::npos ||
      std::from_chars(text.data() + colon + 1, end, port).ptr != end)
    return std::nullopt;
  return AddressAndPort{{htonl(static_cast<uint32_t>(address->number))}, htons(port)};
}

// The kernel reads an address as a union that is large enough for IPv6.
void put_address(nl_msg* out, int attribute, in_addr address) {
  in6_addr all{};
  all.s6_addr32[0] = address.s_addr;
  nla_put(out, attribute, sizeof all, &all);
}

void put_server(nl_msg* out, uint16_t protocol, const AddressAndPort& place) {
  nla_put_u16(out, IPVS_SVC_ATTR_AF, AF_INET);
  nla_put_u16(out, IPVS_SVC_ATTR_PROTOCOL, protocol);
  put_address(out, IPVS_SVC_ATTR_ADDR, place.address);
  nla_put_u16(out, IPVS_SVC_ATTR_PORT, place.port);
}

void put_options(nl_msg* out, const std::string& scheduler, uint32_t persistence) {
  ip_vs_flags flags{.flags = persistence > 0 ? IP_VS_SVC_F_PERSISTENT : 0u, .mask = ~0u};
  nla_put_string(out, IPVS_SVC_ATTR_SCHED_NAME, scheduler.c_str());
  nla_put(out, IPVS_SVC_ATTR_FLAGS, sizeof flags, &flags);
  nla_put_u32(out, IPVS_SVC_ATTR_TIMEOUT, persistence);
  nla_put_u32(out, IPVS_SVC_ATTR_NETMASK, ~0u);  // each client for itself
}

void put_endpoint(nl_msg* out, const AddressAndPort& place, uint32_t weight) {
  nla_put_u16(out, IPVS_DEST_ATTR_ADDR_FAMILY, AF_INET);
  put_address(out, IPVS_DEST_ATTR_ADDR, place.address);
  nla_put_u16(out, IPVS_DEST_ATTR_PORT, place.port);
  nla_put_u32(out, IPVS_DEST_ATTR_FWD_METHOD, IP_VS_CONN_F_MASQ);
  nla_put_u32(out, IPVS_DEST_ATTR_WEIGHT, weight);
  nla_put_u32(out, IPVS_DEST_ATTR_U_THRESH, 0);
  nla_put_u32(out, IPVS_DEST_ATTR_L_THRESH, 0);
}

}  // namespace

NetlinkMessage ipvs_message(const std::string& line, int family) {
  std::istringstream in(line);
  std::string verb, protocol, server, option;
  in >> verb >> protocol >> server;
  std::map<std::string, std::string> options;
  while (in >> option) {
    if (option != "-m") in >> options[option];  // the only one without a value
  }
  NetlinkMessage none(nullptr, nlmsg_free), out(nlmsg_alloc(), nlmsg_free);
  auto command = kCommands.find(verb);
  if (command == kCommands.end()) return none;
  genlmsg_put(out.get(), NL_AUTO_PORT, NL_AUTO_SEQ, family, 0, NLM_F_REQUEST | NLM_F_ACK,
              static_cast<uint8_t>(command->second), IPVS_GENL_VERSION);
  if (command->second == IPVS_CMD_FLUSH) return out;
  auto kind = kProtocols.find(protocol);
  auto place = parse_place(server);
  if (kind == kProtocols.end() || !place) return none;
  nlattr* nested = nla_nest_start(out.get(), IPVS_CMD_ATTR_SERVICE);
  put_server(out.get(), kind->second, *place);
  if (options.count("-s")) {
    uint32_t persistence = 0;
    std::from_chars(options["-p"].data(), options["-p"].data() + options["-p"].size(), persistence);
    put_options(out.get(), options["-s"], persistence);
  }
  nla_nest_end(out.get(), nested);
  if (verb != "-a" && verb != "-e" && verb != "-d") return out;
  auto endpoint = parse_place(options["-r"]);
  if (!endpoint) return none;
  nested = nla_nest_start(out.get(), IPVS_CMD_ATTR_DEST);
  put_endpoint(out.get(), *endpoint, options["-w"] == "0" ? 0 : 1);
  nla_nest_end(out.get(), nested);
  return out;
}

}  // namespace kubus::proxy
