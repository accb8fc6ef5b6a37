// What nftables commands call an address family and its addresses.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/ip.h"

namespace kubus::proxy {

// Of tables, and of packet headers: "table ip6 …", "ip6 saddr".
inline std::string nft_family(ip::Family family) {
  return family == ip::Family::kV6 ? "ip6" : "ip";
}

inline std::string nft_address_type(ip::Family family) {
  return family == ip::Family::kV6 ? "ipv6_addr" : "ipv4_addr";
}

inline std::vector<std::string> cidr_list(const std::vector<ip::Range>& ranges) {
  std::vector<std::string> out;
  out.reserve(ranges.size());
  for (const ip::Range& range : ranges) out.push_back(ip::cidr_of(range));
  return out;
}

// What an address is compared with to match any of these networks; "" for none.
inline std::string nft_networks(const std::vector<std::string>& cidrs) {
  std::string out;
  for (const std::string& cidr : cidrs) out += (out.empty() ? "" : ", ") + cidr;
  return cidrs.size() > 1 ? "{ " + out + " }" : out;
}

// Returns the commands that remove the tables of that name in both families, whether they exist or
// not.
inline std::string removal(const std::string& table) {
  std::string out;
  for (ip::Family family : ip::kFamilies) {
    for (const char* verb : {"add table ", "delete table "})
      out += verb + nft_family(family) + " " + table + "\n";
  }
  return out;
}

}  // namespace kubus::proxy
