#include "agents/proxy/firewall/firewalld.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "agents/proxy/iptables/frame.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"

namespace kubus::proxy {
namespace {

struct FirewalldPolicy {
  std::string name;
  std::string xml = {};
  std::set<std::string> rules = {};  // as firewall-cmd prints them

  std::string file() const { return fmt::format("/etc/firewalld/policies/{}.xml", name); }
};

// A name has up to 18 characters.
FirewalldPolicy empty_policy(const std::string& name, Hook hook) {
  return {fmt::format("kubus-{}-{}", hook == Hook::kInput ? "in" : "fwd", short_hash(name, 7))};
}

std::string zone_file(const std::string& name) {
  return fmt::format("/etc/firewalld/zones/kubus-{}.xml", short_hash(name, 7));
}

// The zone opens nothing. firewalld applies no policy between two interfaces that have no zone.
Status write_zone(const std::string& name, const std::string& bridge) {
  if (bridge.empty() || exists(zone_file(name))) return {};
  return write_file(zone_file(name), fmt::format(R"(<?xml version="1.0" encoding="utf-8"?>
<zone>
  <description>Written by Kubus, and removed by kubus down.</description>
  <interface name="{}"/>
</zone>
)",
                                                 bridge));
}

// firewalld itself accepts the packets of known and of translated connections. With a positive
// priority, a policy comes after the rules of the zones and before their default.
FirewalldPolicy wanted_policy(const std::string& name, Hook hook, const ClusterTraffic& traffic) {
  FirewalldPolicy out = empty_policy(name, hook);
  out.xml = fmt::format(R"(<?xml version="1.0" encoding="utf-8"?>
<policy priority="30000" target="CONTINUE">
  <description>Written by Kubus, and removed by kubus down.</description>
  <ingress-zone name="ANY"/>
  <egress-zone name="{}"/>
)",
                        hook == Hook::kInput ? "HOST" : "ANY");
  for (const Opening& opening : openings(traffic, hook)) {
    const PlainMatch& match = opening.plain;
    if (!match.complete) continue;
    std::string rule =
        fmt::format("rule family=\"ipv{}\"", opening.family == ip::Family::kV4 ? 4 : 6);
    out.xml += fmt::format("  <{}>", rule);
    auto add = [&](const std::string& element) {
      rule += fmt::format(" {}", element);
      out.xml += fmt::format("<{}/>", element);
    };
    if (!match.source.empty()) add(fmt::format("source address=\"{}\"", match.source));
    if (!match.destination.empty())
      add(fmt::format("destination address=\"{}\"", match.destination));
    if (!match.ports.empty())
      add(fmt::format(R"(port port="{}" protocol="{}")", match.ports, match.protocol));
    add("accept");
    out.xml += "</rule>\n";
    out.rules.insert(std::move(rule));
  }
  out.xml += "</policy>\n";
  return out;
}

// kNotFound: firewalld doesn't run, or hasn't loaded the policy.
Result<std::string> firewall_cmd(std::vector<std::string> words) {
  constexpr int kInvalidPolicy = 140, kNotRunning = 252;
  std::string program = find_program("firewall-cmd");
  if (program.empty()) return Error(Code::kNotFound, "firewall-cmd is not installed");
  words.insert(words.begin(), program);
  auto ended = run_program(words);
  if (!ended) return ended.error();
  if (ended->succeeded()) return ended->output;
  int code = WEXITSTATUS(ended->status);
  return Error(code == kInvalidPolicy || code == kNotRunning ? Code::kNotFound : Code::kUnavailable,
               fmt::format("firewall-cmd {}: {}", words[1], ended->output));
}

// Changes the rules of the running firewalld, without a reload.
Status apply_rules(const FirewalldPolicy& policy) {
  const std::string option = fmt::format("--policy={}", policy.name);
  auto listed = firewall_cmd({option, "--list-rich-rules"});
  if (!listed) return listed.error();
  std::set<std::string> missing = policy.rules;
  std::vector<std::string> remove{option}, add{option};
  std::istringstream lines(*listed);
  for (std::string rule; std::getline(lines, rule);) {
    if (rule.starts_with("rule ") && missing.erase(rule) == 0)
      remove.push_back(fmt::format("--remove-rich-rule={}", rule));
  }
  for (const std::string& rule : missing) add.push_back(fmt::format("--add-rich-rule={}", rule));
  for (const auto& words : {remove, add}) {
    if (words.size() == 1) continue;
    if (auto changed = firewall_cmd(words); !changed) return changed.error();
  }
  return {};
}

Status add_policies(const std::string& name, const std::vector<FirewalldPolicy>& policies) {
  for (const FirewalldPolicy& policy : policies) {
    if (Status s = write_file(policy.file(), policy.xml); !s) return s;
  }
  // A reload of a broken configuration would leave the machine with firewalld's defaults.
  if (auto checked = firewall_cmd({"--check-config"}); !checked) {
    for (const FirewalldPolicy& policy : policies) ::unlink(policy.file().c_str());
    ::unlink(zone_file(name).c_str());
    return checked.error();
  }
  auto reloaded = firewall_cmd({"--reload"});
  return reloaded ? Status() : Status(reloaded.error());
}

}  // namespace

bool is_firewalld(const Filter& filter) {
  return filter.family == "inet" && filter.table == "firewalld";
}

bool has_policies(const Filter& filter, const std::string& name) {
  const std::string policy = empty_policy(name, Hook::kForward).name;
  return is_firewalld(filter) && std::ranges::any_of(filter.chains, [&](const auto& chain) {
           return chain.first.ends_with(policy);
         });
}

Status open_firewalld(const Filter& filter, const std::string& name,
                      const ClusterTraffic& traffic) {
  std::vector<FirewalldPolicy> changed;
  for (Hook hook : {Hook::kInput, Hook::kForward}) {
    FirewalldPolicy policy = wanted_policy(name, hook, traffic);
    if (read_or_empty(policy.file()) != policy.xml) changed.push_back(std::move(policy));
  }
  if (Status s = write_zone(name, traffic.bridge); !s) return s;
  if (!has_policies(filter, name)) {
    // One reload for each change: every reload causes another check.
    if (!changed.empty()) return add_policies(name, changed);
    return Error(Code::kUnavailable,
                 "firewalld hasn't loaded the cluster's policies; run `firewall-cmd --reload`");
  }
  for (const FirewalldPolicy& policy : changed) {
    Status s = apply_rules(policy);
    if (s) s = write_file(policy.file(), policy.xml);
    if (!s) return s;
  }
  return {};
}

// The files go even if the running firewalld can't be changed: they would outlast a reboot.
Status close_firewalld(const std::string& name) {
  Status out;
  for (Hook hook : {Hook::kInput, Hook::kForward}) {
    FirewalldPolicy policy = empty_policy(name, hook);
    if (!exists(policy.file())) continue;
    if (Status s = apply_rules(policy); !s && s.error().code != Code::kNotFound) out = s;
    if (::unlink(policy.file().c_str()) != 0) return errno_error("can't remove " + policy.file());
  }
  if (exists(zone_file(name)) && ::unlink(zone_file(name).c_str()) != 0)
    return errno_error("can't remove " + zone_file(name));
  return out;
}

}  // namespace kubus::proxy
