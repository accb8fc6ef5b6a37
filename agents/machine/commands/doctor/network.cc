#include <fmt/format.h>
#include <fmt/ranges.h>

#include <future>

#include "agents/machine/commands/doctor/paths.h"
#include "agents/machine/containerd/containerd.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::machine::commands {
namespace {

// TCP repeats a lost first packet after a second.
constexpr std::chrono::milliseconds kPathTimeout{2500};

// The supervisor may have a mount namespace of its own.
std::map<std::string, std::string> pod_namespaces(const Layout& layout,
                                                  const ClusterConfig& config) {
  std::string root = fmt::format("/proc/{}/root", lock_owner(layout.lock()));
  if (!config.runtime_endpoint.empty()) return namespaces_in(root + "/run/netns");
  return namespaces_in(root + agents::containerd_state(layout.containerd()) +
                       "/io.containerd.grpc.v1.cri/netns");
}

Status read_network(Session& session, const ClusterConfig& config, NetworkView* view) {
  Status all;
  auto list = [&](Session& as, const char* group, const char* resource, const std::string& fields,
                  std::vector<Object>* to) {
    if (!all) return;
    auto page = as.list_all(schema::builtin_kind(group, resource), "", "", fields);
    if (page) to->insert(to->end(), page->items.begin(), page->items.end());
    if (!page) all = page.error();
  };
  list(session, "", "pods", fmt::format("spec.nodeName={}", config.node), &view->pods);
  if (!config.joined()) {
    for (const Object& node : other_working_nodes(session, config))
      list(session, "", "pods", fmt::format("spec.nodeName={}", node.name()), &view->pods);
  }
  // A kubelet may not read these.
  auto proxy = Session::open(session.layout(), fmt::format("proxy:{}", config.node));
  if (!proxy) return proxy.error();
  list(**proxy, "", "services", "", &view->services);
  list(**proxy, "discovery.k8s.io", "endpointslices", "", &view->slices);
  list(**proxy, "networking.k8s.io", "networkpolicies", "", &view->policies);
  // A store of 0.4.0 refuses this list, and confines nothing.
  if (auto page = (*proxy)->list_all(schema::builtin_kind("", "namespaces"), "", "", "")) {
    for (const Object& ns : page->items) {
      if (policy::confines_network(ns)) view->confined.emplace(ns.name());
    }
  }
  return all;
}

std::vector<ProbeResult> run_together(const std::vector<Probe>& probes) {
  std::vector<std::future<ProbeResult>> running;
  running.reserve(probes.size());
  for (const Probe& probe : probes)
    running.push_back(std::async(std::launch::async, run_probe, probe, kPathTimeout));
  std::vector<ProbeResult> out;
  out.reserve(running.size());
  for (auto& one : running) out.push_back(one.get());
  return out;
}

ProbeResult try_path(const Path& path) {
  auto controls = std::async(std::launch::async, run_together, path.controls);
  std::vector<ProbeResult> tries = run_together(path.tries);
  return verdict_of(tries, controls.get());
}

std::string list_firewalls(const Layout& layout, const ClusterConfig& config) {
  auto ended =
      run_program({find_program("kubus-proxy"), "--firewalls", config.name, "--id", layout.id()});
  return ended && ended->succeeded() ? ended->output : "";
}

}  // namespace

Check check_pod_network(Session& session, const ClusterConfig& config) {
  const Layout& layout = session.layout();
  NetworkView view;
  view.node = config.node;
  view.namespaces = pod_namespaces(layout, config);
  view.hairpin = config.network != "none" && config.runtime_endpoint.empty();
  view.api_elsewhere = config.joined() || is_replicated(layout);
  if (auto ranges = ip::parse_cluster_ranges(config.pod_cidr, machine::read_added_ranges(layout)))
    view.pod_ranges = *ranges;
  Check out{"network", {}, "not tried: no Pod with a network of its own runs on this machine"};
  if (view.namespaces.empty()) return out;
  if (read_lines("/proc/sys/net/ipv4/ip_forward") == std::vector<std::string>{"0"}) {
    out.problems.push_back({"this machine doesn't forward the packets of Pods",
                            "`sysctl -w net.ipv4.ip_forward=1`, and look for that name in "
                            "/etc/sysctl.conf and /etc/sysctl.d"});
    return out;
  }
  if (Status s = read_network(session, config, &view); !s)
    return {"network", {}, fmt::format("not tried: {}", s.error().message)};
  std::vector<Path> paths = paths_to_try(view);
  std::vector<std::future<ProbeResult>> running;
  running.reserve(paths.size());
  for (const Path& path : paths) running.push_back(std::async(std::launch::async, try_path, path));
  std::vector<std::string> reached;
  std::optional<std::string> firewalls;
  for (size_t i = 0; i < paths.size(); ++i) {
    ProbeResult result = running[i].get();
    if (result == ProbeResult::kPassed) reached.push_back(paths[i].to);
    if (result != ProbeResult::kFailed) continue;
    if (!firewalls) firewalls = list_firewalls(layout, config);
    out.problems.push_back(finding_of(paths[i], *firewalls, layout.logs()));
  }
  if (!reached.empty()) out.summary = fmt::format("Pods reach {}", fmt::join(reached, ", "));
  return out;
}

}  // namespace kubus::machine::commands
