#include "agents/machine/commands/doctor/wireguard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/session/waiting.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/os/programs.h"

namespace kubus::machine::commands {

Check judge_wireguard(const std::vector<Object>& reporters, const std::vector<Object>& peers) {
  std::map<std::string_view, pod_network::WireguardPeer> published;
  for (const Object& node : peers) published[node.name()] = pod_network::wireguard_peer_of(node);
  // Other checks report these. Their reports are old, and nobody expects answers from them.
  for (const Object& node : reporters) {
    if (!is_ready_node(node)) published.erase(node.name());
  }
  Check out{"wireguard"};
  size_t keys = 0, behind_nat = 0;
  std::set<std::pair<std::string_view, std::string_view>> pairs;
  for (const Object& node : reporters) {
    std::string_view name = node.name();
    if (!published.contains(name)) continue;
    keys += published[name].key.empty() ? 0 : 1;
    behind_nat += published[name].tunnel_address ? 1 : 0;
    // Simulated nodes have no machine that would report its support.
    if (published[name].key.empty() && node.annotation(pod_network::kWireguardSupportAnnotation)) {
      out.problems.push_back({fmt::format("{} has published no key, so its Pods are cut off", name),
                              "read network.log on its machine"});
    }
    for (std::string_view other :
         split_text(node.annotation(pod_network::kUnreachedAnnotation).value_or(""), ',')) {
      auto peer = published.find(other);
      if (peer == published.end() || !pairs.emplace(std::minmax(name, other)).second) continue;
      if (peer->second.tunnel_address) {
        out.warnings.push_back(
            {fmt::format("{0} and {1} are both behind NAT, and {0} gets no answers from {1}", name,
                         other),
             "keep Pods that need each other off this pair, for example with a taint"});
      } else {
        out.problems.push_back(
            {fmt::format("{}, which is behind NAT, gets no answers from {}", name, other),
             fmt::format("let UDP port {} of {} be reached from anywhere", peer->second.port,
                         other)});
      }
    }
  }
  out.summary = fmt::format("checked nodes with a key: {}", keys);
  if (behind_nat > 0)
    out.summary +=
        fmt::format("; behind NAT, and with answers from all Ready ones: {}", behind_nat);
  return out;
}

Check check_wireguard(Session& session, const ClusterConfig& config) {
  const Layout& layout = session.layout();
  const schema::KindInfo& kind = schema::builtin_kind("", "nodes");
  auto untried = [](const Error& e) { return Check{"wireguard", {}, "not tried: " + e.message}; };
  auto whole =
      session.list_all(kind, "", "", config.joined() ? "metadata.name=" + config.node : "");
  if (!whole) return untried(whole.error());
  Result<kit::Page> all = *whole;
  if (config.joined()) {
    auto agent = Session::open(layout, "network:" + config.node);
    all = agent ? (*agent)->list_all(kind, "", "", "") : agent.error();
    if (!all) return untried(all.error());
  }
  Check out = judge_wireguard(whole->items, all->items);
  if (config.joined() && config.behind_nat && !whole->items.empty() &&
      is_ready_node(whole->items.front()))
    out.summary = "this node gets answers from all that have a key";
  if (config.node.empty()) return out;
  auto port =
      output_of_program({find_program("wg"), "show", layout.wireguard_interface(), "listen-port"});
  bool has_key = std::ranges::any_of(whole->items, [&](const Object& node) {
    return node.name() == config.node && node.annotation(pod_network::kWireguardKeyAnnotation);
  });
  if (!port || *port != std::to_string(config.wireguard_port) ||
      (!has_key && out.problems.empty())) {
    out.problems.push_back({"this machine's tunnel is down, so its Pods are cut off",
                            fmt::format("read {}/network.log", layout.logs())});
  }
  return out;
}

void await_tunnel(const Layout& layout, const ClusterConfig& config) {
  constexpr std::chrono::seconds kWait{15};
  constexpr std::chrono::milliseconds kCheckEvery{300};
  auto session = config.joined() ? open_as_node(layout, config) : Session::open(layout);
  if (!session) return;
  Deadline deadline(**session, kWait);
  Check check = check_wireguard(**session, config);
  while (!check.problems.empty() && machine::pause(**session, kCheckEvery, deadline))
    check = check_wireguard(**session, config);
  for (const Finding& f : check.problems)
    fmt::print("  warning    {}\n             remedy: {}\n", f.what, f.remedy);
}

}  // namespace kubus::machine::commands
