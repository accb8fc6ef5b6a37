#include "agents/proxy/iptables/chains.h"

#include <fmt/format.h>

#include "agents/proxy/iptables/frame.h"

namespace kubus::proxy {
namespace {

constexpr const char* kMark = "-j MARK --or-mark 0x4000";

// The letter in a chain's name between the hashes of the Service and of the chain. Chains lead only
// to later letters, so in the order of names a Service's chains are together, and referenced ones
// last: see replacement().
namespace level {
constexpr char kGuard = 'a', kFrontend = 'b', kInside = 'c', kEndpoint = 'd';
}

// Writes the rules of one Service.
class ChainWriter {
 public:
  ChainWriter(const std::string& prefix, const std::string& service, std::vector<std::string> pods)
      : prefix_(prefix), service_(service), pods_(std::move(pods)) {}

  void write(const Frontend& f) {
    bool node = f.address.empty();
    std::string entry = prefix_ + (node ? kNodePorts : kAddresses), match;
    if (!node) match = "-d " + f.address + "/32 ";
    if (!f.protocol.empty()) match += fmt::format("-p {0} -m {0} --dport {1} ", f.protocol, f.port);
    auto check = [&](const std::string& target) {
      rules.filter.entries.emplace(entry, match + "-j " + target);
    };
    if (f.endpoints.empty()) return check(f.served_elsewhere ? "DROP" : prefix_ + kRefuse);
    std::string chain = name_of(level::kFrontend, match), inside = chain;
    if (f.outside) {
      inside = name_of(level::kInside, match);
      std::vector<std::string> insiders;
      insiders.reserve(pods_.size() + 1);
      for (const std::string& range : pods_)
        insiders.push_back(fmt::format("-s {} -j {}", range, inside));
      insiders.push_back("-m addrtype --src-type LOCAL -j " + inside);
      rules.nat.chains[chain] = std::move(insiders);
      balance(f, *f.outside, &rules.nat.chains[chain]);
      // Others were rewritten to an endpoint.
      if (f.outside->empty() && f.sources.empty()) check("DROP");
    }
    rules.nat.chains[inside] = {f.hides_pods ? kMark : mark_outsiders()};
    balance(f, f.endpoints, &rules.nat.chains[inside]);
    rules.nat.entries.emplace(entry, match + "-j " + guarded(f, match, chain));
    if (!f.sources.empty()) check("DROP");
  }

  Chains::Rules rules;

 private:
  // A rule can exclude only one range.
  std::string mark_outsiders() const {
    return pods_.size() > 1 ? "-j " + prefix_ + kOutside : "! -s " + pods_.front() + " " + kMark;
  }

  std::string name_of(char level, const std::string& what) const {
    return prefix_ + short_hash(service_, 5) + level + short_hash(service_ + " " + what, 8);
  }

  // Returns a chain that leads the allowed clients to `chain`.
  std::string guarded(const Frontend& f, const std::string& match, const std::string& chain) {
    if (f.sources.empty()) return chain;
    std::string guard = name_of(level::kGuard, match);
    for (const std::string& range : f.sources)
      rules.nat.chains[guard].push_back("-s " + range + " -j " + chain);
    return guard;
  }

  void balance(const Frontend& f, const std::vector<Endpoint>& endpoints,
               std::vector<std::string>* to) {
    for (size_t i = 0; f.affinity > 0 && i < endpoints.size(); ++i) {
      to->push_back(fmt::format("-m recent --name {0} --rcheck --seconds {1} --reap -j {0}",
                                chain_to(f, endpoints[i]), f.affinity));
    }
    for (size_t left = endpoints.size(); left > 0; --left) {
      std::string chance;
      if (left > 1)
        chance = fmt::format("-m statistic --mode random --probability {:.11f} ",
                             1.0 / static_cast<double>(left));
      to->push_back(chance + "-j " + chain_to(f, endpoints[endpoints.size() - left]));
    }
  }

  // An endpoint has a chain, because one that reaches itself must see the node's address.
  // With session affinity, a list of the same name has its recent clients.
  std::string chain_to(const Frontend& f, const Endpoint& e) {
    std::string chain =
        name_of(level::kEndpoint, fmt::format("{} {} {}", f.protocol, e.address, e.port));
    std::string note = f.affinity > 0 ? "-m recent --name " + chain + " --set " : "";
    rules.nat.chains[chain] = {fmt::format("-s {}/32 {}", e.address, kMark),
                               f.protocol.empty()
                                   ? "-j DNAT --to-destination " + e.address
                                   : fmt::format("-p {} {}-j DNAT --to-destination {}:{}",
                                                 f.protocol, note, e.address, e.port)};
    return chain;
  }

  const std::string &prefix_, &service_;
  std::vector<std::string> pods_;
};

// The commands for one table, in the order that references between chains need.
class Script {
 public:
  void replace(const Chains::Part& before, const Chains::Part& now) {
    for (const auto& [chain, rules] : now.chains) {
      auto old = before.chains.find(chain);
      if (old == before.chains.end() || old->second != rules) write(chain, rules);
    }
    for (const auto& [chain, rules] : before.chains) {
      if (now.chains.count(chain)) continue;
      declare(chain);
      end_ += "-X " + chain + "\n";
    }
    auto list = [](const auto& in, const auto& except, const char* verb, std::string* to) {
      for (const auto& entry : in) {
        if (!except.count(entry)) *to += fmt::format("{} {} {}\n", verb, entry.first, entry.second);
      }
    };
    list(before.entries, now.entries, "-D", &removals_);
    list(now.entries, before.entries, "-A", &rules_);
  }

  std::string text(const char* table, const std::string& shared = "") const {
    if (shared.empty() && chains_.empty() && removals_.empty() && rules_.empty()) return "";
    return fmt::format("*{}\n{}{}{}{}{}COMMIT\n", table, chains_, shared, removals_, rules_, end_);
  }

 private:
  void declare(const std::string& chain) { chains_ += ":" + chain + " - [0:0]\n"; }
  void write(const std::string& chain, const std::vector<std::string>& rules) {
    declare(chain);
    for (const std::string& rule : rules) rules_ += "-A " + chain + " " + rule + "\n";
  }

  std::string chains_, removals_, rules_, end_;
};

size_t count(const Chains::Part& part) {
  size_t n = part.entries.size();
  for (const auto& [chain, rules] : part.chains) n += rules.size();
  return n;
}

}  // namespace

Chains::Chains(RuleOptions options)
    : options_(std::move(options)), prefix_(chain_prefix(options_.name)) {}

void Chains::set(const std::string& service, const std::vector<Frontend>& frontends) {
  ChainWriter writer(prefix_, service, options_.pod_cidrs());
  for (const Frontend& f : frontends) writer.write(f);
  Rules& now = by_service_[service];
  before_.try_emplace(service, std::move(now));
  now = std::move(writer.rules);
  if (frontends.empty()) by_service_.erase(service);
}

std::string Chains::changes() {
  Script nat, filter;
  const Rules none;
  for (const auto& [service, before] : before_) {
    auto at = by_service_.find(service);
    const Rules& now = at == by_service_.end() ? none : at->second;
    nat.replace(before.nat, now.nat);
    filter.replace(before.filter, now.filter);
  }
  before_.clear();
  return nat.text("nat") + filter.text("filter");
}

std::string Chains::whole() {
  before_.clear();
  return text();
}

std::string Chains::text() const {
  Script nat, filter;
  for (const auto& [service, rules] : by_service_) {
    nat.replace({}, rules.nat);
    filter.replace({}, rules.filter);
  }
  return std::string(kWhole) + nat.text("nat", shared_chains("nat", options_)) +
         filter.text("filter", shared_chains("filter", options_));
}

size_t Chains::size() const {
  size_t n = 0;
  for (const auto& [service, rules] : by_service_) n += count(rules.nat) + count(rules.filter);
  return n;
}

}  // namespace kubus::proxy
