// A table of the machine's own firewall, reduced to what decides where a cluster's rules belong.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agents/proxy/firewall/openings.h"

namespace kubus::proxy {

struct FilterRule {
  enum class Action : uint8_t { kOther, kLog, kReturn, kDrop, kJump };
  Action action = Action::kOther;
  bool conditional = false;  // it applies to some packets only
  std::string target;        // of a jump
  std::string comment;
  std::string handle;  // identifies it in commands: a number for nftables, its text for iptables
};

struct FilterChain {
  std::optional<Hook> hook;  // set if the kernel filters packets with it
  bool drops_by_policy = false;
  std::vector<FilterRule> rules;
};

struct Filter {
  std::string program;  // "iptables-nft", "ip6tables-legacy" and so on; "": nftables
  std::string family;   // "ip", "ip6" or "inet"
  std::string table;
  std::map<std::string, FilterChain> chains;
};

// Reads the output of `iptables-save -t filter`. It has no chains if iptables can't show the table.
Filter parse_iptables_filter(const std::string& program, const std::string& saved);
// Reads the JSON of `nft list`: the tables of the families above, with the chains and rules that it
// shows. Chains and tables whose names need quotes in commands are left out.
std::vector<Filter> parse_nftables_filters(const std::string& json);

}  // namespace kubus::proxy
