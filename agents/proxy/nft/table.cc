#include "agents/proxy/nft/table.h"

#include <fmt/format.h>
#include "agents/proxy/nft/family.h"

namespace kubus::proxy {
namespace {

constexpr size_t kBatch = 2000;  // elements in one command

bool holds_several(const ElementKey& key) {
  return key.map == "hairpin";
}

// Element commands, grouped by verb and map.
class Commands {
 public:
  explicit Commands(const std::string& table) : table_(table) {}

  void add(const char* verb, const ElementKey& key, const std::string& value) {
    std::string& list = lists_[{verb, key.map}];
    list += list.empty() ? "" : ", ";
    list += key.key;
    if (!value.empty()) list += " : " + value;
    if (++counts_[{verb, key.map}] >= kBatch) flush({verb, key.map});
  }
  // Removals come first: a changed key is removed and added in one transaction.
  std::string take(const char* verb) {
    for (const auto& [what, list] : lists_) {
      if (what.first == verb && !list.empty()) write(what, list);
    }
    std::erase_if(lists_, [&](const auto& l) { return l.first.first == verb; });
    return std::move(out_[verb]);
  }

 private:
  using What = std::pair<std::string, std::string>;
  void flush(const What& what) {
    write(what, lists_[what]);
    lists_[what].clear();
    counts_[what] = 0;
  }
  void write(const What& what, const std::string& list) {
    out_[what.first] +=
        fmt::format("{} element {} {} {{ {} }}\n", what.first, table_, what.second, list);
  }

  const std::string& table_;
  std::map<What, std::string> lists_;
  std::map<What, size_t> counts_;
  std::map<std::string, std::string> out_;
};

std::string renamed_in(const char* family, const std::string& commands, const std::string& from,
                       const std::string& to) {
  std::string out, mark = family + from;
  size_t done = 0;
  for (size_t at = 0; (at = commands.find(mark, at)) != std::string::npos;) {
    at += mark.size();
    if (commands[at] != ' ' && commands[at] != '\n') continue;  // a longer name
    out.append(commands, done, at - from.size() - done).append(to);
    done = at;
  }
  return out.append(commands, done);
}

// `form`: "3" for three endpoints, "a3t60" with session affinity for 60 seconds. `lookup`: of the
// connection's mark in a map, whose name lacks the ending.
std::vector<std::string> balancing_rules(const std::string& form, const std::string& lookup,
                                         ip::Family family) {
  const std::string pick = "ct mark set numgen random mod ", forward = "dnat {ip} to " + lookup;
  if (!form.starts_with('a')) return {pick + form, forward + "_endpoints"};
  size_t seconds = form.find('t') + 1;
  std::string client = "{ip} saddr . {ip} daddr . meta l4proto . th dport";
  // nftables 1.0.6 aborts at a rule that updates a map whose keys have more than 16 bytes.
  if (family == ip::Family::kV6) client = "jhash " + client + " mod 4294967295 seed 0x6b756275";
  const std::string remember =
      "update @clients {{ " + client + " timeout " + form.substr(seconds) + "s : ct mark }}";
  // The first rule ends without effect for new clients, and for those whose endpoint is gone.
  return {"ct mark set " + client + " map @clients " + remember + " " + forward + "_slots",
          "delete @clients {{ " + client + " : ct mark }}",
          pick + form.substr(1, seconds - 2) + " ct mark set " + lookup + "_picks", remember,
          forward + "_slots"};
}

}  // namespace

std::string table_name(const std::string& cluster, const std::string& id) {
  std::string out = "kubus-";
  for (char c : id.empty() ? cluster : cluster + "-" + id) {
    bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
    out += plain ? std::string(1, c) : fmt::format("_{:02x}", static_cast<unsigned char>(c));
  }
  return out;
}

std::string renamed(const std::string& commands, const std::string& from, const std::string& to) {
  return renamed_in(" ip6 ", renamed_in(" ip ", commands, from, to), from, to);
}

void DualStackTables::set(const std::string& service, const std::vector<Frontend>& frontends) {
  std::vector<Frontend> v4, v6;
  for (const Frontend& f : frontends) (f.family == ip::Family::kV6 ? v6 : v4).push_back(f);
  v4_.set(service, v4);
  v6_.set(service, v6);
}

Table::Table(RuleOptions options)
    : options_(std::move(options)),
      family_(ip::family_of(options_.pod_cidr)),
      table_(nft_family(family_) + " " + options_.name) {}

// Fills in the parts of a rule or type that depend on the family.
std::string Table::expand(std::string_view pattern) const {
  return fmt::format(
      fmt::runtime(pattern), fmt::arg("ip", nft_family(family_)),
      fmt::arg("address", nft_address_type(family_)),
      fmt::arg("protocol", family_ == ip::Family::kV6 ? "ip6 nexthdr" : "ip protocol"),
      fmt::arg("pods", nft_networks(options_.pod_cidrs())),
      fmt::arg("services", options_.service_cidr));
}

void Table::set(const std::string& service, const std::vector<Frontend>& frontends) {
  Share& share = by_service_[service];
  Elements before = std::move(share.elements);
  share.elements = elements_of(frontends, &share.numbers);
  for (const auto& [key, value] : before) {
    if (!share.elements.count(key)) take(service, key);
  }
  for (const auto& [key, value] : share.elements) {
    auto had = before.find(key);
    if (had == before.end() || had->second != value) give(service, key, value);
  }
  if (share.elements.empty()) by_service_.erase(service);
  for (const std::string& next : std::exchange(successors_, {})) {
    auto at = by_service_.find(next);
    if (at == by_service_.end()) continue;
    for (const auto& [key, value] : at->second.elements) give(next, key, value);
  }
}

// Ranges of two Services for one address and port could overlap, which the kernel rejects: only the
// Service that has the address restricts its clients.
bool Table::may_have(const std::string& service, const ElementKey& key) const {
  if (key.map != "sources") return true;
  auto guarded = elements_.find({"guarded", key.key.substr(0, key.key.rfind(" . "))});
  return guarded != elements_.end() && guarded->second.holders.count(service);
}

void Table::give(const std::string& service, const ElementKey& key, const std::string& value) {
  if (!may_have(service, key)) return;
  auto [at, made] = elements_.try_emplace(key);
  Element& e = at->second;
  bool others = !e.holders.empty() && !(e.holders.size() == 1 && e.holders.count(service));
  if (others && !holds_several(key)) {
    rejected_[key].insert(service);
    return;
  }
  e.holders.insert(service);
  if (!made && e.value == value) return;
  if (!fresh_.count(key) && !before_.count(key)) {
    made ? void(fresh_.insert(key)) : void(before_.emplace(key, e.value));
  }
  e.value = value;
  values_[key] = value;
}

void Table::take(const std::string& service, const ElementKey& key) {
  auto at = elements_.find(key);
  if (at == elements_.end() || !at->second.holders.erase(service)) return;
  if (!at->second.holders.empty()) return;
  if (!fresh_.erase(key)) before_.emplace(key, at->second.value);
  values_.erase(key);
  elements_.erase(at);
  if (auto next = rejected_.extract(key)) successors_.merge(next.mapped());
}

// Returns the commands that create the chain of "goto c3", unless it exists.
std::string Table::chain_for(const std::string& value, std::set<std::string>* chains) const {
  if (!value.starts_with("goto ")) return "";
  std::string chain = value.substr(5);
  if (!chains->insert(chain).second) return "";
  char kind = chain[0];
  bool node = kind == 'n' || kind == 'm' || kind == 'k', local = kind == 'l' || kind == 'm';
  std::string lookup = std::string(node ? "" : "{ip} daddr . ") +
                       "meta l4proto . th dport . ct mark map @" + (node ? "node" : "cluster") +
                       (local ? "_local" : "");
  if (kind == 'w') lookup = "{ip} daddr . ct mark map @address";
  std::string mark = kind == 'c' || kind == 'w' || kind == 'k'
                         ? "{ip} saddr != {pods} meta mark set meta mark or 0x4000"
                     : kind == 'e' || kind == 'n' ? "meta mark set meta mark or 0x4000"
                                                  : "";
  std::string out = fmt::format("add chain {0} {1}\nflush chain {0} {1}\n", table_, chain);
  std::vector<std::string> rules = balancing_rules(chain.substr(1), lookup, family_);
  rules.insert(rules.begin(), mark);
  for (const std::string& rule : rules) {
    if (!rule.empty()) out += fmt::format("add rule {} {} {}\n", table_, chain, expand(rule));
  }
  return out;
}

std::string Table::changes() {
  Commands commands(table_);
  std::string chains;
  for (const auto& [key, old] : before_) {
    auto now = values_.find(key);
    if (now != values_.end() && now->second == old) continue;
    commands.add("delete", key, "");
    if (now == values_.end()) continue;
    chains += chain_for(now->second, &chains_);
    commands.add("add", key, now->second);
  }
  for (const ElementKey& key : fresh_) {
    const std::string& value = values_.at(key);
    chains += chain_for(value, &chains_);
    commands.add("add", key, value);
  }
  before_.clear();
  fresh_.clear();
  std::string removals = commands.take("delete");
  return chains + removals + commands.take("add");
}

std::string Table::whole() {
  chains_.clear();
  before_.clear();
  fresh_.clear();
  return render(&chains_);
}

std::string Table::text() const {
  std::set<std::string> chains;
  return render(&chains);
}

std::string Table::render(std::set<std::string>* chains) const {
  Commands commands(table_);
  std::string made;
  for (const auto& [key, value] : values_) {
    made += chain_for(value, chains);
    commands.add("add", key, value);
  }
  return frame() + made + commands.take("add");
}

// Creates empty maps and sets. They are emptied and filled in one transaction, so they are never
// empty in between.
std::string Table::maps() const {
  const std::string& t = table_;
  std::string out;
  auto map = [&](const char* name, const char* type) {
    out += fmt::format("add map {0} {1} {{ {2}; }}\nflush map {0} {1}\n", t, name, expand(type));
  };
  auto set = [&](const char* name, const char* type) {
    out += fmt::format("add set {0} {1} {{ {2}; }}\nflush set {0} {1}\n", t, name, expand(type));
  };
  // The number is passed in the connection's mark: nftables 1.0.6 rejects a plain integer in the
  // key of an existing map.
  for (const char* name :
       {"cluster_endpoints", "cluster_slots", "cluster_local_endpoints", "cluster_local_slots"}) {
    map(name, "type {address} . inet_proto . inet_service . mark : {address} . inet_service");
  }
  for (const char* name :
       {"node_endpoints", "node_slots", "node_local_endpoints", "node_local_slots"}) {
    map(name, "type inet_proto . inet_service . mark : {address} . inet_service");
  }
  for (const char* name : {"cluster_picks", "cluster_local_picks"})
    map(name, "type {address} . inet_proto . inet_service . mark : mark");
  for (const char* name : {"node_picks", "node_local_picks"})
    map(name, "type inet_proto . inet_service . mark : mark");
  // The kernel fills this one. It isn't emptied: clients keep their endpoints across restarts.
  out += fmt::format("add map {} clients {{ {}; size 262144; flags dynamic,timeout; }}\n", t,
                     family_ == ip::Family::kV6
                         ? "typeof numgen random mod 1 : ct mark"
                         : "type ipv4_addr . ipv4_addr . inet_proto . inet_service : mark");
  for (const char* name : {"cluster_ports", "cluster_local_ports"})
    map(name, "type {address} . inet_proto . inet_service : verdict");
  for (const char* name : {"node_ports", "node_local_ports"})
    map(name, "type inet_proto . inet_service : verdict");
  map("addresses", "type {address} : verdict");
  map("address_endpoints", "type {address} . mark : {address}");
  set("cluster_empty", "type {address} . inet_proto . inet_service");
  set("node_empty", "type inet_proto . inet_service");
  set("guarded", "type {address} . inet_proto . inet_service");
  set("sources", "type {address} . inet_proto . inet_service . {address}; flags interval");
  set("hairpin", "type {address} . {address}");
  return out;
}

// Creates what is the same for all Services: the base chains, and the maps without elements.
std::string Table::frame() const {
  const std::string& t = table_;
  std::string out = fmt::format("add table {}\n", t) + maps();
  auto chain = [&](const char* name, const char* hook, const std::vector<std::string>& rules) {
    out += fmt::format("add chain {0} {1} {2}\nflush chain {0} {1}\n", t, name, hook);
    for (const std::string& r : rules)
      out += fmt::format("add rule {} {} {}\n", t, name, expand(r));
  };
  std::string here = "fib daddr type local ";
  // Packets from ::1 can't leave the machine.
  if (family_ == ip::Family::kV6) here += "ip6 daddr != ::1 ";
  chain("local_policy", "",
        {"{ip} daddr . meta l4proto . th dport vmap @cluster_local_ports",
         here + "meta l4proto . th dport vmap @node_local_ports"});
  const std::string port = "{ip} daddr . meta l4proto . th dport";
  // Not `meta l4proto`: for a set of ranges, nftables 1.0.6 converts its byte order in a way that
  // newer kernels reject.
  const std::string client = "{ip} daddr . {protocol} . th dport . {ip} saddr";
  chain("services", "",
        {port + " @guarded " + client + " != @sources drop",
         "{ip} saddr != {pods} fib saddr type != local jump local_policy",
         "{ip} daddr . meta l4proto . th dport vmap @cluster_ports", "{ip} daddr vmap @addresses",
         here + "meta l4proto . th dport vmap @node_ports"});
  chain("refused", "", {"meta l4proto tcp reject with tcp reset", "reject"});
  std::vector<std::string> empty = {
      "{ip} daddr . meta l4proto . th dport @cluster_empty goto refused",
      here + "meta l4proto . th dport @node_empty goto refused"};
  // The node has an address of Services itself while its DNS agent answers there.
  if (!options_.service_cidr.empty()) {
    empty.insert(empty.begin(), "{ip} daddr {services} fib daddr type local return");
  }
  chain("empty", "", empty);
  auto hook = [](const char* type, const char* at, int priority) {
    return fmt::format("{{ type {} hook {} priority {}; }}", type, at, priority);
  };
  // Before the rules for hostPorts, which take every address of the node, also those of Services.
  for (std::string at : {"prerouting", "output"}) {
    chain(("dnat_" + at).c_str(), hook("nat", at.c_str(), -101).c_str(), {"goto services"});
    // That of 0.2.0 has another priority, which can't be changed.
    chain(("nat_" + at).c_str(), "", {});
    out += fmt::format("delete chain {} nat_{}\n", t, at);
  }
  chain("nat_postrouting", hook("nat", "postrouting", 100).c_str(),
        {"ct status dnat {ip} saddr . {ip} daddr @hairpin masquerade",
         "meta mark and 0x4000 == 0 return", "meta mark set meta mark xor 0x4000",
         "masquerade fully-random"});
  // Pods see each other's addresses: these packets are done before the network plugin's rules,
  // which masquerade what leaves the node.
  chain("nat_pods", hook("nat", "postrouting", 99).c_str(),
        {"{ip} saddr {pods} {ip} daddr {pods} {ip} saddr . {ip} daddr != @hairpin "
         "meta mark and 0x4000 == 0 snat to {ip} saddr"});
  for (const char* at : {"input", "forward", "output"}) {
    chain((std::string("filter_") + at).c_str(), hook("filter", at, -110).c_str(),
          {"ct state new goto empty"});
  }
  if (options_.service_cidr.empty()) return out;
  // After NAT. Packets that still have a Service address would leave the node by the default route.
  for (const char* at : {"forward", "output"}) {
    chain((std::string("unserved_") + at).c_str(), hook("filter", at, -90).c_str(),
          {"{ip} daddr {services} fib daddr type != local goto refused"});
  }
  return out;
}

}  // namespace kubus::proxy
