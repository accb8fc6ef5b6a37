#include "agents/proxy/firewall/placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "agents/proxy/firewall/firewalld.h"
#include "agents/proxy/iptables/frame.h"

namespace kubus::proxy {
namespace {

using Kind = FilterRule::Action;

// Not the prefix of the chains of Services, which the mode iptables replaces all at once.
std::string own_chain(const std::string& name, Hook hook) {
  return fmt::format("KUBUS-{}-{}", hook == Hook::kInput ? "IN" : "FWD", short_hash(name, 7));
}

// Whether the rule drops some packets, or with `all` every packet that reaches it.
bool drops(const Filter& filter, const FilterRule& rule, bool all, std::set<std::string>* seen) {
  if (all && rule.conditional) return false;
  if (rule.action != Kind::kJump) return rule.action == Kind::kDrop;
  auto chain = filter.chains.find(rule.target);
  // The chains of Services reject connections that have no endpoint.
  if (chain == filter.chains.end() || rule.target.starts_with("KUBUS-")) return false;
  if (!seen->insert(rule.target).second) return false;
  for (const FilterRule& next : chain->second.rules) {
    if (drops(filter, next, all, seen)) return true;
    // It may be a list of permitted addresses, which the caller goes on from.
    if (all && next.action == Kind::kReturn) return false;
  }
  return false;
}

bool drops(const Filter& filter, const FilterRule& rule, bool all) {
  std::set<std::string> seen;
  return drops(filter, rule, all, &seen);
}

bool drops_by_default(const Filter& filter, const FilterChain& chain) {
  return chain.drops_by_policy || std::ranges::any_of(chain.rules, [&](const FilterRule& r) {
           return drops(filter, r, true);
         });
}

// Returns the index of the first rule that belongs to the chain's default: those that log or drop
// all that is left.
size_t start_of_default(const Filter& filter, const std::vector<FilterRule>& rules) {
  auto at = std::ranges::find_if(rules, [&](const FilterRule& r) {
    return drops(filter, r, true) || r.target.starts_with("ufw-after-") ||
           r.target.starts_with("ufw6-after-");
  });
  while (at != rules.begin() && (at - 1)->action == Kind::kLog && !(at - 1)->conditional) --at;
  return static_cast<size_t>(at - rules.begin());
}

// The commands of one transaction, in the filter's language.
class Script {
 public:
  explicit Script(const Filter& filter)
      : nft_(filter.program.empty()), table_(filter.family + " " + filter.table) {}

  void empty_chain(const std::string& chain) {
    chains_ += nft_ ? fmt::format("add chain {0} {1}\nflush chain {0} {1}\n", table_, chain)
                    : fmt::format(":{} - [0:0]\n", chain);
  }
  void delete_chain(const std::string& chain) {
    empty_chain(chain);
    rules_ +=
        nft_ ? fmt::format("delete chain {} {}\n", table_, chain) : fmt::format("-X {}\n", chain);
  }
  void accept(const std::string& chain, const Opening& o, const std::string& comment) {
    rules_ += nft_ ? fmt::format("add rule {} {} {}accept comment \"{}\"\n", table_, chain,
                                 o.nftables, comment)
                   : fmt::format("-A {} {}-m comment --comment {} -j ACCEPT\n", chain, o.iptables,
                                 comment);
  }
  void delete_rule(const std::string& chain, const FilterRule& rule) {
    rules_ += nft_ ? fmt::format("delete rule {} {} handle {}\n", table_, chain, rule.handle)
                   : fmt::format("-D {}\n", rule.handle);
  }
  // Before `rules[index]`, or at the end.
  void jump(const std::string& chain, const std::vector<FilterRule>& rules, size_t index,
            const std::string& target) {
    if (index == rules.size()) {
      rules_ += nft_ ? fmt::format("add rule {} {} jump {}\n", table_, chain, target)
                     : fmt::format("-A {} -j {}\n", chain, target);
    } else {
      rules_ += nft_ ? fmt::format("insert rule {} {} position {} jump {}\n", table_, chain,
                                   rules[index].handle, target)
                     : fmt::format("-I {} {} -j {}\n", chain, index + 1, target);
    }
  }
  std::string text() const {
    if (nft_ || (chains_.empty() && rules_.empty())) return chains_ + rules_;
    return fmt::format("*filter\n{}{}COMMIT\n", chains_, rules_);
  }

 private:
  bool nft_;
  std::string table_, chains_, rules_;
};

// Programs print rules in their own way, so a comment on each rule identifies the whole list.
void fill_chain(const Filter& filter, const std::string& chain, const std::vector<Opening>& wanted,
                Script* script) {
  std::string all;
  for (const Opening& o : wanted) all += o.nftables + "\n";
  std::string comment = fmt::format("kubus-{}", short_hash(all, 8));
  auto present = filter.chains.find(chain);
  if (present != filter.chains.end() && present->second.rules.size() == wanted.size() &&
      std::ranges::all_of(present->second.rules,
                          [&](const FilterRule& r) { return r.comment == comment; }))
    return;
  script->empty_chain(chain);
  for (const Opening& o : wanted) script->accept(chain, o, comment);
}

// A jump moves only if it must: other programs keep their own rules at the end, too.
void place_jump(const Filter& filter, const std::string& name, const std::string& target,
                Script* script) {
  std::vector<FilterRule> others, jumps;
  size_t at = 0;
  for (const FilterRule& rule : filter.chains.at(name).rules) {
    if (rule.target == target) at = others.size();
    (rule.target == target ? jumps : others).push_back(rule);
  }
  size_t end = start_of_default(filter, others);
  bool placed = jumps.size() == 1 && at <= end;
  for (; placed && at < end; ++at) placed = !drops(filter, others[at], false);
  if (placed) return;
  for (const FilterRule& rule : jumps) script->delete_rule(name, rule);
  script->jump(name, others, end, target);
}

bool jumps_to(const FilterChain& chain, const std::string& target) {
  return std::ranges::any_of(chain.rules, [&](const FilterRule& r) { return r.target == target; });
}

}  // namespace

std::string opening_commands(const Filter& filter, const std::string& name,
                             const ClusterTraffic& traffic) {
  Script script(filter);
  for (Hook hook : {Hook::kInput, Hook::kForward}) {
    std::vector<Opening> wanted = openings(traffic, hook);
    std::erase_if(wanted, [&](const Opening& o) {
      return filter.family != "inet" && (o.family == ip::Family::kV6) != (filter.family == "ip6");
    });
    std::string own = own_chain(name, hook);
    bool filled = false;
    for (const auto& [chain_name, chain] : filter.chains) {
      if (chain.hook != hook || wanted.empty()) continue;
      // Openings stay while a firewall is off: it may be in the middle of a reload.
      if (!drops_by_default(filter, chain) && !jumps_to(chain, own)) continue;
      if (!filled) fill_chain(filter, own, wanted, &script);
      filled = true;
      place_jump(filter, chain_name, own, &script);
    }
  }
  return script.text();
}

std::string closing_commands(const Filter& filter, const std::string& name) {
  Script script(filter);
  for (Hook hook : {Hook::kInput, Hook::kForward}) {
    std::string own = own_chain(name, hook);
    for (const auto& [chain_name, chain] : filter.chains) {
      for (const FilterRule& rule : chain.rules) {
        if (rule.target == own) script.delete_rule(chain_name, rule);
      }
    }
    if (filter.chains.contains(own)) script.delete_chain(own);
  }
  return script.text();
}

std::string describe_obstacles(const Filter& filter, const std::string& name) {
  std::string out;
  for (const auto& [chain_name, chain] : filter.chains) {
    if (!chain.hook) continue;
    bool by_default = drops_by_default(filter, chain);
    if (!by_default && std::ranges::none_of(chain.rules, [&](const FilterRule& r) {
          return drops(filter, r, false);
        }))
      continue;
    bool closed =
        by_default && !jumps_to(chain, own_chain(name, *chain.hook)) && !has_policies(filter, name);
    out += fmt::format(
        "{} {} {} {}\n", filter.family, *chain.hook == Hook::kInput ? "input" : "forward",
        closed ? "closed" : "rules",
        filter.program.empty()
            ? fmt::format("nft list chain {} {} {}", filter.family, filter.table, chain_name)
            : fmt::format("{} -S {}", filter.program, chain_name));
  }
  return out;
}

}  // namespace kubus::proxy
