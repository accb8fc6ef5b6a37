// The commands for iptables-restore, run on a model of the kernel's tables.
#include "agents/proxy/iptables/chains.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "agents/proxy/iptables/frame.h"
#include "agents/proxy/testing/random_frontend.h"
#include "bus/sim/world.h"

namespace kubus::proxy {
namespace {

// Understands what the commands of a Ruleset use, and refuses what the kernel would refuse.
class Tables {
 public:
  Tables() {
    for (const char* chain : {"PREROUTING", "INPUT", "OUTPUT", "POSTROUTING"})
      tables_["nat"][chain];
    for (const char* chain : {"INPUT", "FORWARD", "OUTPUT"}) tables_["filter"][chain];
  }

  // Returns the line that fails; "": none.
  std::string run(const std::string& commands) {
    auto next = tables_;
    std::istringstream lines(commands);
    std::map<std::string, Chain>* table = nullptr;
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with("#") || line == "COMMIT") continue;
      if (line.starts_with("*")) {
        table = &next[line.substr(1)];
      } else if (line.starts_with(":")) {
        (*table)[line.substr(1, line.find(' ') - 1)].clear();
      } else if (!change(table, line)) {
        return line;
      }
    }
    tables_ = std::move(next);
    return "";
  }

  // As iptables-save prints them.
  std::string saved() const {
    std::string out;
    for (const auto& [name, chains] : tables_) {
      out += "*" + name + "\n";
      for (const auto& [chain, rules] : chains) out += ":" + chain + " - [0:0]\n";
      for (const auto& [chain, rules] : chains) {
        for (const std::string& rule : rules) out += "-A " + chain + " " + rule + "\n";
      }
      out += "COMMIT\n";
    }
    return out;
  }

  // Entries of Services are in the order in which they came: it doesn't matter.
  std::string sorted() const {
    Tables copy = *this;
    for (auto& [name, chains] : copy.tables_) {
      for (auto& [chain, rules] : chains) {
        if (chain.ends_with(kAddresses) || chain.ends_with(kNodePorts))
          std::sort(rules.begin(), rules.end());
      }
    }
    return copy.saved();
  }

 private:
  using Chain = std::vector<std::string>;

  static bool change(std::map<std::string, Chain>* table, const std::string& line) {
    std::string verb = line.substr(0, 2), chain = line.substr(3, line.find(' ', 3) - 3);
    std::string rule = line.substr(std::min(line.size(), 4 + chain.size()));
    auto at = table->find(chain);
    if (at == table->end()) return false;
    if (verb == "-X") return !is_used(*table, chain) && at->second.empty() && table->erase(chain);
    if (verb == "-A" || verb == "-I") {
      std::string target = rule.substr(rule.rfind("-j ") + 3);
      if (target.starts_with("KUBUS-") && !table->count(target)) return false;
      at->second.insert(verb == "-A" ? at->second.end() : at->second.begin(), rule);
      return true;
    }
    auto found = std::find(at->second.begin(), at->second.end(), rule);
    if (verb != "-D" || found == at->second.end()) return false;
    at->second.erase(found);
    return true;
  }

  static bool is_used(const std::map<std::string, Chain>& table, const std::string& chain) {
    for (const auto& [name, rules] : table) {
      for (const std::string& rule : rules) {
        if (rule.ends_with("-j " + chain)) return true;
      }
    }
    return false;
  }

  std::map<std::string, std::map<std::string, Chain>> tables_;
};

const RuleOptions kOptions{.name = "t", .pod_cidr = "10.0.0.0/8", .service_cidr = "10.96.0.0/16"};

TEST(Chains, NoPodRangeCountsAsOutside) {
  RuleOptions options = kOptions;
  options.added_pod_cidrs = {"172.16.0.0/16"};
  bus::sim::World world(7);
  bus::Random& random = world.add_host("h").ports().random;
  Chains chains(options);
  for (int i = 0; i < 20; ++i) chains.set(std::to_string(i), {testing::random_frontend(random)});
  std::string whole = chains.whole();
  Tables tables;
  EXPECT_EQ(tables.run(replacement(chain_prefix(options.name), tables.saved(), whole)), "");
  EXPECT_EQ(whole.find("! -s "), std::string::npos);
  for (const char* rule : {"OUTSIDE -s 172.16.0.0/16 -j RETURN", "-s 172.16.0.0/16 -d 10.0.0.0/8 ",
                           "-s 10.0.0.0/8 -d 172.16.0.0/16 "})
    EXPECT_NE(whole.find(rule), std::string::npos) << rule;
}

TEST(Chains, ChangesEqualAWholeWrite) {
  bus::sim::World world(7);
  bus::Random& random = world.add_host("h").ports().random;
  const std::string prefix = chain_prefix(kOptions.name);
  Tables changed, whole;
  const std::string untouched = changed.saved();
  Chains chains(kOptions);
  ASSERT_EQ(changed.run(replacement(prefix, changed.saved(), chains.whole())), "");
  for (int step = 0; step < 300; ++step) {
    for (uint64_t k = random.below(4) + 1; k > 0; --k) {
      std::vector<Frontend> frontends;
      for (uint64_t i = random.below(3); i > 0; --i)
        frontends.push_back(testing::random_frontend(random));
      chains.set("service" + std::to_string(random.below(3)), frontends);
    }
    ASSERT_EQ(changed.run(chains.changes()), "") << step;
    // Over the rules of an earlier step.
    if (step % 10 != 0) continue;
    ASSERT_EQ(whole.run(replacement(prefix, whole.saved(), chains.text())), "") << step;
  }
  ASSERT_EQ(whole.run(replacement(prefix, whole.saved(), chains.text())), "");
  EXPECT_EQ(whole.sorted(), changed.sorted());
  ASSERT_EQ(changed.run(replacement(prefix, changed.saved(), "")), "");
  EXPECT_EQ(changed.saved(), untouched);
}

// iptables-restore takes a time that grows with the square of the Services otherwise.
TEST(Chains, AWholeWriteDeclaresChainsFromTheLastNameToTheFirst) {
  Chains chains(kOptions);
  for (int i = 0; i < 50; ++i) {
    std::string n = std::to_string(i);
    chains.set("d/" + n, {{.address = "10.96.0." + n,
                           .protocol = "tcp",
                           .port = 80,
                           .endpoints = {{"10.0.0." + n, 80}, {"10.0.1." + n, 80}}}});
  }
  std::istringstream lines(replacement(chain_prefix(kOptions.name), "", chains.whole()));
  std::vector<std::string> names;
  for (std::string line; std::getline(lines, line) && line != "COMMIT";) {
    std::string name = line.substr(0, line.find(' '));
    if (name.starts_with(":") && !std::isupper(name.back())) names.push_back(name);
  }
  EXPECT_GE(names.size(), 100u);
  EXPECT_TRUE(std::is_sorted(names.rbegin(), names.rend()));
}

TEST(Chains, NamesFitAndDifferByCluster) {
  EXPECT_LE(chain_prefix("kubus-default-1").size() + 5 + 1 + 8, 28u);
  EXPECT_NE(chain_prefix("kubus-default-1"), chain_prefix("kubus-default-2"));
}

TEST(Chains, OneChangeWritesOneService) {
  Chains chains(kOptions);
  Frontend f{
      .address = "10.96.0.1", .protocol = "tcp", .port = 80, .endpoints = {{"10.0.0.1", 8080}}};
  chains.set("a", {f});
  f.address = "10.96.0.2";
  chains.set("b", {f});
  (void)chains.whole();
  f.endpoints.push_back({"10.0.0.2", 8080});
  chains.set("b", {f});
  std::string commands = chains.changes();
  EXPECT_NE(commands.find("--to-destination 10.0.0.2:8080"), std::string::npos) << commands;
  EXPECT_EQ(commands.find("10.96.0."), std::string::npos) << "the entries stay: " << commands;
  EXPECT_EQ(chains.changes(), "");
}

}  // namespace
}  // namespace kubus::proxy
