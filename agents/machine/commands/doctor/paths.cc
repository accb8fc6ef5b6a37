#include "agents/machine/commands/doctor/paths.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/endpoints.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/policy.h"

namespace kubus::machine::commands {
namespace {

// Two of each, because a Pod may end at any time.
constexpr size_t kMaxSources = 2, kMaxTargets = 2;
constexpr size_t kMaxTriedNodes = 16, kMaxTriedServices = 3, kMaxTriedEndpoints = 5;
constexpr uint16_t kDiscardPort = 9, kDnsPort = 53;
// The addresses of kubernetes.default.svc.cluster.local.
constexpr char kDnsQuestion[] =
    "kb\1\0\0\1\0\0\0\0\0\0\12kubernetes\7default\3svc\7cluster\5local\0\0\1\0\1";

using agents::PortEndpoint;
using NamespacesByAddress = std::map<std::string, std::string>;

std::vector<PortEndpoint> ready_on_any_port(const std::vector<Object>& slices) {
  return agents::endpoints_of_port(slices, "", "", ip::Family::kV4, kDiscardPort).ready;
}

class PathPlanner {
 public:
  explicit PathPlanner(const NetworkView& view) : view_(view) {
    for (const Object& object : view.policies) {
      if (auto read = policy::read_policy(object)) policies_.emplace(object.ns(), *std::move(read));
    }
    for (const Object& pod : view.pods) add_pod(pod);
    for (const Object& slice : view.slices) {
      auto service = slice.label("kubernetes.io/service-name").value_or("");
      slices_[fmt::format("{}/{}", slice.ns(), service)].push_back(slice);
      if (is_isolated(slice.ns(), nullptr, &policy::Policy::ingress)) continue;
      for (const PortEndpoint& e : ready_on_any_port({slice})) {
        auto address = ip::parse_address(e.address);
        bool on_pod_network = address && view.pod_ranges.contains({*address, *address});
        std::string node = string_of(e.endpoint->node_name());
        if (e.is_pod && on_pod_network && node != view.node)
          add_target(node, e.address, slice.ns());
      }
    }
  }

  std::vector<Path> plan() {
    std::ranges::stable_partition(
        senders_, [&](const std::string& pod) { return !confined_senders_.contains(pod); });
    if (senders_.size() > kMaxSources) senders_.resize(kMaxSources);
    for (const auto& [node, addresses] : targets_) add_path_to_pods(node, addresses);
    for (const Object& service : view_.services) add_path_to(service);
    std::erase_if(out_, [](const Path& p) { return p.tries.empty(); });
    return std::move(out_);
  }

 private:
  using Direction = std::optional<std::vector<policy::Rule>> policy::Policy::*;

  // Without the Pod, whether any Pod of the namespace may be.
  bool is_isolated(std::string_view ns, const Object* pod, Direction direction) const {
    auto [begin, end] = policies_.equal_range(ns);
    return std::any_of(begin, end, [&](const auto& p) {
      return (p.second.*direction) && (!pod || policy::matches(p.second.pods, *pod));
    });
  }

  void add_pod(const Object& pod) {
    std::string address = pods::address_of(pod, ip::Family::kV4),
                node = pod.field("spec.nodeName").value_or("");
    if (address.empty() || pod.terminating() || pod.field("status.phase") != "Running") return;
    if (node == view_.node) {
      if (!view_.namespaces.contains(address)) return;
      if (any_pod_.empty()) any_pod_ = address;
      if (!is_isolated(pod.ns(), &pod, &policy::Policy::egress)) {
        senders_.push_back(address);
        if (view_.confined.contains(pod.ns())) confined_senders_[address] = pod.ns();
      }
    }
    if (!is_isolated(pod.ns(), &pod, &policy::Policy::ingress)) add_target(node, address, pod.ns());
  }

  void add_target(const std::string& node, const std::string& address, std::string_view ns) {
    // Simulated nodes have no network.
    if (node.empty() || node.starts_with(fmt::format("{}-", kHollowPrefix))) return;
    if (node != view_.node && !targets_.contains(node) && targets_.size() >= kMaxTriedNodes) return;
    if (targets_[node].size() < kMaxTargets) targets_[node].emplace(address, ns);
  }

  bool may_reach(const std::string& sender, std::string_view ns) const {
    const auto own = confined_senders_.find(sender);
    return own == confined_senders_.end() || own->second == ns;
  }

  Probe probe(Probe::Kind kind, const std::string& pod, const std::string& address,
              uint16_t port) const {
    return {kind, view_.namespaces.at(pod), address, port};
  }

  void add_path_to_pods(const std::string& node, const NamespacesByAddress& addresses) {
    bool here = node == view_.node;
    Path path{here ? "each other" : fmt::format("Pods on {}", node), false, !here,
              here ? "containerd" : "network"};
    for (const std::string& from : senders_) {
      for (const auto& [to, ns] : addresses) {
        if (from != to && may_reach(from, ns))
          path.tries.push_back(probe(Probe::Kind::kHost, from, to, kDiscardPort));
      }
    }
    out_.push_back(std::move(path));
  }

  void add_path_to(const Object& service) {
    const auto* spec = service.as<core::v1::Service>()->spec();
    std::string name = fmt::format("{}/{}", service.ns(), service.name()),
                address =
                    ip::canonical(service.field("spec.clusterIP").value_or(""), ip::Family::kV4);
    if (address.empty() || !spec->ports() || spec->ports()->size() == 0) return;
    const auto* port = spec->ports()->Get(0);
    auto number = static_cast<uint16_t>(port->port().value_or(0));
    if (name == "kube-system/kube-dns")
      return add_path_to_dns(address, !ready_on_any_port(slices_[name]).empty());
    if (name == "default/kubernetes") {
      out_.push_back({"the API", true, view_.api_elsewhere, "proxy"});
      for (const std::string& from : senders_)
        out_.back().tries.push_back(probe(Probe::Kind::kPort, from, address, number));
    } else if (text_of(port->protocol()) == "TCP" &&
               text_of(spec->internal_traffic_policy()) != "Local" &&
               !is_isolated(service.ns(), nullptr, &policy::Policy::ingress) &&
               !service.label("service.kubernetes.io/service-proxy-name")) {
      auto endpoints = agents::endpoints_of_port(slices_[name], text_of(port->name()), "TCP");
      add_path_to_service(name, address, number, endpoints.ready);
    }
  }

  // No policy keeps a Pod from its node's server, but one may keep it from a server that is a Pod.
  void add_path_to_dns(const std::string& address, bool by_pods) {
    if (by_pods && is_isolated("kube-system", nullptr, &policy::Policy::ingress)) return;
    std::vector<std::string> sources = senders_;
    if (sources.empty() && !by_pods && !any_pod_.empty()) sources.push_back(any_pod_);
    Path path{"the DNS server", !by_pods, false, by_pods ? "proxy" : "dns"};
    for (const std::string& from : sources) {
      path.tries.push_back(probe(Probe::Kind::kDatagram, from, address, kDnsPort));
      path.tries.back().request.assign(kDnsQuestion, sizeof kDnsQuestion - 1);
    }
    out_.push_back(std::move(path));
  }

  // Only Services of the cluster's own Pods: others lead to machines of other people.
  void add_path_to_service(const std::string& name, const std::string& address, uint16_t port,
                           const std::vector<PortEndpoint>& endpoints) {
    if (services_ == kMaxTriedServices || endpoints.size() > kMaxTriedEndpoints) return;
    if (endpoints.empty() || !std::ranges::all_of(endpoints, &PortEndpoint::is_pod)) return;
    auto from = std::ranges::find_if(senders_, [&](const std::string& pod) {
      return may_reach(pod, name.substr(0, name.find('/'))) &&
             (view_.hairpin || std::ranges::count(endpoints, pod, &PortEndpoint::address) == 0);
    });
    if (from == senders_.end()) return;
    Path path{fmt::format("the Service {}", name), false, false, "proxy"};
    path.tries.push_back(probe(Probe::Kind::kPort, *from, address, port));
    for (const PortEndpoint& e : endpoints)
      path.controls.push_back(probe(Probe::Kind::kPort, *from, e.address, e.port));
    out_.push_back(std::move(path));
    ++services_;
  }

  const NetworkView& view_;
  std::multimap<std::string, policy::Policy, std::less<>> policies_;  // by namespace
  std::map<std::string, std::vector<Object>> slices_;                 // by "namespace/service"
  std::vector<std::string> senders_;  // addresses of this node's Pods that may connect anywhere
  std::string any_pod_;
  NamespacesByAddress confined_senders_;
  std::map<std::string, NamespacesByAddress> targets_;  // by node: Pods that anybody may reach
  size_t services_ = 0;
  std::vector<Path> out_;
};

}  // namespace

std::vector<Path> paths_to_try(const NetworkView& view) {
  return PathPlanner(view).plan();
}

ProbeResult verdict_of(const std::vector<ProbeResult>& tries,
                       const std::vector<ProbeResult>& controls) {
  if (std::ranges::count(tries, ProbeResult::kPassed) > 0) return ProbeResult::kPassed;
  bool proven = std::ranges::count(tries, ProbeResult::kFailed) > 0 &&
                std::ranges::count(controls, ProbeResult::kPassed) == std::ssize(controls);
  return proven ? ProbeResult::kFailed : ProbeResult::kNotTried;
}

Finding finding_of(const Path& failed, const std::string& firewalls, const std::string& logs) {
  std::vector<std::string> closed, rules;
  std::istringstream lines(firewalls);
  for (std::string family, hook, state, command;
       lines >> family >> hook >> state >> std::ws && std::getline(lines, command);) {
    bool passes = hook == "input" ? failed.ends_on_node || failed.leaves_node
                                  : !failed.ends_on_node || failed.leaves_node;
    if (family != "ip6" && passes)
      (state == "closed" ? closed : rules).push_back(fmt::format("`{}`", command));
  }
  std::string what = fmt::format("Pods don't reach {}", failed.to);
  if (!closed.empty()) {
    return {fmt::format("{}: this machine's firewall drops their packets", what),
            fmt::format("see {}; {}/proxy.log says why the proxy hasn't opened it",
                        fmt::join(closed, " and "), logs)};
  }
  std::string remedy;
  if (!rules.empty()) {
    remedy = fmt::format("look for a rule of the firewall that drops them in {}; ",
                         fmt::join(rules, " and "));
  }
  if (failed.leaves_node)
    remedy += "run `kubus doctor` on the other machine, and check the firewalls on the way; ";
  return {what, fmt::format("{}read {}/{}.log", remedy, logs, failed.component)};
}

}  // namespace kubus::machine::commands
