#include "agents/proxy/iptables/frame.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <sstream>
#include <vector>

namespace kubus::proxy {
namespace {

// A rule in a chain of the kernel that leads to one of ours.
struct Link {
  const char *table, *chain, *match, *target;
};
constexpr Link kLinks[] = {
    {"nat", "PREROUTING", "", kServices},
    {"nat", "OUTPUT", "", kServices},
    {"nat", "POSTROUTING", "", kMasquerade},
    {"filter", "INPUT", "-m conntrack --ctstate NEW ", kChecks},
    {"filter", "FORWARD", "-m conntrack --ctstate NEW ", kChecks},
    {"filter", "OUTPUT", "-m conntrack --ctstate NEW ", kChecks},
};
constexpr const char* kTables[] = {"nat", "filter"};

std::string rule_of(const Link& link, const std::string& prefix) {
  return fmt::format("{} {}-j {}{}", link.chain, link.match, prefix, link.target);
}

// What a text of iptables-save or for iptables-restore says about one table.
struct Content {
  std::map<std::string, std::vector<std::string>>
      chains;                      // with our prefix: lines with their rules
  std::vector<std::string> links;  // rules of other chains that lead to them
};

std::map<std::string, Content> parse(const std::string& text, const std::string& prefix) {
  std::map<std::string, Content> out;
  Content* table = nullptr;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("*")) table = &out[line.substr(1)];
    if (!table) continue;
    if (line.starts_with(":" + prefix)) {
      table->chains.try_emplace(line.substr(1, line.find(' ') - 1));
    } else if (line.starts_with("-A " + prefix)) {
      table->chains[line.substr(3, line.find(' ', 3) - 3)].push_back(line);
    } else if (line.starts_with("-A ") && line.find(" -j " + prefix) != std::string::npos) {
      table->links.push_back(line.substr(3));
    }
  }
  return out;
}

// The same rule may be printed with its matches in another form: only the ends count.
bool is_link(const std::string& rule, const Link& link, const std::string& prefix) {
  return rule.starts_with(std::string(link.chain) + " ") &&
         rule.ends_with(" -j " + prefix + link.target);
}

std::string links_to_add(const std::string& table, const std::string& prefix,
                         const std::vector<std::string>& present) {
  std::string out;
  for (const Link& link : kLinks) {
    bool there = table != link.table;
    for (const std::string& rule : present) there |= is_link(rule, link, prefix);
    if (!there) out += "-I " + rule_of(link, prefix) + "\n";
  }
  return out;
}

// Returns the chain with our prefix that a rule leads to; "": none.
std::string target_of(const std::string& rule, const std::string& prefix) {
  size_t at = rule.rfind("-j " + prefix);
  return at == std::string::npos ? "" : rule.substr(at + 3);
}

// Writes chains with their rules, from the last name to the first. For each name in a line,
// iptables-restore searches the sorted list of those so far, so in another order a whole write of
// thousands of Services takes minutes.
class ChainList {
 public:
  explicit ChainList(const std::string& prefix) : prefix_(prefix) {}

  std::string text(const std::map<std::string, std::vector<std::string>>& chains) {
    std::map<std::string, std::string> entries;  // rules of shared chains, by target
    for (const char* shared : {kAddresses, kNodePorts}) {
      auto chain = chains.find(prefix_ + shared);
      if (chain == chains.end()) continue;
      declare(chain->first);
      for (const std::string& rule : chain->second)
        entries[target_of(rule, prefix_)] += rule + "\n";
    }
    for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
      declare(chain->first);
      if (!is_shared(chain->first)) write(chain->second);
      out_ += entries[chain->first];
    }
    return std::move(out_) + entries[""];
  }

 private:
  bool is_shared(const std::string& chain) const {
    return chain == prefix_ + kAddresses || chain == prefix_ + kNodePorts;
  }
  void declare(const std::string& chain) {
    if (declared_.insert(chain).second) out_ += ":" + chain + " - [0:0]\n";
  }
  void write(const std::vector<std::string>& rules) {
    for (const std::string& rule : rules) {
      if (std::string target = target_of(rule, prefix_); !target.empty()) declare(target);
    }
    for (const std::string& rule : rules) out_ += rule + "\n";
  }

  const std::string& prefix_;
  std::set<std::string> declared_;
  std::string out_;
};

}  // namespace

std::string chain_prefix(const std::string& name) {
  return "KUBUS-" + short_hash(name, 7) + "-";
}

std::string short_hash(const std::string& text, size_t length) {
  std::string out;
  for (uint64_t h = stable_hash(text); out.size() < length; h >>= 5)
    out += "abcdefghijklmnopqrstuvwxyz234567"[h & 31];
  return out;
}

std::string shared_chains(const std::string& table, const RuleOptions& options) {
  std::string prefix = chain_prefix(options.name), chains, rules;
  auto chain = [&](const char* name, const std::vector<std::string>& content) {
    chains += fmt::format(":{}{} - [0:0]\n", prefix, name);
    for (const std::string& rule : content)
      rules += fmt::format("-A {}{} {}\n", prefix, name, rule);
  };
  std::string addresses = "-j " + prefix + kAddresses;
  std::string node_ports = "-m addrtype --dst-type LOCAL -j " + prefix + kNodePorts;
  chain(kAddresses, {});
  chain(kNodePorts, {});
  if (table == "nat") {
    chain(kServices, {addresses, node_ports});
    // Pods see each other's addresses: later rules are the network plugin's, which masquerade what
    // leaves the node.
    std::vector<std::string> masquerade, outside;
    for (const std::string& from : options.pod_cidrs()) {
      outside.push_back("-s " + from + " -j RETURN");
      for (const std::string& to : options.pod_cidrs())
        masquerade.push_back(
            fmt::format("-s {} -d {} -m mark ! --mark 0x4000/0x4000 -j ACCEPT", from, to));
    }
    masquerade.insert(masquerade.end(),
                      {"-m mark ! --mark 0x4000/0x4000 -j RETURN", "-j MARK --xor-mark 0x4000",
                       "-j MASQUERADE --random-fully"});
    chain(kMasquerade, masquerade);
    outside.emplace_back("-j MARK --or-mark 0x4000");
    if (!options.added_pod_cidrs.empty()) chain(kOutside, outside);
    return chains + rules;
  }
  std::vector<std::string> checks{addresses, node_ports};
  if (const std::string& range = options.service_cidr; !range.empty()) {
    // The node has an address of Services itself while its DNS agent answers there.
    checks.insert(checks.begin(), "-d " + range + " -m addrtype --dst-type LOCAL -j RETURN");
    checks.push_back("-d " + range + " -j " + prefix + kRefuse);
  }
  chain(kRefuse, {"-p tcp -j REJECT --reject-with tcp-reset", "-j REJECT"});
  chain(kChecks, checks);
  return chains + rules;
}

std::string replacement(const std::string& prefix, const std::string& saved,
                        const std::string& whole) {
  auto present = parse(saved, prefix), wanted = parse(whole, prefix);
  std::string out;
  for (const char* table : kTables) {
    Content& old = present[table];
    const Content& now = wanted[table];
    std::string flushes, removals, links;
    for (auto chain = old.chains.rbegin(); chain != old.chains.rend(); ++chain) {
      if (now.chains.count(chain->first)) continue;
      flushes += ":" + chain->first + " - [0:0]\n";
      removals += "-X " + chain->first + "\n";
    }
    if (flushes.empty() && now.chains.empty()) continue;
    if (now.chains.empty()) {
      for (const std::string& rule : old.links) links += "-D " + rule + "\n";
    } else {
      links = links_to_add(table, prefix, old.links);
    }
    out += fmt::format("*{}\n{}{}{}{}COMMIT\n", table, ChainList(prefix).text(now.chains), links,
                       flushes, removals);
  }
  return out;
}

std::string link_check(const std::string& prefix) {
  std::string out;
  for (const char* table : kTables) {
    out += fmt::format("*{}\n", table);
    for (const Link& link : kLinks) {
      if (table == std::string_view(link.table)) out += "-C " + rule_of(link, prefix) + "\n";
    }
    out += fmt::format("-C {0}{1} -j {0}{2}\nCOMMIT\n", prefix,
                       table == std::string_view("nat") ? kServices : kChecks, kAddresses);
  }
  return out;
}

}  // namespace kubus::proxy
